// What a replica does when an operator declares the majority of its group permanently lost.

#include "actors/logging.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "groups/member/member.hpp"
#include "raft/rescue.hpp"

namespace troupe::groups {
namespace {

/// Whether a shard has left the node in a move that is newer than the generation `recorded`. That
/// node may run, but it has deleted its replica.
bool has_moved_from(const node_parts& parts, raft::group_id shard, placement::generation recorded,
                    raft::node_id node) {
  bool has_moved = false;
  if (!parts.cluster || node == parts.facts->self) return has_moved;
  parts.cluster->read([&](const placement::directory& state) {
    const auto* group = placement::lookup(state.groups, shard);
    has_moved = state.mode != placement::placement_mode::disabled && group != nullptr &&
                group->is_shard() && group->generation > recorded && !group->counts_on(node);
  });
  return has_moved;
}

/// The members that are lost or have no replica.
std::vector<raft::node_id> missing_members(const raft::configuration& peers,
                                           const rescue_view& view) {
  auto missing = peers.members();
  std::erase_if(missing, [&](raft::node_id id) { return placement::has(view.reached, id); });
  return missing;
}

}  // namespace

rescue_view member::what_is_left() const {
  const auto known = core_->status();
  rescue_view view;
  view.self = known.self;
  view.last_index = known.last;
  view.last_term = last_term_;
  view.plan = to_string(known.self) + "-" + to_string(last_term_) + "-" + to_string(known.last);
  for (const auto id : known.peers.members()) {
    const bool is_reached = id == known.self || node_.facts->nodes->is_connected(id);
    if (is_reached && !has_moved_from(node_, spec_.id, reconciler_.recorded(), id)) {
      view.reached.push_back(id);
      continue;
    }
    if (!is_reached) view.lost.push_back(id);
    view.plan += "-" + to_string(id);
  }
  // On an initial member an empty log is that of a group which has never had a leader.
  const bool has_no_data = known.last.is_none() && founding_.start().may_have_lost_all;
  // A learner never forgets an unresponsive leader.
  const bool is_led =
      known.peers.is_voter(known.self) ? !known.soft.leader.is_none() : known.hears_leader;
  // With a leader it catches up by itself.
  view.is_copy = core_->is_copy() && !is_led;
  if (!membership_.is_member() || !known.peers.contains(known.self) || has_no_data) {
    view.quorum = quorum_state::outside;
  } else if (raft::has_quorum_without(known.peers, missing_members(known.peers, view))) {
    view.quorum = quorum_state::present;
  } else {
    view.quorum = is_led ? quorum_state::fading : quorum_state::lost;
  }
  return view;
}

bool member::rescue(const rescue_request& r, clock::time_point now) {
  const auto& view = *r.view = what_is_left();
  if (r.plan.empty()) {
    r.done->answer(response{});
    return false;
  }
  if (view.quorum != quorum_state::lost || r.plan != view.plan) {
    r.done->fail(
        error_code::refused,
        "group '" + spec_.name +
            (view.quorum == quorum_state::lost
                 ? "': its log, or the set of lost nodes, has changed since this plan was made"
                 : "' has a quorum or a leader, or this node is not a member of it"));
    return false;
  }
  if (origin_ == raft::log_origin::put_back) {
    r.done->fail(error_code::refused,
                 "node " + to_string(view.self) + ": " + refusal_of_copy(origin_));
    return false;
  }
  const auto missing = missing_members(core_->peers(), view);
  auto peers = raft::survivors_of(core_->peers(), missing, view.self);
  std::erase_if(to_vote_, [&](raft::node_id id) { return !peers.is_learner(id); });
  auto context = context_of(node_.facts->nodes->book_of(peers.members()), to_vote_);
  actors::log_warning("group {}: rescued after entry {}; continuing without {}", spec_.name,
                      to_string(view.last_index), listed(missing));
  // The original of a copy may still run with the other nodes, so a rescue on it proves nothing.
  if (origin_ == raft::log_origin::own) node_.facts->nodes->give_up(view.lost, node_.facts->birth);
  write(raft::forced_configuration(core_->status().hard, view.last_index, std::move(peers),
                                   std::move(context)),
        now);
  r.done->answer(response{});
  return true;
}

}  // namespace troupe::groups
