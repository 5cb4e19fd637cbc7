// What a replica does when it cannot serve: its node is not, or no longer, a member of the group,
// or its processor has a fault.

#include <algorithm>

#include "actors/logging.hpp"
#include "groups/member/member.hpp"
#include "groups/replicas/problems.hpp"

namespace troupe::groups {
namespace {

/// A learner may still be catching up. An outgoing voter is not told when the joint phase ends, and
/// a voter without a leader may have been removed.
group_entry::service service_of(const raft::core& core, const group_spec& spec,
                                raft::node_id self) {
  const bool counts =
      core.soft().leader == self || std::ranges::count(core.peers().voters, self) > 0;
  if (!counts || spec.is_stand_in) return group_entry::service::none;
  return core.soft().leader.is_none() ? group_entry::service::local_reads
                                      : group_entry::service::all;
}

}  // namespace

void member::update_membership(clock::time_point now) {
  if (entry_) entry_->set_serves(service_of(*core_, spec_, node_.facts->self));
  const bool may_move = spec_.is_shard() && reconciler_.is_placed();
  const auto before = membership_.status();
  membership_.update(*core_, *node_.facts, !may_move, now);
  if (membership_.status() == before) return;
  const auto& group = spec_.name;
  if (const auto entry = node_.groups->find(spec_.id)) {
    entry->set_takes_part(membership_.is_member());
  }
  switch (membership_.status()) {
    case standing::belongs:
      return actors::log_info("group {}: this node is a member{}", group,
                              before == standing::removed ? " again" : "");
    case standing::waits:
      return actors::log_info("group {}: this node is waiting to be added", group);
    case standing::removed:
      if (may_move) return actors::log_info("group {}: this replica has moved", group);
      return actors::log_warning("group {}: this node was removed from the group", group);
    case standing::lost_its_data:
      return node_.fatal("a majority of the other voters reject this node: node " +
                         to_string(node_.facts->self) +
                         " was a member with different data; remove it from the groups and add it "
                         "again: troupectl member replace " +
                         to_string(node_.facts->self));
  }
}

bool member::is_outdated_by_fence() const {
  return serving() && fenced_by_ != node_.facts->nodes->fenced_by();
}

/// Fails at once, because another node can serve the request.
error member::not_a_member() const {
  if (is_fenced()) return {error_code::no_leader, why_fenced(node_.facts->self, fenced_by_), {}};
  return {error_code::no_leader,
          "this node is not a member of group '" + spec_.name + "': use another node",
          {}};
}

void member::refuse_collected() {
  for (auto& r : std::exchange(proposals_, {})) r.done->answer(raft::unexpected(not_a_member()));
  for (auto& q : std::exchange(queries_, {})) q.done->answer(raft::unexpected(not_a_member()));
}

/// Requests get no further while the processor is out of service.
void member::tend_processor(clock::time_point now) {
  const auto state = monitor_->state();
  const bool is_faulty =
      state != codec::replica_state::healthy && state != codec::replica_state::loading;
  if (!is_faulty && !monitor_->has_version_to_activate()) return;
  const auto facts = monitor_->facts();
  control_->leave_spared_handler(facts);
  if (core_->soft().role == raft::role::leader && control_->lead(facts, is_faulty, now)) {
    story_->hands_over(true);
  }
  if (!is_out_of_service(state)) return;

  // A group that has yet to reach its processor's lowest version does so within a moment.
  const bool awaits_version = state == codec::replica_state::unsupported_version &&
                              facts.version.active < facts.supported.lowest &&
                              facts.halted.state == codec::replica_state::healthy;
  const auto why = out_of_service(spec_.name, state);
  for (auto& q : std::exchange(queries_, {})) {
    if (awaits_version) {
      refuse_while_loading(std::move(q));
    } else {
      q.done->answer(raft::unexpected(error(why)));
    }
  }
  const auto leader = core_->soft().leader;
  const bool is_led_in_vain =
      leader == node_.facts->self || facts.advice.out_of_service.contains(leader);
  for (auto& r : std::exchange(proposals_, {})) {
    if (is_led_in_vain && facts.advice.successor.is_none() && !awaits_version) {
      r.done->answer(raft::unexpected(error(why)));
    } else {
      decline(std::move(r), {.leader = leader == node_.facts->self ? raft::node_id{} : leader,
                             .term = {},
                             .why = {}});
    }
  }
}

}  // namespace troupe::groups
