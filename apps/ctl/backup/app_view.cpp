#include "apps/ctl/backup/app_view.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "apps/ctl/backup/file.hpp"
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

failure explain_by_resharding(session& s, const apps_by_name& apps, failure why) {
  if (why.exit_code != exit_unreachable && why.code != "unknown_group") return why;
  for (const auto& [name, app] : apps) {
    if (app.is_kind()) continue;
    const auto now = send_for_json(
        s, {"GET", "/admin/v1/apps/" + http::percent_encode(name) + "/resharding", {}, {}});
    if (!now) break;
    const auto state = now->value("state", "");
    const bool is_frozen = state == "building" || state == "cancelling";
    if (!is_frozen && state != "starting" && now->value("shards", 0U) == app.shard_count) continue;
    const auto advice =
        is_frozen ? " is being resharded. Wait for that, or end it with: troupectl app reshard " +
                        name + " --cancel"
                  : " was just resharded; run the command again";
    if (why.message.find(advice) == std::string::npos) {
      why.message = std::string("app ")
                        .append(name)
                        .append(advice)
                        .append(" (")
                        .append(why.message)
                        .append(")");
    }
    why.exit_code = exit_unreachable;
    break;
  }
  return why;
}

outcome check_whole_apps(const std::vector<std::string>& groups,
                         const std::vector<codec::backup_app>& apps) {
  for (const auto& name : groups) {
    if (codec::is_of_kind(apps, name)) continue;
    if (const auto app = codec::app_of_shard(name); app != name) {
      return backup_fails(exit_refused, name + " is one shard, and an app's shards belong " +
                                            "together: use --group " + std::string(app));
    }
  }
  return {};
}

raft::expected<std::unique_ptr<app_view>, failure> app_view::pin(session& s,
                                                                 const codec::backup_app& app) {
  const auto target = "/admin/v1/apps/" + http::percent_encode(app.name) + "/views";
  const auto late = cluster_client::clock::now() + (s.client.timeout() / 2);
  auto pinned = send_for_json(s, {"POST", target, {}, {}});
  // The timeout may end during an attempt, which then has no response.
  if (!pinned && pinned.error().exit_code != exit_refused &&
      (pinned.error().may_pass || cluster_client::clock::now() > late)) {
    pinned = send_for_json(s, {"POST", target + "?replicas=best", {}, {}});
  }
  if (pinned) return std::make_unique<app_view>(s, app, *pinned);
  auto why = pinned.error();
  if (why.exit_code == exit_outcome_unknown) why.exit_code = exit_unreachable;
  why.message = "app " + app.name + " was not saved: " + why.message;
  return raft::unexpected(why);
}

app_view::app_view(session& s, const codec::backup_app& listed, const nlohmann::json& pinned)
    : app{listed.name, static_cast<std::uint32_t>(pinned.at("nodes").size()),
          pinned.value("version", 0U), listed.has_workers},
      held_ms(pinned.value("held_ms", std::uint64_t{0})),
      is_registered(pinned.value("registered", true)),
      warning(pinned.value("warning", "")),
      session_(s),
      target_("/admin/v1/views/" + http::percent_encode(pinned.at("view").get<std::string>())),
      nodes_(pinned.at("nodes").get<std::vector<std::uint64_t>>()) {}

app_view::~app_view() {
  static_cast<void>(session_.client.send({"DELETE", target_, {}, {}}));
}

bool app_view::has_any_shard() const {
  return std::ranges::any_of(nodes_, [](std::uint64_t node) { return node != 0; });
}

std::string app_view::part_target(std::uint32_t shard) const {
  return target_ + "?node=" + std::to_string(nodes_.at(shard)) + "&shard=" + std::to_string(shard) +
         "&part=";
}

void app_view::keep() {
  constexpr std::chrono::seconds interval{15};
  if (cluster_client::clock::now() < kept_ + interval) return;
  kept_ = cluster_client::clock::now();
  static_cast<void>(session_.client.send({"PUT", target_, {}, {}}));
}

}  // namespace troupe::apps
