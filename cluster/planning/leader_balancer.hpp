// leader_balancer: after its node has come up, takes over the groups that should rather be led here
// (leader_preference.hpp, among the voters with the highest election priority), a few at a time.
// Then it rests: what an operator moves later stays where it was put. Knows nothing of load. Once
// placement is enabled, the planner balances leaders.
//
//   accepts  woken              from itself, a second later
//   sends    status_request     to group actors, at most groups_at_once a second
//            transfer_request   to those that another node leads and that are caught up here; they
//                               pass it on to their leader, which hands over once we have its log
//   blocks   no
//   bound    groups_at_once questions a second; rounds_max rounds over all groups
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "cluster/cluster_parts.hpp"
#include "groups/messages.hpp"
#include "groups/tables/local_groups.hpp"

namespace troupe::groups {

/// A node that is not listed has not responded. It counts as having the default, the highest.
using election_priorities = std::map<raft::node_id, std::uint8_t>;

struct balancer_options {
  std::shared_ptr<const node_facts> facts;
  std::shared_ptr<const local_groups> groups;
  /// Long enough for elections that a start brings about to be over.
  std::chrono::milliseconds first_look_after{10'000};
  std::chrono::milliseconds interval{1'000};
  std::size_t groups_at_once = 50;
  std::uint32_t rounds_max = 10;
  std::shared_ptr<const cluster_directory> cluster{};  ///< null: the node has no directory
  /// Asks the other nodes before each round, and calls its argument once.
  std::function<void(std::function<void(election_priorities)>)> ask_priorities =
      [](const auto& done) { done({}); };
};

actors::woken_actor spawn_leader_balancer(caf::actor_system& system, balancer_options options);

}  // namespace troupe::groups
