#include "http/health/outage_route.hpp"

#include <array>
#include <atomic>
#include <cstddef>
#include <map>
#include <optional>
#include <utility>

#include "actors/system_clock.hpp"
#include "http/query_string.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::http {
namespace {

using outage_json = nlohmann::ordered_json;
using outage_request_count = std::atomic<std::size_t>;

/// Each has a thread, a copy of the survey and all nodes' histories.
constexpr std::size_t outage_requests_max = 16;

outage_json ms_or_null(std::optional<std::int64_t> ms) {
  return ms ? outage_json(*ms) : outage_json();
}

outage_json describe_absent_node(const health::absent_node& absent) {
  constexpr std::array absence_names{"unreachable", "back", "removed"};
  auto since_ms = absent.lost_ms_ago;
  if (since_ms) since_ms = static_cast<std::int64_t>(system_now_ms()) - *since_ms;
  return {{"id", absent.id.value()},
          {"state", absence_names.at(static_cast<std::size_t>(absent.state))},
          {"since_ms", ms_or_null(since_ms)},
          {"absent_ms", ms_or_null(absent.absent_ms)}};
}

outage_json describe_paused_group(const health::paused_group& group) {
  const bool has_leader = !group.leader.is_none();
  return {{"name", group.name},
          {"quorum", group.has_quorum},
          {"leader", has_leader ? outage_json(group.leader.value()) : outage_json()},
          {"term", has_leader ? outage_json(group.term.value()) : outage_json()},
          {"paused_ms", ms_or_null(group.paused_ms)}};
}

response describe_outage(const health::outage& found, std::uint64_t limit) {
  auto nodes = outage_json::array();
  for (const auto& absent : found.nodes) nodes.push_back(describe_absent_node(absent));
  auto reachable = outage_json::array();
  for (const auto id : found.reachable) reachable.push_back(id.value());

  auto listed = outage_json::array();
  std::uint64_t leaderless = 0;
  std::map<raft::node_id, std::uint64_t> by_leader;
  for (const auto& group : found.groups) {
    if (listed.size() < limit) listed.push_back(describe_paused_group(group));
    ++(group.leader.is_none() ? leaderless : by_leader[group.leader]);
  }
  auto leaders = outage_json::array();
  for (const auto& [id, count] : by_leader) {
    if (found.is_complete) leaders.push_back({{"id", id.value()}, {"count", count}});
  }
  const outage_json recovered(found.groups.size() - leaderless);
  return json_answer({{"nodes", std::move(nodes)},
                      {"reachable", std::move(reachable)},
                      {"majority", found.has_majority},
                      {"leaderless", leaderless},
                      {"recovered", found.is_complete ? recovered : outage_json()},
                      {"new_leaders", std::move(leaders)},
                      {"longest_pause_ms", ms_or_null(found.longest_pause_ms)},
                      {"replicas_rebuilt", found.replicas_rebuilt},
                      {"replicas_left", found.replicas_left},
                      {"groups", std::move(listed)}});
}

void show_outage(groups::health_surveyor& surveyor,
                 const std::shared_ptr<outage_request_count>& in_progress,
                 const exchange_ptr& call) {
  parameters query;
  if (!query.add_form(call->request().query)) {
    return call->respond(invalid_argument("query: has a malformed percent-encoding"));
  }
  const auto limit = parse_number(query.find("limit").value_or("50"), 0, UINT32_MAX);
  if (!limit) return call->respond(invalid_argument("limit: is not a number, such as 0 or 50"));
  // Released on every path, including a survey that is dropped.
  const std::shared_ptr<void> slot(nullptr, [in_progress](void*) { --*in_progress; });
  if (++*in_progress > outage_requests_max) {
    return call->respond(
        answer_of({error_code::overloaded, "too many outage requests are in progress", {}}));
  }
  surveyor.survey_outage([call, slot, most = *limit](const health::outage& found) {
    call->respond(describe_outage(found, most));
  });
}

}  // namespace

void add_outage_route(router& routes, const std::shared_ptr<groups::health_surveyor>& surveyor) {
  const auto in_progress = std::make_shared<outage_request_count>();
  routes.add("GET", "/admin/v1/outage",
             [surveyor, in_progress](const exchange_ptr& call, const std::string&) {
               show_outage(*surveyor, in_progress, call);
             });
}

}  // namespace troupe::http
