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
  /// GET /admin/v1/outage
  /// Says which nodes are or were absent, and which groups lacked a leader because of that. The
  /// console's map and `troupectl local` show it. It needs no quorum and wakes no group. This is
  /// the response after node 1 was killed:
  ///
  /// ```json
  /// {"nodes": [{"id": 1, "state": "unreachable", "since_ms": 1800000000000, "absent_ms": null}],
  ///  "reachable": [2, 3], "majority": true, "leaderless": 0, "recovered": 1,
  ///  "new_leaders": [{"id": 2, "count": 1}], "longest_pause_ms": 120,
  ///  "replicas_rebuilt": 0, "replicas_left": 0,
  ///  "groups": [{"name": "kv", "quorum": true, "leader": 2, "term": 3, "paused_ms": 120}]}
  /// ```
  ///
  /// - `nodes`: each member that is `unreachable`, and for ten minutes those that are `back` and
  ///   were absent when the last node was lost. If that last one has been `removed`, it is listed
  ///   until ten minutes after its loss.
  /// - `since_ms`, `absent_ms`: when such a node was lost, by the responding node's clock, and for
  ///   how long if it is back.
  /// - `reachable`, `majority`: the members on the responding node's side, and whether they are
  ///   more than half. If not, the others may be serving without them.
  /// - `leaderless`: how many groups have no leader, or no majority of their voters, on that side
  ///   now.
  /// - `recovered`, `new_leaders`: how many others have lacked a leader because of `nodes`, and how
  ///   many of those each node took over.
  /// - `longest_pause_ms`: the longest of their pauses, once no group is `leaderless`.
  /// - `replicas_rebuilt`, `replicas_left`: the unreachable nodes' replicas of apps and kinds that
  ///   other nodes have replaced, and the rest.
  /// - `groups`: the first `limit` of these groups, by default 50. The leaderless ones come first,
  ///   and then the others by their last pause, longest first.
  ///
  /// A node is absent while none of the nodes that stayed together reaches it, so one broken link
  /// is no outage. It is lost when its connections close, or at its last response if it hangs. That
  /// may be up to a fifth of the election timeout before it stopped. If a partition has split the
  /// cluster into halves, either one counts as absent afterwards.
  ///
  /// A pause starts when the group's leader is lost, or loses the majority of the voters. It ends
  /// with the election of a `leader` in `term`, or when the same leader has its majority again. So
  /// it includes the time to notice the failure, and the time for which an idle group waited to be
  /// woken. Transfers of leadership do not count, and nor does a loss of the majority that no
  /// replica noticed.
  ///
  /// Nodes keep a limited history in memory. A time that no running node remembers is `null`.
  /// `recovered` and `longest_pause_ms` are `null`, and `new_leaders` is empty, if some pauses may
  /// be unknown. That is so while a reachable node runs 0.6.0 or has not reported, and if a node
  /// that stayed has forgotten a part of the outage.
  ///
  /// Durations come from the nodes' monotonic clocks, which stand still while a machine is
  /// suspended. Once such a node is back, its absence may therefore seem shorter than it was.
  routes.add("GET", "/admin/v1/outage",
             [surveyor, in_progress](const exchange_ptr& call, const std::string&) {
               show_outage(*surveyor, in_progress, call);
             });
}

}  // namespace troupe::http
