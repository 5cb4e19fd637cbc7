#include "cluster/planning/leader_balancer.hpp"

#include <algorithm>
#include <atomic>

#include "cluster/directory/cluster_directory.hpp"
#include "groups/member/leader_preference.hpp"

namespace troupe::groups {
namespace {

constexpr std::chrono::seconds transfer_within{5};

struct balancer_state {
  static inline const char* name = "leader_balancer";
  balancer_state() = default;
  balancer_options options;
  std::vector<group_entry_ptr> left;  ///< of this round
  std::uint32_t rounds = 0;
  /// For this round; set once all nodes have responded.
  std::shared_ptr<actors::published<election_priorities>> priorities =
      std::make_shared<actors::published<election_priorities>>();
  /// Groups of this round that are led elsewhere; counted by whoever answers.
  std::shared_ptr<std::atomic<std::size_t>> away = std::make_shared<std::atomic<std::size_t>>(0);
};

using balancer_self = actors::woken_actor::stateful_pointer<balancer_state>;

bool is_preferred(raft::group_id group, const raft::core_status& replica,
                  const election_priorities& priorities) {
  const auto priority_of = [&](raft::node_id node) {
    const auto found = priorities.find(node);
    return found == priorities.end() ? priority_of_leaders : found->second;
  };
  const auto own = priority_of(replica.self);
  // A node with a lowered priority takes no share from its equals.
  if (own < priority_of_leaders && own <= priority_of(replica.soft.leader)) return false;
  // A node that is down keeps its share, but not at the price of a leader with a lower priority.
  const bool ignores_absent = priority_of(replica.soft.leader) < own;
  auto peers = replica.peers;
  std::erase_if(peers.voters, [&](raft::node_id voter) {
    return priority_of(voter) < own || (ignores_absent && !priorities.contains(voter));
  });
  return std::ranges::all_of(peers.voters, [&](auto voter) { return priority_of(voter) == own; }) &&
         leading_rank(group, peers, replica.self) == 0;
}

/// This node should lead the group, and does not.
bool should_come_here(const group_status& s, raft::group_id group,
                      const election_priorities& priorities) {
  const auto& c = s.core;
  const auto is_fault = [](const auto& p) { return impairs_replica(p.kind); };
  if (std::any_of(s.problems.begin(), s.problems.end(), is_fault)) return false;
  return c.soft.leader != c.self && c.peers.is_voter(c.self) && is_preferred(group, c, priorities);
}

/// The group has a leader to ask and, as far as this replica knows, it holds the log.
bool can_come_now(const raft::core_status& c) {
  return !c.soft.leader.is_none() && !c.peers.is_joint() && c.applied == c.last;
}

void ask_for(const group_entry_ptr& entry, raft::node_id self, clock::time_point deadline) {
  const auto member = entry->actor();
  if (!member) return;
  const error dropped{error_code::no_leader, "the member was restarted", {}};
  auto ignored = std::make_shared<actors::promise>([](const result&) {}, dropped);
  actors::send(*member,
               transfer_request{to_string(self), self, deadline, true, std::move(ignored)});
}

void look_at(const balancer_state& state, const group_entry_ptr& entry,
             clock::time_point deadline) {
  const auto member = entry->actor();
  if (!member) return;
  auto judge = [entry, deadline, away = state.away,
                priorities = state.priorities->get().value_or(election_priorities{})](
                   const group_status& s, const std::string&) {
    if (!should_come_here(s, entry->id(), priorities)) return;
    away->fetch_add(1);
    if (can_come_now(s.core)) ask_for(entry, s.core.self, deadline);
  };
  actors::send(*member,
               status_request{std::make_shared<std::function<void(group_status, std::string)>>(
                   std::move(judge))});
}

/// Without the ticker, which may be replaced meanwhile: one timer a second is no load.
void wake_after(balancer_self self, std::chrono::milliseconds pause) {
  self->delayed_send(actors::woken_actor(self), pause, actors::woken{});
}

void ask_priorities(balancer_self self) {
  const auto& state = self->state;
  state.options.ask_priorities([me = actors::woken_actor(self), facts = state.options.facts,
                                known = state.priorities](election_priorities found) {
    found[facts->self] = facts->election_priority;
    known->set(std::move(found));
    actors::send(me, actors::woken{});
  });
}

void look_on(balancer_self self) {
  auto& state = self->state;
  const auto& o = state.options;
  if (o.cluster && o.cluster->mode() != placement::placement_mode::disabled) return;
  if (state.left.empty()) {
    // Whoever was not caught up, or could not be elected, is asked for once more.
    const bool is_done = state.rounds > 0 && state.away->exchange(0) == 0;
    if (is_done || state.rounds == o.rounds_max) return;
    ++state.rounds;
    state.left = o.groups->all();
    return ask_priorities(self);
  }
  const auto deadline = self->clock().now() + transfer_within;
  for (std::size_t i = 0; i < o.groups_at_once && !state.left.empty(); ++i) {
    look_at(state, state.left.back(), deadline);
    state.left.pop_back();
  }
  wake_after(self, o.interval);
}

actors::woken_actor::behavior_type make_balancer(balancer_self self, balancer_options options) {
  self->state.options = std::move(options);
  wake_after(self, self->state.options.first_look_after);
  return {[=](actors::woken) { look_on(self); }};
}

}  // namespace

actors::woken_actor spawn_leader_balancer(caf::actor_system& system, balancer_options options) {
  return system.spawn(make_balancer, std::move(options));
}

}  // namespace troupe::groups
