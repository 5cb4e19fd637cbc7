#include "apps/ctl/rescue_survey.hpp"

#include <utility>

#include "apps/ctl/backup/app_view.hpp"
#include "apps/ctl/group_change.hpp"
#include "backup/rules/backup_contents.hpp"
#include "codec/bounded_json.hpp"
#include "codec/group_name.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

raft::expected<json, failure> ask_survivor(const session& s, const std::string& endpoint,
                                           const http_request& request) {
  const auto answer = s.client.ask(endpoint, request, s.client.timeout());
  if (!answer) return raft::unexpected(answer.error());
  if (answer->status == 200) return read_json<json>(answer->body).value;
  auto why = failure_of(request, *answer);
  why.message = endpoint + request.target + ": " + why.message;
  return raft::unexpected(why);
}

http_request json_post(std::string target, const json& body) {
  return {"POST", std::move(target), body.dump(), {{"Content-Type", "application/json"}}};
}

std::vector<raft::node_id> node_ids_in(const json& numbers) {
  std::vector<raft::node_id> ids;
  for (const std::uint64_t number : numbers) ids.emplace_back(number);
  return ids;
}

groups::node_set node_set_in(const json& numbers) {
  const auto ids = node_ids_in(numbers);
  return {ids.begin(), ids.end()};
}

groups::surveyed_replica survivor_in(std::string group, const json& shown) {
  const std::map<std::string, quorum_state> quorums{{"present", quorum_state::present},
                                                    {"fading", quorum_state::fading},
                                                    {"outside", quorum_state::outside}};
  const auto quorum = quorums.find(shown.at("quorum"));
  return {std::move(group),
          {raft::node_id{shown.at("node").get<std::uint64_t>()},
           quorum == quorums.end() ? quorum_state::lost : quorum->second,
           raft::log_index{shown.at("last_index").get<std::uint64_t>()},
           raft::term{shown.at("last_term").get<std::uint64_t>()}, node_ids_in(shown.at("reached")),
           node_ids_in(shown.at("lost")), shown.at("plan"), shown.value("copy", false),
           raft::log_index{shown.value("applied", std::uint64_t{0})}},
          shown.value("trouble", "")};
}

outcome add_replicas(const session& s, const std::string& endpoint, surveyed_cluster& cluster) {
  const auto shown = ask_survivor(s, endpoint, {"GET", "/admin/v1/node", {}, {}});
  if (!shown) return raft::unexpected(shown.error());
  const raft::node_id node{shown->at("id").get<std::uint64_t>()};
  if (!cluster.endpoints.emplace(node, endpoint).second) return {};
  std::vector<groups::surveyed_replica> all;
  for (std::string after;; after = all.back().group) {
    const auto target = "/admin/v1/survivors?after=" + http::percent_encode(after);
    const auto page = ask_survivor(s, endpoint, {"GET", target, {}, {}});
    if (!page) return raft::unexpected(page.error());
    if (page->at("groups").empty()) break;
    for (const auto& each : page->at("groups")) all.push_back(survivor_in(each.at("group"), each));
  }
  cluster.facts.add(node, std::move(all));
  return {};
}

/// From the first of the endpoints that knows placement to be enabled; null if none does.
raft::expected<json, failure> ask_for_remains(const session& s,
                                              const std::vector<std::string>& endpoints) {
  for (const auto& endpoint : endpoints) {
    auto remains = ask_survivor(s, endpoint, {"GET", "/admin/v1/rescue", {}, {}});
    if (!remains || remains->at("placement") != "disabled") return remains;
  }
  return json();
}

void add_remains(const json& remains, bool adopts, surveyed_cluster& cluster) {
  auto& facts = cluster.facts;
  facts.is_placed = true;
  cluster.is_paused = remains.at("placement") == "paused";
  facts.given_up = node_set_in(remains.at("given_up"));
  for (const auto& group : remains.at("groups").items()) {
    if (!group.value().empty()) facts.expected.insert(group.key());
  }
  for (const auto& group : remains.at("unknown").items()) {
    facts.unknown.push_back(group.key());
    if (adopts) facts.expected.insert(group.key());
  }
  for (const auto& group : remains.at("without_survivors").items()) {
    facts.without_survivors[group.key()] = node_set_in(group.value());
  }
}

}  // namespace

raft::expected<surveyed_cluster, failure> survey_cluster(session& s, bool adopts) {
  const auto apps = ask_for_apps(s);
  if (!apps) return raft::unexpected(apps.error());
  auto endpoints = s.client.endpoints();
  std::erase_if(endpoints, [&](const auto& endpoint) {
    return !s.client.ask(endpoint, {"GET", "/health/live", {}, {}});
  });
  const auto remains = ask_for_remains(s, endpoints);
  if (!remains) return raft::unexpected(remains.error());
  surveyed_cluster cluster;
  for (const auto& [name, app] : *apps) {
    if (app.is_kind()) cluster.facts.kinds.insert(name);
  }
  if (remains->is_null()) {
    const auto names = groups_meant(s, {});
    if (!names) return raft::unexpected(names.error());
    cluster.facts.expected = {names->begin(), names->end()};
  } else {
    add_remains(*remains, adopts, cluster);
  }
  for (const auto& endpoint : endpoints) {
    if (auto added = add_replicas(s, endpoint, cluster); !added) {
      return raft::unexpected(added.error());
    }
  }
  for (const auto node :
       remains->is_null() ? groups::node_set{} : node_set_in(remains->at("reached"))) {
    if (cluster.endpoints.contains(node)) continue;
    return raft::unexpected<failure>(
        {exit_unreachable, "node " + to_string(node) + " is running: add it to --endpoints", true});
  }
  return cluster;
}

raft::expected<std::map<std::string, std::string>, failure> rescue_groups(
    const session& s, const surveyed_cluster& cluster, const std::vector<groups::due_rescue>& due) {
  std::map<std::string, std::string> refused;
  std::map<raft::node_id, std::vector<json>> batches;
  for (const auto& [group, best] : due) {
    const auto name = codec::split_exact_name(group).name;
    const bool is_of_kind = cluster.facts.kinds.contains(std::string(codec::kind_named_by(name)));
    if (is_of_kind) {
      auto& its = batches[best.self];
      if (its.empty() || its.back().size() == groups::groups_per_batch) its.emplace_back();
      its.back()[group] = best.plan;
      continue;
    }
    const auto done =
        ask_survivor(s, cluster.endpoints.at(best.self),
                     json_post(group_target(group) + "/rescue", {{"plan", best.plan}}));
    if (!done) return raft::unexpected(done.error());
  }
  for (const auto& [node, its] : batches) {
    for (const auto& plans : its) {
      const auto done = ask_survivor(s, cluster.endpoints.at(node),
                                     json_post("/admin/v1/survivors", {{"plans", plans}}));
      if (!done) return raft::unexpected(done.error());
      refused.merge(done->at("refused").get<std::map<std::string, std::string>>());
    }
  }
  return refused;
}

}  // namespace troupe::apps
