// Imports configurations from an archive.
#include <array>
#include <utility>

#include "http/wire/long_answer.hpp"
#include "nacos/http/config/batch_publisher.hpp"
#include "nacos/http/config/config_transfer.hpp"
#include "nacos/transfer/config_archive.hpp"

namespace troupe::http {

namespace {

// Error codes that Nacos consoles recognize.
constexpr unsigned metadata_illegal = 100'002;
constexpr unsigned nothing_found = 100'005;

/// Larger files are unpacked in the background, to keep socket threads responsive.
constexpr std::size_t unpacked_here_bytes_max = 256U << 10U;

/// The metadata fields that become publish parameters.
constexpr std::array imported{"dataId",      "group", "type",   "appName", "desc",
                              "config_tags", "use",   "effect", "schema",  "encryptedDataKey"};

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
  // Nacos exports no data key, and exports plaintext if it has the encryption plugin.
  if (is_named_encrypted(one.details.at("dataId")) && !one.details.contains("encryptedDataKey")) {
    return raft::unexpected<std::string>(
        "the configuration is encrypted, but the archive has no encryptedDataKey for it; import it "
        "from the running server, or publish it with a client that encrypts");
  }
  auto content = from.files.unpack(*one.file);
  if (!content) return raft::unexpected(content.error());
  auto form = std::make_shared<parameters>();
  form->add("tenant", std::string(from.sent.tenant()));
  form->add("src_user", std::string(from.sent.text("src_user")));
  form->add("content", std::move(*content));
  if (const auto tags = one.details.find("configTags"); tags != one.details.end()) {
    form->add("config_tags", tags->second);
  }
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
  // Used only on the strand. While it is not 0, unpacking here could wait for the reader's lock.
  const auto in_background = std::make_shared<std::size_t>(0);
  from.make = [archive, in_background](std::size_t n, const auto& got) {
    if (*in_background == 0 && archive->holds.found[n].file->bytes <= unpacked_here_bytes_max) {
      return got(archived_publication(*archive, n));
    }
    ++*in_background;
    post_aside(archive->call, [archive, in_background, n, got] {
      archive->call->post([in_background, got, form = archived_publication(*archive, n)] {
        --*in_background;
        got(form);
      });
    });
  };
  return from;
}

/// Reads the directory and the metadata file. The error is the response to send.
raft::expected<archive_ptr, response> open_archive(const exchange_ptr& call,
                                                   const config_parameters& p) {
  const auto rejected = [&p](unsigned code, const std::string& why) {
    return raft::unexpected(transfer_refused(p.dialect(), code, "file: " + why));
  };
  auto files = zip_reader::open(archive_in(call, p), archive_limits);
  if (!files) return rejected(nothing_found, files.error());
  auto archive = std::make_shared<opened_archive>(opened_archive{p, call, std::move(*files), {}});
  auto holds = read_config_archive(archive->files);
  if (!holds) return rejected(metadata_illegal, holds.error());
  if (holds->found.empty()) {
    const auto& other = holds->unrecognized;
    return rejected(nothing_found, "contains no configurations; name the files GROUP/DATAID" +
                                       (other.empty() ? "" : " (" + other.front() + ")"));
  }
  archive->holds = std::move(*holds);
  return archive_ptr(std::move(archive));
}

}  // namespace

void import_configs(config_centre& centre, const exchange_ptr& call, const config_parameters& p) {
  const auto policy = read_same_config(p);
  if (!policy) return call->respond(policy.error());
  post_aside(call, [centre = centre.shared_from_this(), call, p, policy = *policy] {
    call->post([centre, call, d = p.dialect(), policy, archive = open_archive(call, p)] {
      if (!archive) return call->respond(archive.error());
      std::make_shared<batch_publisher>(*centre, call, d, policy, source_from(*archive))->go_on();
    });
  });
}

}  // namespace troupe::http
