// Imports configurations from an archive.
#include <array>
#include <utility>

#include "http/wire/long_answer.hpp"
#include "nacos/transfer/batch_publisher.hpp"
#include "nacos/transfer/config_archive.hpp"
#include "nacos/transfer/config_transfer.hpp"

namespace troupe::http {

namespace {

// Error codes that Nacos consoles recognize.
constexpr unsigned metadata_illegal = 100'002;
constexpr unsigned nothing_found = 100'005;

/// Larger files are unpacked in the background, to keep socket threads responsive.
constexpr std::size_t unpacked_here_bytes_max = 256U << 10U;

/// The metadata fields that become publish parameters.
constexpr std::array imported{"dataId", "group", "type", "appName", "desc", "config_tags"};

/// An open archive and the request that owns its bytes.
struct opened_archive {
  config_parameters sent;
  exchange_ptr call;
  zip_reader files;
  archived_configs holds;
};
using archive_ptr = std::shared_ptr<const opened_archive>;

/// The field `file` of a form, or the body itself.
std::string_view archive_in(const exchange_ptr& call, const config_parameters& p) {
  const auto field = p.find("file");
  return field ? *field : call->request().body;
}

raft::expected<form_ptr, std::string> archived_publication(const opened_archive& from,
                                                           std::size_t n) {
  const auto& one = from.holds.found[n];
  auto content = from.files.unpack(*one.file);
  if (!content) return raft::unexpected(content.error());
  auto form = std::make_shared<parameters>();
  form->add("tenant", std::string(from.sent.tenant()));
  form->add("src_user", std::string(from.sent.text("src_user")));
  form->add("content", std::move(*content));
  for (const auto* name : imported) {
    if (const auto text = one.details.find(name); text != one.details.end()) {
      form->add(name, text->second);
    }
  }
  return form_ptr(std::move(form));
}

batch_publisher::source source_from(const archive_ptr& archive) {
  batch_publisher::source from;
  from.unrecognized = archive->holds.unrecognized;
  for (const auto& one : archive->holds.found) {
    from.names.emplace_back(one.details.at("group"), one.details.at("dataId"));
  }
  from.make = [archive](std::size_t n, const auto& got) {
    if (archive->holds.found[n].file->bytes <= unpacked_here_bytes_max) {
      return got(archived_publication(*archive, n));
    }
    post_aside(archive->call, [archive, n, got] {
      archive->call->post([got, form = archived_publication(*archive, n)] { got(form); });
    });
  };
  return from;
}

}  // namespace

void import_configs(config_centre& centre, const exchange_ptr& call, const config_parameters& p) {
  const auto policy = read_same_config(p);
  if (!policy) return call->respond(policy.error());
  const auto d = p.dialect();
  const auto files = zip_reader::open(archive_in(call, p), archive_limits);
  if (!files) return call->respond(transfer_refused(d, nothing_found, "file: " + files.error()));
  const auto archive = std::make_shared<opened_archive>(opened_archive{p, call, *files, {}});
  auto holds = read_config_archive(archive->files);
  if (!holds) return call->respond(transfer_refused(d, metadata_illegal, "file: " + holds.error()));
  if (holds->found.empty()) {
    return call->respond(transfer_refused(
        d, nothing_found, "file: contains no configurations; name the files GROUP/DATAID"));
  }
  archive->holds = std::move(*holds);
  std::make_shared<batch_publisher>(centre, call, d, *policy, source_from(archive))->go_on();
}

}  // namespace troupe::http
