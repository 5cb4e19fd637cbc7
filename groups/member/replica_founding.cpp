#include "groups/member/replica_founding.hpp"

#include <tuple>
#include <utility>

#include "persistence/group_agreement.hpp"
#include "persistence/group_foundings.hpp"

namespace troupe::groups {

void replica_founding::begin(replica_start start, actors::loaded_member& loaded) {
  start_ = std::move(start);
  data_ = loaded.data;
  auto& state = *loaded.state;
  // An earlier release may have stored its flags with a vote.
  if (state.last.is_none()) state.snapshot.peers = start_.initial;
  if (state.snapshot.index.is_none()) logged_initial_ = state.snapshot.peers;
}

bool replica_founding::is_outdated(const raft::core& core) const {
  if (!core.peers().voters.empty()) return false;
  const auto start = node_.facts->nodes->founding_of(spec_.id).start;
  return start && *start != start_ && !start->initial.voters.empty();
}

/// Only initial members elect the first leader. Any other empty replica could complete a majority
/// for a candidate that has lost its data.
bool replica_founding::is_foreign_election(const raft::message& m) const {
  const auto* vote = std::get_if<raft::vote_request>(&m.body);
  return vote != nullptr && vote->last_index.is_none() && !start_.joins_first_election;
}

void replica_founding::report(const std::optional<raft::core>& core) const {
  if (spec_.is_shard()) return;  // the directory founds it
  const auto keeper = node_.keeper->get();
  if (!keeper || !core || core->peers().voters.empty() || core->status().last.is_none()) return;
  const auto& facts = *node_.facts;
  codec::founding derived{initial_members_of(logged_initial_)};
  auto known = facts.nodes->remembered();
  known[facts.self].birth = facts.birth;
  for (auto& each : derived.members) {
    const auto& node = known[each.id];
    each.storage = node.added == 0 && !node.removed ? node.birth : replaced_storage;
  }
  const auto own = data_->own_view();
  actors::send(*keeper,
               held_replica{spec_.id, std::move(derived), persistence::agreement_of(*own).lineage,
                            persistence::foundings_in(*own), core->soft().leader});
}

void replica_founding::propose(raft::core& core, const found_groups& groups) {
  // The members may have changed since the cluster keeper saw them.
  const auto state = codec::decode_founding_state(groups.entry.view());
  if (state && state->deciders && state->deciders->members != initial_members_of(core.peers())) {
    return;
  }
  // The cluster keeper repeats a proposal that is rejected or lost.
  const std::vector<raft::bytes> entry{groups.entry};
  std::ignore = core.propose(entry, core.soft().term, raft::entry_type::founding);
}

std::optional<group_problem> replica_founding::problem(
    const std::optional<raft::core>& core) const {
  const auto& nodes = *node_.facts->nodes;
  const auto founding = nodes.founding_of(spec_.id);
  const bool has_members = core && !core->peers().voters.empty();
  if (!founding.is_founded && !has_members && !founding.without_processor.empty()) {
    return group_problem{problem_kind::not_founded,
                         "the group is new, and starts once every node runs with its processor; "
                         "waiting for " +
                             node_names(founding.without_processor)};
  }
  if (!core) return std::nullopt;
  if (const auto& conflict = core->conflict()) {
    return group_problem{
        problem_kind::conflict,
        raft::describe(*conflict) + "; this replica has stopped and keeps its data",
        conflict->index, conflict->term};
  }
  const auto others = nodes.other_foundings_of(spec_.id);
  if (others.empty()) return std::nullopt;
  const bool is_minority = 2 * others.size() > nodes.addresses().size();
  if (!is_minority && !core->soft().leader.is_none()) return std::nullopt;
  return group_problem{problem_kind::conflict,
                       "this replica was founded separately from that on " + node_names(others) +
                           ", and exchanges no messages with it; both keep their data"};
}

}  // namespace troupe::groups
