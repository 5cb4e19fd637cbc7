#include "apps/ctl/placement/stop_check.hpp"

#include <map>
#include <string>
#include <thread>

#include "apps/ctl/group_problems.hpp"
#include "apps/ctl/placement/node_changes.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

/// A healthy group has no leader for a moment during a transfer, and each quorum check resets its
/// members' `active` flags. So the node cannot stop only if several looks say so.
constexpr int stop_looks_max = 5;
constexpr std::chrono::milliseconds stop_look_interval{130};
/// As for the promotion of a learner.
constexpr std::uint64_t voter_lag_max = 1'024;

bool keeps_quorum(const json& led_group, std::uint64_t stopped) {
  std::size_t voters = 0;
  std::size_t left = 0;
  for (const auto& member : led_group.at("members")) {
    if (member.at("voter") != true) continue;
    ++voters;
    const bool is_up_to_date =
        member.at("active") == true &&
        member.at("match").get<std::uint64_t>() + voter_lag_max >= led_group.at("commit");
    if (is_up_to_date && member.at("id") != stopped) ++left;
  }
  return 2 * left > voters;
}

/// Without a directory, only the leaders among the endpoints can judge their groups.
raft::expected<json, failure> judge_by_leaders(session& s, std::uint64_t id) {
  const auto listings = list_groups_at(s, s.client.endpoints());
  if (listings.empty()) {
    const auto why = send_for_json(s, {"GET", "/admin/v1/groups", {}, {}});
    return raft::unexpected(why ? failure{exit_unreachable, "no endpoint responded"} : why.error());
  }
  bool is_member = false;
  std::map<std::string, const json*> leaders;  // of the groups in which the node votes
  for (const auto& listing : listings) {
    for (const auto& group : listing.body.at("groups")) {
      for (const auto& member : group.at("members")) {
        if (member.at("id") != id) continue;
        is_member = true;
        if (member.at("voter") != true) continue;
        auto& leader = leaders[group.at("name").get<std::string>()];
        const bool is_newer = leader == nullptr || leader->at("term") < group.at("term");
        if (group.at("role") == "leader" && is_newer) leader = &group;
      }
    }
  }
  const auto who = "node " + std::to_string(id);
  if (!is_member) return raft::unexpected<failure>({exit_refused, "the cluster has no " + who});
  auto obstacles = json::array();
  for (const auto& [name, leader] : leaders) {
    if (leader != nullptr && keeps_quorum(*leader, id)) continue;
    obstacles.push_back(
        {{"group", name},
         {"node", id},
         {"reason", leader == nullptr ? "no_leader" : "no_quorum"},
         {"message", leader == nullptr
                         ? "the group has no leader among the endpoints"
                         : "without " + who + ", no majority of the voters is up to date"}});
  }
  return json{{"node", id}, {"can_stop", obstacles.empty()}, {"obstacles", obstacles}};
}

/// Null if no endpoint has a directory.
raft::expected<json, failure> judge_by_directory(const session& s, std::uint64_t id) {
  const http_request request{"GET", node_target(id) + "/can-stop", {}, {}};
  json judged;
  for (const auto& endpoint : s.client.endpoints()) {
    const auto answer = s.client.ask(endpoint, request, s.client.timeout());
    if (!answer) continue;
    if (answer->status == 200) {
      judged = json::parse(answer->body);
      if (judged.at("current") == true) break;
    } else if (auto failed = failure_of(request, *answer); failed.code == "unknown_peer") {
      return raft::unexpected(std::move(failed));
    }
  }
  return judged;
}

}  // namespace

raft::expected<json, failure> check_node_stop(session& s, std::uint64_t id) {
  for (int looks = 1;; ++looks) {
    auto judged = judge_by_directory(s, id);
    if (judged && judged->is_null()) judged = judge_by_leaders(s, id);
    if (!judged || judged->at("can_stop") == true || looks == stop_looks_max) return judged;
    std::this_thread::sleep_for(stop_look_interval);
  }
}

}  // namespace troupe::apps
