#include "groups/member/replica_rescue.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "actors/logging.hpp"
#include "actors/system_clock.hpp"
#include "codec/feature.hpp"
#include "groups/index_margin.hpp"
#include "raft/rescue.hpp"
#include "raft/term_runs.hpp"

namespace troupe::groups {
namespace {

/// The members that are lost or have no replica.
std::vector<raft::node_id> missing_members(const raft::configuration& peers,
                                           const rescue_view& view) {
  auto missing = peers.members();
  std::erase_if(missing,
                [&](raft::node_id id) { return std::ranges::count(view.reached, id) > 0; });
  return missing;
}

}  // namespace

void replica_rescue::loaded(const raft::restored_state& state) {
  last_term_ = raft::term_runs(state).last_term();
}

/// Such a node may be running, but it has deleted its replica.
bool replica_rescue::has_moved_from(raft::node_id node) const {
  const auto& placement = replica_.node.placement;
  return placement && node != replica_.facts().self &&
         placement->has_moved_from(replica_.spec.id, changes_.generation(), node);
}

rescue_view replica_rescue::current_view() const {
  const auto& core = *replica_.core;
  const auto known = core.status();
  rescue_view view;
  view.self = known.self;
  view.last_index = known.last;
  view.last_term = last_term_;
  view.applied = known.applied;
  view.plan = to_string(known.self) + "-" + to_string(last_term_) + "-" + to_string(known.last);
  for (const auto id : known.peers.members()) {
    const bool is_reached = id == known.self || replica_.facts().nodes->is_connected(id);
    if (is_reached && !has_moved_from(id)) {
      view.reached.push_back(id);
      continue;
    }
    if (!is_reached) view.lost.push_back(id);
    view.plan += "-" + to_string(id);
  }
  // On an initial member an empty log is that of a group which has never had a leader.
  const bool has_no_data = known.last.is_none() && agreement_.start().may_have_lost_all;
  // A learner never forgets an unresponsive leader.
  const bool is_led =
      known.peers.is_voter(known.self) ? !known.soft.leader.is_none() : known.hears_leader;
  // With a leader it catches up by itself.
  view.is_copy = core.is_copy() && !is_led;
  if (!membership_.is_member() || !known.peers.contains(known.self) || has_no_data) {
    view.quorum = quorum_state::outside;
  } else if (raft::has_quorum_without(known.peers, missing_members(known.peers, view))) {
    view.quorum = quorum_state::present;
  } else {
    view.quorum = is_led ? quorum_state::fading : quorum_state::lost;
  }
  return view;
}

std::optional<raft::write> replica_rescue::decide(const rescue_request& r) {
  const auto& core = *replica_.core;
  const auto& facts = replica_.facts();
  const auto& group = replica_.spec.name;
  const auto& view = *r.view = current_view();
  if (r.plan.empty()) {
    r.done->answer(response{});
    return std::nullopt;
  }
  if (view.quorum != quorum_state::lost || r.plan != view.plan) {
    r.done->fail(
        error_code::refused,
        "group '" + group +
            (view.quorum == quorum_state::lost
                 ? "': its log, or the set of lost nodes, has changed since this plan was made"
                 : "' has a quorum or a leader, or this node is not a member of it"));
    return std::nullopt;
  }
  const auto origin = agreement_.origin();
  if (origin == raft::log_origin::put_back) {
    r.done->fail(error_code::refused,
                 "node " + to_string(view.self) + ": " + refusal_of_copy(origin));
    return std::nullopt;
  }
  const auto missing = missing_members(core.peers(), view);
  auto peers =
      replica_.closure.reopened(core.peers(), raft::survivors_of(core.peers(), missing, view.self));
  auto context = changes_.context_of_survivors(peers);
  actors::log_warning("group {}: rescued after entry {}; continuing without {}", group,
                      to_string(view.last_index), listed(missing));
  // The original of a copy may still run with the other nodes, so a rescue on it proves nothing.
  if (origin == raft::log_origin::own) facts.nodes->give_up(view.lost, facts.birth);
  // The lost nodes may have kept the cluster at a lower level, which no longer matters.
  const auto level = std::max(facts.nodes->agreed(), facts.nodes->connected_level(facts.level_max));
  const auto unused_after = codec::supports(level, codec::feature::rescue_leaps)
                                ? index_beyond(view.last_index, system_now_ms())
                                : view.last_index;
  return raft::forced_configuration(core.status().hard, view.last_index, unused_after,
                                    std::move(peers), std::move(context));
}

}  // namespace troupe::groups
