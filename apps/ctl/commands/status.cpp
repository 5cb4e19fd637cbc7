// troupectl status: a summary of nodes and groups, and what is missing or not ready.
#include <algorithm>
#include <iostream>
#include <map>
#include <set>
#include <thread>

#include "apps/ctl/commands.hpp"
#include "apps/ctl/commands/groups.hpp"
#include "apps/ctl/doctor/verdicts.hpp"
#include "apps/ctl/group_problems.hpp"
#include "apps/ctl/placement/placed_groups.hpp"
#include "apps/ctl/shown_text.hpp"
#include "apps/ctl/table.hpp"
#include "codec/bounded_json.hpp"
#include "codec/short_listing.hpp"
#include "codec/status_texts.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

struct status_arguments {
  bool check = false;
};

std::string reasons_of(const json& ready) {
  std::string text;
  for (const auto& reason : ready.value("reasons", json::array())) {
    text += (text.empty() ? "" : ", ") + cell(reason);
  }
  return text;
}

std::string health_of(const json& ready) {
  if (!ready.is_object()) return "unknown";
  const auto reasons = reasons_of(ready);
  return ready.value("status", "unknown") + (reasons.empty() ? "" : ", " + reasons);
}

bool is_ready(const json& entry) {
  const auto health = entry.value("health", json());
  return health.is_object() && health.value("status", "") == "ready";
}

/// A healthy cluster transfers leaders by itself, and each transfer makes a node unready for a
/// moment. So a check gives an election a second to end.
json readiness_at(const session& s, const std::string& endpoint, bool is_check) {
  constexpr std::chrono::milliseconds look_interval{50};
  const auto deadline = cluster_client::clock::now() + std::chrono::seconds(is_check ? 1 : 0);
  const auto is_election = [](const json& why) {
    return cell(why).ends_with(codec::no_leader_mark);
  };
  for (;; std::this_thread::sleep_for(look_interval)) {
    auto ready = ask_for_json(s, endpoint, "/health/ready");
    if (!ready.contains("reasons") || cluster_client::clock::now() >= deadline) return ready;
    const auto& reasons = ready.at("reasons");
    if (!std::all_of(reasons.begin(), reasons.end(), is_election)) return ready;
  }
}

/// If the endpoint is unreachable or rejects the request, "error" replaces "node".
json endpoint_status(const session& s, const std::string& endpoint, bool is_check) {
  json entry{{"endpoint", endpoint}, {"reachable", false}};
  const http_request request{"GET", "/admin/v1/node", {}, {}};
  const auto answer = s.client.ask(endpoint, request);
  if (!answer) {
    entry["error"] = answer.error().message;
    return entry;
  }
  entry["reachable"] = true;
  entry["health"] = readiness_at(s, endpoint, is_check);
  const auto node = read_json<json>(answer->body).value;
  if (node.is_object() && node.contains("id")) {
    entry["node"] = node;
  } else {
    entry["error"] = endpoint + ": " + failure_of(request, *answer).message;
  }
  return entry;
}

void print_nodes(const json& nodes) {
  table lines({"ENDPOINT", "NODE", "CLUSTER", "VERSION", "STARTS", "HEALTH"});
  for (const auto& entry : nodes) {
    const auto health =
        entry.at("reachable").get<bool>() ? health_of(entry.at("health")) : "unreachable";
    const auto node = entry.value("node", json::object());
    const auto of_node = [&node](const char* field) { return cell(node.value(field, json())); };
    lines.add({cell(entry.at("endpoint")), of_node("id"), of_node("cluster"), of_node("version"),
               of_node("incarnation"), health},
              is_ready(entry) ? tone::good : tone::bad);
  }
  lines.print(std::cout);
}

/// From the endpoints that responded, ready ones first: a removed node shows stale data.
std::vector<group_listing> listings_of(const session& s, const json& nodes) {
  std::vector<std::string> endpoints;
  for (const bool ready : {true, false}) {
    for (const auto& entry : nodes) {
      if (!entry.contains("node") || is_ready(entry) != ready) continue;
      endpoints.push_back(entry.at("endpoint"));
    }
  }
  return list_groups_at(s, endpoints);
}

raft::expected<json, failure> groups_shown(session& s, const std::vector<group_listing>& listings) {
  if (!listings.empty()) {
    const auto& first = listings.front().body;
    if (!first.contains("placement")) return first.at("groups");
    return with_other_shards(first.at("groups"), listings, read_placement(s));
  }
  const auto answer = send_for_json(s, {"GET", "/admin/v1/groups", {}, {}});
  if (!answer) return raft::unexpected<failure>(answer.error());
  return answer->at("groups");
}

void add_problems_of_endpoints(json& problems, const json& nodes) {
  for (const auto& entry : nodes) {
    if (!entry.contains("node")) {
      problems.push_back("missing: " + cell(entry.at("error")));
    } else if (!is_ready(entry)) {
      problems.push_back("not ready: node " + cell(entry.at("node").at("id")) + " at " +
                         cell(entry.at("endpoint")) + ": " + reasons_of(entry.at("health")));
    }
  }
}

/// The critical findings are problems, and the others warnings.
void add_findings(json& problems, json& warnings, session s, const json& nodes) {
  std::vector<std::string> responding;
  std::set<json> unready;  // see add_problems_of_endpoints()
  for (const auto& entry : nodes) {
    if (!entry.contains("node")) continue;
    responding.push_back(entry.at("endpoint"));
    if (!is_ready(entry)) unready.insert(entry.at("node").at("id"));
  }
  if (responding.empty()) return;
  s.client.use_endpoints(std::move(responding));
  const auto verdict = health_verdict(std::move(s));
  if (!verdict) return problems.push_back("missing: " + verdict.error().message);
  for (const auto& found : verdict->at("findings")) {
    const auto& kind = found.at("kind");
    if (kind == "election" || (kind == "not_ready" && unready.contains(found.at("node")))) continue;
    const auto topic = kind == "node_down" ? "missing" : cell(found.at("topic"));
    (found.at("severity") == "critical" ? problems : warnings)
        .push_back(topic + ": " + cell(found.at("evidence")));
  }
}

/// An app with several shards takes one line.
void print_group_summary(const json& groups) {
  struct shard_counts {
    std::size_t all = 0;
    std::size_t led = 0;
  };
  std::map<std::string, shard_counts> apps;
  auto single = json::array();
  for (const auto& group : groups) {
    const auto app = group.value("app", std::string());
    if (app.empty() || group.at("name") == app || group.contains("kind")) {
      single.push_back(group);
      continue;
    }
    ++apps[app].all;
    if (!group.at("leader").is_null()) ++apps[app].led;
  }
  print_groups(single);
  if (apps.empty()) return;
  table lines({"APP", "SHARDS", "WITH LEADER"});
  for (const auto& [name, shards] : apps) {
    lines.add({name, std::to_string(shards.all), std::to_string(shards.led)},
              shards.led == shards.all ? tone::good : tone::bad);
  }
  std::cout << '\n';
  lines.print(std::cout);
}

/// Exceptions are counted on each node, and need not be a fault: a warning.
void add_exceptions(json& warnings, const std::vector<group_listing>& listings) {
  codec::short_listing of_kinds;
  for (const auto& listing : listings) {
    for (const auto& group : listing.body.at("groups")) {
      const auto count = group.value("processor_exceptions", std::uint64_t{0});
      if (count == 0) continue;
      if (group.contains("kind") && !of_kinds.shows(cell(group.at("name")))) continue;
      warnings.push_back("exceptions: group " + cell(group.at("name")) + " on node " +
                         cell(listing.body.value("node", json())) + ": " + std::to_string(count) +
                         " since the node started; see its log");
    }
  }
  for (const auto& rest : of_kinds.omissions()) warnings.push_back("exceptions: " + rest);
}

void print_status(const json& nodes, const json& groups, const json& problems,
                  const json& warnings) {
  print_nodes(nodes);
  if (!groups.is_null()) {
    std::cout << '\n';
    print_group_summary(groups);
  }
  if (!problems.empty() || !warnings.empty()) std::cout << '\n';
  for (const auto& problem : problems) {
    std::cout << painted(printable(cell(problem)), tone::bad) << '\n';
  }
  for (const auto& warning : warnings) std::cout << printable(cell(warning)) << '\n';
}

outcome show_status(session& s, const status_arguments& arguments) {
  auto nodes = json::array();
  for (const auto& endpoint : s.client.endpoints()) {
    nodes.push_back(endpoint_status(s, endpoint, arguments.check));
  }
  const auto has = [&nodes](const char* what) {
    return std::any_of(nodes.begin(), nodes.end(), [what](const auto& entry) {
      return entry.contains(what) && entry.at(what) != false;
    });
  };
  const auto listings = listings_of(s, nodes);
  json groups = nullptr;
  if (has("reachable")) {
    const auto shown = groups_shown(s, listings);
    if (!shown) return raft::unexpected<failure>(shown.error());
    groups = *shown;
  }
  auto problems = json::array();
  add_problems_of_endpoints(problems, nodes);
  auto warnings = json::array();
  add_findings(problems, warnings, s, nodes);
  add_exceptions(warnings, listings);
  if (s.output == output_format::json) {
    json all{{"nodes", nodes}, {"groups", groups}, {"problems", problems}};
    if (!warnings.empty()) all["warnings"] = warnings;
    std::cout << all << '\n';
  } else {
    print_status(nodes, groups, problems, warnings);
  }
  if (!has("reachable")) {
    return raft::unexpected<failure>({exit_unreachable, "no endpoint is reachable", false});
  }
  if (!arguments.check || problems.empty()) return {};
  return raft::unexpected<failure>({exit_refused, "the cluster is not healthy"});
}

}  // namespace

void add_status_command(CLI::App& app, command& selected) {
  const auto [status, arguments] =
      add_command(app, "status", "show the status of nodes and groups, and any problems", selected,
                  show_status);
  status->add_flag("--check", arguments->check,
                   "exit with code 1 if anything is missing, not ready or out of service");
}

}  // namespace troupe::apps
