#include "cluster/directory/reconciler.hpp"

#include <algorithm>
#include <utility>

#include "cluster/directory/level_check.hpp"

namespace troupe::groups {
namespace {

/// Restore and rescue hold groups or pause placement, and then change configurations themselves.
/// Either lets only the moves in progress finish, as is the rule where every node holds the group.
bool is_reconciled(const placement::directory& state, const placement::group_record& group) {
  if (!state.decides_members()) return state.is_following(group);
  return !group.is_converged ||
         (state.mode == placement::placement_mode::running && !state.is_held(group.id));
}

/// Whether a rescue on this node has given that node up, and it is not back. A rescue changes one
/// group at a time, so the records may still list such a node. No group may add it again for that.
bool is_away_since_rescue(const peer_table& nodes, raft::node_id id) {
  const auto rescued = nodes.rescues().made;
  if (rescued.given_up.empty() || nodes.is_connected(id)) return false;
  const auto known = nodes.remembered();
  const auto node = known.find(id);
  return node != known.end() && rescued.names({id, node->second.birth});
}

}  // namespace

reconciler::reconciler(std::shared_ptr<const node_facts> facts,
                       std::shared_ptr<const local_groups> groups,
                       std::shared_ptr<cluster_directory> cluster, const group_spec& spec)
    : facts_(std::move(facts)),
      groups_(std::move(groups)),
      cluster_(std::move(cluster)),
      spec_(spec),
      pauses_({facts_->tick, facts_->heartbeat()}) {}

std::optional<placement::group_record> reconciler::desired() const {
  std::optional<placement::group_record> found;
  cluster_->read([&](const placement::directory& state) {
    const auto* group = placement::lookup(state.groups, spec_.id);
    if (group != nullptr && is_reconciled(state, *group)) found = *group;
    if (!found || !state.roles || spec_.id != placement::directory_group) return;
    // An addition that ended before the node's address was known must not hold up other changes.
    std::erase_if(found->desired.learners, [&](raft::node_id id) {
      return !state.nodes.at(id).has_registered() && !facts_->nodes->contains(id);
    });
  });
  return found;
}

bool reconciler::is_on_every_node() const {
  bool has_members = false;
  cluster_->read([&](const placement::directory& state) { has_members = state.has_members(); });
  return has_members;
}

bool reconciler::awaits_start() const {
  if (!spec_.is_shard()) return false;
  bool awaits = false;
  cluster_->read([&](const placement::directory& state) {
    const auto* group = placement::lookup(state.groups, spec_.id);
    awaits = group != nullptr && !group->has_started();
  });
  return awaits;
}

bool reconciler::follows_rescue() const {
  bool follows = false;
  cluster_->read([&](const placement::directory& state) {
    const auto* group = placement::lookup(state.groups, spec_.id);
    // A rescued directory may not even know that a group of this name was lost.
    follows =
        group != nullptr && (group->replaces_lost || placement::era_of(group->generation.term) > 0);
  });
  return follows && directory_supports(*groups_, codec::feature::rescue_leaps);
}

bool reconciler::report_start(raft::log_position entry) {
  cluster_->propose(placement::report_started{spec_.id, entry}, std::nullopt,
                    [is_recorded = is_start_recorded_](const directory_result& r) {
                      if (r.why.code == error_code::ok) *is_recorded = true;
                    });
  return *is_start_recorded_;
}

/// One report is in flight at a time. next_step() repeats it until the directory has it.
void reconciler::report_converged(const placement::report_converged& report) {
  if (reporting_.first == report.reached && !reporting_.second.expired()) return;
  auto in_flight = std::make_shared<bool>();
  reporting_ = {report.reached, in_flight};
  cluster_->propose(
      report, std::nullopt,
      [in_flight = std::move(in_flight)](const directory_result&) mutable { in_flight.reset(); });
}

/// The directory would not know of such a change, and the reconciler would undo it.
error reconciler::objection_to(const codec::membership_request& wanted,
                               const raft::core& core) const {
  bool decides = false;
  cluster_->read([&](const placement::directory& state) { decides = state.decides_members(); });
  const bool is_left_alone = !desired();
  const bool is_allowed = std::ranges::all_of(wanted.changes, [&](const codec::wanted_change& c) {
    const bool keeps_members = c.kind != raft::change_kind::remove && core.peers().contains(c.id);
    // This brings a new node's address to the others.
    const bool adds_node = spec_.id == placement::directory_group &&
                           c.kind == raft::change_kind::add_learner && !c.address.empty();
    // A node that is lost during an upgrade keeps the directory from taking over.
    const bool drops_lost = !decides && c.kind == raft::change_kind::remove &&
                            c.id != facts_->self && !facts_->nodes->is_connected(c.id);
    return c.kind == raft::change_kind::update || adds_node || drops_lost ||
           (is_left_alone && keeps_members);
  });
  const bool leads = core.soft().role == raft::role::leader;
  if (is_allowed && (!leads || core.status().peers_applied)) return {};
  if (is_allowed) {
    // The entry must carry the newest generation, which is known only then.
    return {error_code::change_pending,
            "group '" + spec_.name + "': the last membership change is not applied yet",
            {}};
  }
  if (cluster_->mode() == placement::placement_mode::every_node) {
    return {error_code::refused,
            "group '" + spec_.name + "': the directory decides its members; " +
                (decides ? "use troupectl member" : "finish the upgrade to change them"),
            {}};
  }
  return {error_code::refused,
          "group '" + spec_.name + "': placement is enabled, so the directory decides its " +
              "members; use troupectl group move" +
              (spec_.is_shard() ? " or node drain" : ", member add or member remove"),
          {}};
}

placement::leader_view reconciler::view_of(const raft::core& core,
                                           codec::generation recorded) const {
  const auto status = core.status();
  placement::leader_view view;
  view.peers = status.peers;
  // Once the entry is applied, `recorded` includes it.
  view.is_committed = status.peers_applied && !core.refuse_change({});
  view.recorded = recorded;
  view.configured = {.term = status.soft.term, .index = status.commit};
  if (!round_) return view;
  for (const auto& p : status.progress) {
    const auto alone = raft::make_configuration({p.id});
    if (core.check_poll(round_->poll, alone).result != raft::vote_result::won) continue;
    view.responding.push_back(p.id);
    if (p.match >= round_->commit) view.caught_up.push_back(p.id);
  }
  return view;
}

reconciler::step reconciler::next_step(raft::core& core, codec::generation recorded,
                                       clock::time_point now) {
  using placement::step_kind;
  const auto group = desired();
  if (!group || (round_ && now >= round_->ends)) round_.reset();
  if (!group) return {};
  const auto view = view_of(core, recorded);
  auto wanted = placement::reconcile(*group, view);
  const auto look_again = [&](bool has_acted) {
    if (has_acted) pauses_.reset();
    return now + pauses_.next();
  };

  switch (wanted.kind) {
    case step_kind::done:
    case step_kind::wait_for_directory:
      round_.reset();
      return {};
    case step_kind::wait_for_commit:
      return {.next_at = look_again(false)};
    case step_kind::add_learner: {
      const auto id = wanted.change.changes.front().id;
      const bool has_address = facts_->nodes->contains(id);
      if (has_address && !is_away_since_rescue(*facts_->nodes, id)) break;
      return {.next_at = look_again(false)};
    }
    case step_kind::wait_for_catch_up:
    case step_kind::wait_for_majority: {
      const bool is_new = !round_;
      if (is_new) round_ = {core.poll_members(), core.commit(), now + facts_->election_timeout()};
      return {.next_at = look_again(is_new)};
    }
    case step_kind::report_converged:
      report_converged({group->id, group->generation, view.configured});
      return {.next_at = now + facts_->election_timeout()};
    case step_kind::change_voters:
      cluster_->read([&](const placement::directory& state) {
        if (!state.stays_joint(*group)) return;
        wanted.change.transition = raft::joint_transition::explicit_leave;
      });
      break;
    default:
      break;
  }
  const bool leaves =
      wanted.kind == step_kind::change_voters && !group->desired.is_voter(facts_->self);
  auto next = leaves ? prepare_leaving(*group, view, std::move(wanted.change), now)
                     : step{.change = std::move(wanted.change)};
  const bool acts = next.change || !next.transfer_to.is_none();
  next.generation = group->generation;
  next.next_at = look_again(acts);
  if (acts) round_.reset();
  return next;
}

/// A leader never removes itself. So it learns the outcome of every write that it accepted, and a
/// replica that could apply the whole log remains after each change.
reconciler::step reconciler::prepare_leaving(const placement::group_record& group,
                                             const placement::leader_view& view,
                                             raft::configuration_change change,
                                             clock::time_point now) {
  auto successors = view.caught_up;
  std::erase_if(successors, [&](raft::node_id id) {
    return !view.peers.is_voter(id) || !group.desired.is_voter(id);
  });
  if (successors.empty()) {
    std::erase_if(change.changes, [&](const auto& c) { return c.id == facts_->self; });
    return change.changes.empty() ? step{} : step{.change = std::move(change)};
  }
  if (now < next_hand_over_) return {};
  // A successor with a full disk or a faulty processor hands the leadership back.
  next_hand_over_ = now + 2 * facts_->election_timeout();
  // The groups of a draining node do not all go to the same successor.
  return {.transfer_to = successors[(group.id.value() + hand_overs_++) % successors.size()]};
}

}  // namespace troupe::groups
