#include "apps/ctl/placement/placed_groups.hpp"

#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "codec/bounded_json.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

json shard_held_elsewhere(const json& shard, const std::map<json, json>& addresses) {
  const auto member = [&addresses](const json& id) {
    const auto found = addresses.find(id);
    return json{{"id", id}, {"address", found == addresses.end() ? json("") : found->second}};
  };
  json shown{{"name", shard.at("name")},
             {"app", shard.at("app")},
             {"role", "elsewhere"},
             {"leader", shard.at("leader").is_null() ? json() : member(shard.at("leader"))},
             {"members", json::array()}};
  for (const auto* unknown : {"term", "commit", "applied", "last"}) shown[unknown] = nullptr;
  for (const auto& id : shard.at("voters")) {
    shown["members"].emplace_back(member(id))["voter"] = true;
  }
  return shown;
}

}  // namespace

json read_placement(const session& s) {
  json stale;
  for (const auto& endpoint : s.client.endpoints()) {
    const auto answer =
        s.client.ask(endpoint, {"GET", "/admin/v1/placement", {}, {}}, s.client.timeout());
    auto shown = answer ? read_json<json>(answer->body).value : json();
    if (!shown.contains("current")) continue;
    if (shown.at("current") == true) return shown;
    if (stale.is_null()) stale = std::move(shown);
  }
  return stale;
}

json with_other_shards(const json& groups, const std::vector<group_listing>& listings,
                       const json& placement) {
  if (placement.is_null()) return groups;
  const auto rank = [](const json* view) {
    return std::tuple{!view->at("leader").is_null(), view->at("term").get<std::uint64_t>(),
                      view->at("role") == "leader"};
  };
  std::map<std::string, const json*> best;
  for (const auto& listing : listings) {
    for (const auto& view : listing.body.at("groups")) {
      auto& kept = best[view.at("name").get<std::string>()];
      if (kept == nullptr || rank(&view) > rank(kept)) kept = &view;
    }
  }
  std::map<json, json> addresses;
  for (const auto& node : placement.at("nodes")) addresses[node.at("id")] = node.at("address");

  std::set<json> kinds;
  for (const auto& kind : placement.value("kinds", json::array())) kinds.insert(kind.at("name"));

  auto all = json::array();
  for (const auto& group : groups) {
    if (!group.contains("app")) all.push_back(group);
  }
  for (const auto& shard : placement.at("groups")) {
    if (shard.at("app").is_null()) continue;
    const auto* view = best[shard.at("name").get<std::string>()];
    // A replica that is joining or leaving may know no leader although there is one.
    const bool is_informed =
        view != nullptr && (!view->at("leader").is_null() || shard.at("leader").is_null());
    all.push_back(is_informed ? *view : shard_held_elsewhere(shard, addresses));
    if (kinds.contains(shard.at("app"))) all.back()["kind"] = shard.at("app");
  }
  return all;
}

}  // namespace troupe::apps
