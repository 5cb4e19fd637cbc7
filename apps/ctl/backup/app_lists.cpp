#include "apps/ctl/backup/app_lists.hpp"

#include <set>
#include <utility>

#include "apps/ctl/backup_report.hpp"
#include "backup/rules/saved_layouts.hpp"
#include "codec/bounded_json.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {

raft::expected<apps_by_name, failure> ask_for_apps(session& s) {
  const http_request request{"GET", "/admin/v1/shard-counts", {}, {}};
  apps_by_name apps;
  failure last;
  bool has_response = false;
  // All endpoints, because one may be behind.
  for (const auto& endpoint : s.client.endpoints()) {
    const auto answer = s.client.ask(endpoint, request);
    if (!answer || answer->status != 200) {
      // What a node says tells more than that another is down.
      if (answer || last.message.empty()) {
        last = answer ? failure_of(request, *answer) : answer.error();
      }
      continue;
    }
    has_response = true;
    const auto body = read_json<nlohmann::json>(answer->body).value;
    if (!body.contains("apps")) continue;
    const auto worker_apps = body.value("worker_apps", std::set<std::string>{});
    for (const auto& [name, count] : body.at("apps").items()) {
      apps.try_emplace(
          name, codec::backup_app{name, count.get<std::uint32_t>(), 0, worker_apps.contains(name)});
    }
    const auto kinds = body.value("kinds", nlohmann::json::object());
    for (const auto& [name, kind] : kinds.items()) {
      codec::backup_app app{.name = name, .version = kind.at("version").get<std::uint32_t>()};
      groups::read_layout(kind, app);
      apps.try_emplace(name, std::move(app));
    }
  }
  if (!has_response) return raft::unexpected(last);
  return apps;
}

raft::expected<std::vector<std::string>, failure> ask_for_groups(session& s,
                                                                 const std::string& kind) {
  const auto target = "/admin/v1/kinds/" + http::percent_encode(kind) + "/groups?limit=10000";
  std::vector<std::string> all;
  for (;;) {
    const auto after = all.empty() ? "" : "&after=" + http::percent_encode(all.back());
    const auto page = send_for_json(s, {"GET", target + after, {}, {}});
    if (!page) return raft::unexpected(page.error());
    for (const auto& name : page->at("groups")) all.push_back(name);
    if (page->at("next").is_null()) return all;
  }
}

void warn_of_other_layouts(session& s, const std::vector<codec::backup_app>& saved) {
  for (const auto& kind : saved) {
    const auto& layout = kind.layout;
    if (layout == codec::kind_layout{}) continue;
    const auto now = ask_for_apps(s);
    if (now && now->contains(kind.name) && now->at(kind.name).layout == layout) continue;
    auto line = "troupectl placement kind " + kind.name;
    if (layout.replicas != 0) line += " --replicas " + std::to_string(layout.replicas);
    const char* separator = " --zones ";
    for (const auto& zone : layout.zones) line += std::exchange(separator, ",") + zone;
    if (layout.one_per_zone) line += " --one-per-zone";
    print_warning("kind " + kind.name + (now ? " has" : " may have") +
                  " other replicas or zones than in the backup, where it had: " + line);
  }
}

}  // namespace troupe::apps
