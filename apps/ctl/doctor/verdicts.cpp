#include "apps/ctl/doctor/verdicts.hpp"

#include <algorithm>
#include <future>

#include "apps/ctl/discovery.hpp"
#include "apps/ctl/doctor/examination.hpp"
#include "codec/bounded_json.hpp"
#include "http/health/verdict_json.hpp"
#include "http/wire/text_forms.hpp"
#include "raft/rescue.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

template <class Predicate>
bool has_one(const json& list, Predicate holds) {
  return std::any_of(list.begin(), list.end(), holds);
}

json any_verdict_from(const session& s, const std::string& endpoint) {
  const auto answer =
      s.client.ask(endpoint, {"GET", "/admin/v1/health", {}, {}}, s.client.timeout());
  auto verdict = answer ? read_json<json>(answer->body).value : json();
  return verdict.contains("findings") ? verdict : json();
}

/// Null if that node has none, or if the verdict depends on what only a client can find out: which
/// side of a rejection is right, and whether the rejection still recurs.
json verdict_from(const session& s, const std::string& endpoint) {
  auto verdict = any_verdict_from(s, endpoint);
  const auto is_rejection = [](const json& found) { return found.at("topic") == "refused"; };
  return verdict.is_null() || has_one(verdict.at("findings"), is_rejection) ? json() : verdict;
}

bool includes(const json& verdict, const contacted_node& node) {
  return has_one(verdict.at("nodes"), [&node](const json& each) {
    return each.at("reported") == true && each.at("id") == node.body.at("id") &&
           each.at("address") == node.peer_address;
  });
}

/// The advice on an endpoint that does not respond then depends on the nodes' reports.
bool has_seen_rescue(const session& s, const std::vector<contacted_node>& nodes) {
  const auto is_rescued = [](const json& group) {
    return group.value("term", std::uint64_t{0}) >= raft::rescue_term_leap;
  };
  return std::ranges::any_of(nodes, [&](const contacted_node& node) {
    const auto listing = ask_for_json(s, node.endpoint, "/admin/v1/groups?kinds=summary");
    return listing.contains("groups") && has_one(listing.at("groups"), is_rescued);
  });
}

/// No other route shows a replica that cannot start, so the nodes' own verdicts supply that
/// finding.
void add_failed_starts(json& examined, const session& s, const std::vector<contacted_node>& nodes) {
  std::vector<std::future<json>> verdicts;
  verdicts.reserve(nodes.size());
  for (const auto& node : nodes) {
    verdicts.push_back(
        std::async(std::launch::async, any_verdict_from, std::cref(s), node.endpoint));
  }
  std::set<json> kinds;
  for (auto& future : verdicts) {
    const auto verdict = future.get();
    for (const auto& found : verdict.is_null() ? json() : verdict.at("findings")) {
      if (cell(found.at("kind")) != health::start_problem) continue;
      if (kinds.insert(found.at("app")).second) examined.at("findings").push_back(found);
      examined["status"] = found.at("severity");
    }
  }
}

}  // namespace

raft::expected<json, failure> health_verdict(session s) {
  health::survey seen;
  auto nodes = contact_nodes(s, seen);
  if (!nodes) return raft::unexpected(nodes.error());
  auto verdict = verdict_from(s, nodes->front().endpoint);
  const auto is_open = [](const json& node) {
    return node.at("reported") == false && node.at("state") != "down";
  };
  if (verdict.is_null() || has_one(verdict.at("nodes"), is_open)) {
    const auto given = s.client.endpoints();
    discover_nodes(s.client);
    if (s.client.endpoints() != given) nodes = contact_nodes(s, seen = {});
    if (!nodes) return raft::unexpected(nodes.error());
  }
  const auto is_included = [&verdict](const auto& node) { return includes(verdict, node); };
  if (verdict.is_null() || !seen.denied.empty() || !std::ranges::all_of(*nodes, is_included) ||
      (!seen.unanswered.empty() && has_seen_rescue(s, *nodes))) {
    examine_nodes(s, *nodes, seen);
    auto examined = http::describe_verdict<json>(health::diagnose(seen));
    const auto is_kind = [](const auto& app) { return app.second.is_kind; };
    if (seen.placement && std::ranges::any_of(seen.placement->apps, is_kind)) {
      add_failed_starts(examined, s, *nodes);
    }
    return examined;
  }
  const auto own = http::describe_verdict<json>(health::diagnose(seen)).at("findings");
  auto& findings = verdict.at("findings");
  findings.insert(findings.begin(), own.begin(), own.end());
  return verdict;
}

raft::expected<json, failure> stop_verdict(session s, std::uint64_t id,
                                           const std::set<std::string>& ignored) {
  auto target = "/admin/v1/nodes/" + (id == 0 ? "any" : std::to_string(id)) + "/can-stop";
  char separator = '?';
  for (const auto& name : ignored) {
    target.append(1, std::exchange(separator, '&')).append("ignore=" + http::percent_encode(name));
  }
  const http_request request{"GET", target, {}, {}};
  const auto is_final = [](const json& obstacle) { return obstacle.at("reason") == "no_quorum"; };
  json judged;
  // A node needs up to 3 s if another one does not respond.
  constexpr std::chrono::milliseconds verdict_time{4'000};
  const auto limit = std::min(s.client.timeout(), std::max(s.client.read_timeout(), verdict_time));
  const auto given = s.client.endpoints();
  for (const auto& endpoint : given) {
    const auto answer = s.client.ask(endpoint, request, limit);
    // Each later step would wait for it again.
    if (!answer) s.client.drop(endpoint);
    auto body = answer ? read_json<json>(answer->body).value : json();
    if (!body.contains("can_stop")) continue;
    judged = std::move(body);
    // Otherwise this node may be the one that is cut off.
    if (judged.at("can_stop") == true || has_one(judged.at("obstacles"), is_final)) break;
  }
  if (!judged.is_null()) return judged;

  discover_nodes(s.client);
  health::survey seen;
  const auto nodes = contact_nodes(s, seen);
  if (!nodes) return raft::unexpected(nodes.error());
  examine_nodes(s, *nodes, seen);
  if (!seen.unexamined.empty()) {
    return raft::unexpected<failure>({exit_unreachable, seen.unexamined.front()});
  }
  const raft::node_id node{id};
  const auto verdict = health::check_stop(seen, node, ignored);
  if (verdict) return http::describe_stop<json>(seen, node, *verdict);
  return raft::unexpected<failure>({exit_refused, "the cluster has no node " + to_string(node)});
}

}  // namespace troupe::apps
