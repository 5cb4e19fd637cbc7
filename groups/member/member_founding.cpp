// A member's part in founding: it starts from what the peer table publishes, reports what its log
// shows, and, in the anchor group, commits the foundings of other groups.

#include <tuple>
#include <utility>

#include "groups/member/member.hpp"
#include "persistence/group_agreement.hpp"
#include "persistence/group_foundings.hpp"

namespace troupe::groups {

bool member::is_outdated_by_founding() const {
  if (!core_->peers().voters.empty()) return false;
  const auto start = node_.facts->nodes->founding_of(spec_.id).start;
  return start && *start != start_ && !start->initial.voters.empty();
}

/// Only initial members elect the first leader. Any other empty replica could complete a majority
/// for a candidate that has lost its data.
bool member::is_foreign_election(const raft::message& m) const {
  const auto* vote = std::get_if<raft::vote_request>(&m.body);
  return vote != nullptr && vote->last_index.is_none() && !start_.joins_first_election;
}

void member::report_replica() {
  if (spec_.is_shard()) return;  // the directory founds it
  const auto keeper = node_.keeper->get();
  if (!keeper || !core_ || core_->peers().voters.empty() || core_->status().last.is_none()) return;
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
                            persistence::foundings_in(*own), core_->soft().leader});
}

void member::found(const found_groups& groups) {
  if (level_.level() < codec::group_level::third) return;
  // The members may have changed since the cluster keeper saw them.
  const auto state = codec::decode_founding_state(groups.entry.view());
  if (state && state->deciders && state->deciders->members != initial_members_of(core_->peers())) {
    return;
  }
  // The cluster keeper repeats a proposal that is rejected or lost.
  const std::vector<raft::bytes> entry{groups.entry};
  std::ignore = core_->propose(entry, core_->soft().term, raft::entry_type::founding);
}

std::optional<group_problem> member::founding_problem() const {
  const auto& nodes = *node_.facts->nodes;
  const auto founding = nodes.founding_of(spec_.id);
  const bool has_members = serving() && !core_->peers().voters.empty();
  if (!founding.is_founded && !has_members && !founding.without_processor.empty()) {
    return group_problem{problem_kind::not_founded,
                         "the group is new, and starts once every node runs with its processor; "
                         "waiting for " +
                             node_names(founding.without_processor)};
  }
  if (!serving()) return std::nullopt;
  if (const auto& conflict = core_->conflict()) {
    return group_problem{
        problem_kind::conflict,
        raft::describe(*conflict) + "; this replica has stopped and keeps its data",
        conflict->index, conflict->term};
  }
  const auto others = nodes.other_foundings_of(spec_.id);
  if (others.empty()) return std::nullopt;
  const bool is_minority = 2 * others.size() > nodes.addresses().size();
  if (!is_minority && !core_->soft().leader.is_none()) return std::nullopt;
  return group_problem{problem_kind::conflict,
                       "this replica was founded separately from that on " + node_names(others) +
                           ", and exchanges no messages with it; both keep their data"};
}

std::string member::founding_waits_for() const {
  const auto nodes = node_.facts->nodes->founding_waits_for();
  return spec_.name + (nodes.empty() ? ": no leader" : ": waits for " + nodes);
}

}  // namespace troupe::groups
