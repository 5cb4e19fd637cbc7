// Exports configurations into an archive.
#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "actors/links/memory_budget.hpp"
#include "http/dialect/naming_parameters.hpp"
#include "http/wire/date_forms.hpp"
#include "http/wire/long_answer.hpp"
#include "nacos/http/config/config_transfer.hpp"
#include "nacos/transfer/config_archive.hpp"
#include "processors/wildcard.hpp"

namespace troupe::http {

namespace {

namespace cfg = processors::config;

/// Reserved for the multipart form in which an import uploads the archive.
constexpr std::size_t upload_form_bytes = 4U << 10U;

bool fits(std::string_view pattern, std::string_view text) {
  return pattern.empty() || processors::matches_wildcard(pattern, text);
}

/// Selects the configurations of a namespace to export.
class export_filter {
 public:
  export_filter(const config_parameters& p, const std::vector<std::uint64_t>& ids)
      : tenant_(p.tenant()),
        group_(trimmed(p.text(group_parameter(p.dialect())))),
        data_id_(trimmed(p.text("dataId"))),
        app_name_(trimmed(p.text("appName"))),
        ids_(ids.begin(), ids.end()) {}

  /// Lists the candidates, without visiting the whole namespace if the request names them.
  [[nodiscard]] std::string query() const {
    return ids_.empty() ? cfg::encode(cfg::list_matches{tenant_, group_, data_id_})
                        : cfg::encode(cfg::list_ids{{ids_.begin(), ids_.end()}});
  }

  [[nodiscard]] bool wants(const cfg::item& i) const {
    return i.key.tenant == tenant_ && fits(group_, i.key.config_group) &&
           fits(data_id_, i.key.data_id) && fits(app_name_, i.app_name);
  }

 private:
  std::string_view tenant_;
  std::string_view group_;
  std::string_view data_id_;
  std::string_view app_name_;
  std::set<std::uint64_t> ids_;
};

/// "nacos_config_export_20231114221320.zip"
std::string file_name(std::uint64_t now_ms) {
  auto time = iso_date(now_ms).substr(0, std::string_view("2023-11-14T22:13:20").size());
  std::erase_if(time, [](char c) { return c < '0' || c > '9'; });
  return "nacos_config_export_" + time + ".zip";
}

class config_export : public std::enable_shared_from_this<config_export> {
 public:
  config_export(config_centre& centre, exchange_ptr call, config_dialect d, archive_form form,
                std::vector<std::string> keys)
      : centre_(centre.shared_from_this()),
        call_(std::move(call)),
        dialect_(d),
        keys_(std::move(keys)),
        now_ms_(centre.next_stamp().proposer_ms),
        archive_(form, now_ms_),
        budget_(centre.memory()),
        memory_(budget_.get()) {}

  void go_on() {
    if (next_ == keys_.size()) {
      return post_aside(call_, [self = shared_from_this()] { self->finish(); });
    }
    centre_->get(caller_of(call_, dialect_), consistency::local, config_names(keys_[next_++]),
                 [self = shared_from_this()](const cfg::get_reply& found, bool) {
                   // Deleted since it was listed.
                   if (!found.item) return self->go_on();
                   self->take(found);
                 });
  }

 private:
  void take(const cfg::get_reply& found) {
    content_bytes_ += found.content.size();
    if (content_bytes_ > archive_limits.total_bytes_max) {
      return call_->respond(config_invalid(
          dialect_, "the contents exceed " + std::to_string(archive_limits.total_bytes_max) +
                        " bytes; export one group at a time"));
    }
    archive_.add(*found.item, found.content);
    if (!memory_.grow_to(archive_.bytes())) {
      return call_->respond(config_failed(
          dialect_, {error_code::overloaded, "the client memory budget is exhausted", {}}));
    }
    go_on();
  }

  void finish() {
    auto archive = std::move(archive_).finish();
    if (!archive) return call_->respond(config_invalid(dialect_, archive.error()));
    if (archive->size() + upload_form_bytes > centre_->body_bytes_max()) {
      const auto why = "an archive of " + std::to_string(archive->size()) +
                       " bytes is too large to import; export one group at a time";
      return call_->respond(config_invalid(dialect_, why));
    }
    if (const auto opened = zip_reader::open(*archive, archive_limits); !opened) {
      return call_->respond(config_invalid(
          dialect_,
          "the archive could not be imported: " + opened.error() + "; export one group at a time"));
    }
    response r{200, std::move(*archive), "application/zip", {}};
    r.headers.emplace_back("Content-Disposition", "attachment;filename=" + file_name(now_ms_));
    call_->respond(std::move(r));
  }

  const config_centre_ptr centre_;
  const exchange_ptr call_;
  const config_dialect dialect_;
  const std::vector<std::string> keys_;
  const std::uint64_t now_ms_;
  std::size_t next_ = 0;
  std::size_t content_bytes_ = 0;
  config_archive_writer archive_;
  const std::shared_ptr<actors::memory_budget> budget_;
  actors::memory_claim memory_;
};

}  // namespace

void export_configs(config_centre& centre, const exchange_ptr& call, const config_parameters& p) {
  std::vector<std::uint64_t> ids;
  if (p.given("ids")) {
    const auto listed = read_config_ids(p);
    if (!listed) return call->respond(listed.error());
    ids = *listed;
  }
  const bool is_older = p.dialect() == config_dialect::v1 && !p.is_on("exportV2");
  const auto form = is_older ? archive_form::older : archive_form::newer;
  centre.when_agreed(
      caller_of(call, p.dialect()), [centre = centre.shared_from_this(), call, p, ids, form] {
        centre->ask<cfg::list_reply>(
            caller_of(call, p.dialect()), consistency::local, export_filter(p, ids).query(),
            cfg::decode_list_reply, [centre, call, p, ids, form](const cfg::list_reply& found) {
              const export_filter filter(p, ids);
              std::vector<std::string> keys;
              for (const auto& i : found.items) {
                if (filter.wants(i)) keys.push_back(config_key(i.key));
              }
              std::sort(keys.begin(), keys.end());
              // One entry is reserved for the metadata file.
              if (keys.size() >= archive_limits.files_max) {
                return call->respond(config_invalid(
                    p.dialect(), "an archive cannot hold " + std::to_string(keys.size()) +
                                     " configurations; export one group at a time"));
              }
              std::make_shared<config_export>(*centre, call, p.dialect(), form, std::move(keys))
                  ->go_on();
            });
      });
}

}  // namespace troupe::http
