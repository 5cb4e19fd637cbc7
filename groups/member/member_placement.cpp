// A member's part in placement: as the leader it takes the group to the placement that the
// directory wants. See docs/internals/placement.md.

#include <algorithm>
#include <utility>

#include "actors/logging.hpp"
#include "codec/configuration_context.hpp"
#include "groups/directory/cluster_directory.hpp"
#include "groups/member/member.hpp"
#include "groups/replicas/problems.hpp"

namespace troupe::groups {
namespace {

/// Restore and rescue pause placement and then change configurations themselves. A pause lets only
/// the moves in progress finish.
bool is_reconciled(const placement::directory& state, const placement::group_record& group) {
  return state.mode == placement::placement_mode::running ||
         (state.mode == placement::placement_mode::paused && !group.is_converged);
}

std::string described(const raft::configuration_change& change) {
  std::string text;
  for (const auto& [kind, id] : change.changes) {
    if (kind == raft::change_kind::update) continue;
    text += (text.empty() ? "node " : ", node ") + to_string(id);
    if (kind == raft::change_kind::remove) {
      text += " leaves";
    } else {
      text += kind == raft::change_kind::add_voter ? " becomes a voter" : " becomes a learner";
    }
  }
  return text;
}

}  // namespace

/// None unless this group has to follow the directory.
std::optional<placement::group_record> member::desired_placement() const {
  std::optional<placement::group_record> found;
  if (!node_.cluster) return found;
  node_.cluster->read([&](const placement::directory& state) {
    const auto* group = placement::lookup(state.groups, spec_.id);
    if (group != nullptr && is_reconciled(state, *group)) found = *group;
  });
  return found;
}

void member::note_generations(const raft::entries& committed) {
  for (const auto& e : committed) {
    if (e->type == raft::entry_type::configuration) note_generation(e->data);
  }
}

void member::note_generation(const raft::bytes& context) {
  if (const auto carried = codec::decode_context(context.view())) {
    reconciler_.committed({carried->generation_term, carried->generation_index});
  }
}

void member::reconcile(clock::time_point now) {
  if (now < reconciler_.next_look()) return;
  // Older programs cannot read a generation. The group's level is being raised already.
  const bool may_act =
      core_->soft().role == raft::role::leader && level_.level() >= codec::group_level::third;
  const auto group = may_act ? desired_placement() : std::nullopt;
  if (!group) return reconciler_.rest();
  // The replicas that it would drop may be the only ones with a usable state.
  if (is_out_of_service(monitor_->state())) {
    return reconciler_.rest_until(now + node_.facts->election_timeout_ticks * node_.facts->tick);
  }

  auto action = reconciler_.decide(*core_, *group, *node_.facts, now);
  if (auto* change = std::get_if<raft::configuration_change>(&action)) {
    propose_step(std::move(*change), group->generation);
  } else if (const auto* leaving = std::get_if<reconciler::hand_over>(&action)) {
    actors::log_info("group {}: this node is to stop voting; transferring leadership to node {}",
                     spec_.name, to_string(leaving->to));
    if (core_->transfer_leadership(leaving->to)) story_->hands_over(true);
  } else if (const auto* report = std::get_if<placement::report_converged>(&action)) {
    report_converged(*report);
  }
}

/// The reconciler repeats a step that is rejected.
void member::propose_step(raft::configuration_change change, placement::generation generation) {
  const auto target = raft::next_configuration(core_->peers(), change);
  if (!target) return;
  change.context = context_of(node_.facts->nodes->book_of(target->members()), {}, generation);
  const auto at = core_->propose_configuration(change);
  if (const auto text = described(change); at && !text.empty()) {
    actors::log_info("group {}: {} at index {}", spec_.name, text, to_string(at->first));
  }
}

/// One report is in flight at a time. The reconciler repeats it until the directory has it.
void member::report_converged(const placement::report_converged& report) {
  if (reporting_.first == report.reached && !reporting_.second.expired()) return;
  auto in_flight = std::make_shared<bool>();
  reporting_ = {report.reached, in_flight};
  node_.cluster->propose(
      report, std::nullopt,
      [in_flight = std::move(in_flight)](const directory_result&) mutable { in_flight.reset(); });
}

/// Once placement is enabled, the next step of the reconciler would undo such a change.
error member::objection_of_placement(const codec::membership_request& wanted) const {
  if (!node_.cluster || node_.cluster->mode() == placement::placement_mode::disabled) return {};
  const bool is_left_alone = !desired_placement();
  const bool is_allowed = std::ranges::all_of(wanted.changes, [&](const codec::wanted_change& c) {
    const bool keeps_members = c.kind != raft::change_kind::remove && core_->peers().contains(c.id);
    // This brings a new node's address to the others.
    const bool adds_node = spec_.id == placement::directory_group &&
                           c.kind == raft::change_kind::add_learner && !c.address.empty();
    return c.kind == raft::change_kind::update || adds_node || (is_left_alone && keeps_members);
  });
  const bool leads = core_->soft().role == raft::role::leader;
  if (is_allowed && (!leads || core_->status().peers_applied)) return {};
  if (is_allowed) {
    // The entry must carry the newest generation, which is known only then.
    return {error_code::change_pending,
            "group '" + spec_.name + "': the last membership change is not applied yet",
            {}};
  }
  return {error_code::refused,
          "group '" + spec_.name + "': placement is enabled, so the directory decides its " +
              "members; use troupectl group move" +
              (spec_.is_shard() ? " or node drain" : ", member add or member remove"),
          {}};
}

}  // namespace troupe::groups
