// The member's handling of its processor: it stays out of service while the processor has a fault,
// activates versions, and carries out an operator's decisions. docs/how-to/upgrade-a-processor.md.

#include <utility>

#include "actors/logging.hpp"
#include "groups/member/member.hpp"
#include "groups/replicas/control.hpp"
#include "groups/replicas/problems.hpp"
#include "groups/replicas/replica_watch.hpp"
#include "groups/replicas/watched_replica.hpp"

namespace troupe::groups {

using codec::control_kind;
using codec::replica_state;

/// A faulty replica campaigns like any other, because it may be the only one whose log can win.
/// It then transfers leadership to a healthy replica, if there is one.
void member::tend_processor(clock::time_point now) {
  const auto state = monitor_->state();
  const bool is_faulty = state != replica_state::healthy && state != replica_state::loading;
  if (!is_faulty && !monitor_->has_version_to_activate()) return;
  const auto facts = monitor_->facts();
  const auto successor = facts.advice.successor;
  if (core_->soft().role == raft::role::leader) {
    activate_version(facts.advice.version_to_activate);
    const bool hands_over = is_faulty && !successor.is_none() && now >= next_hand_over_ &&
                            core_->status().transferee.is_none() &&
                            core_->transfer_leadership(successor);
    if (hands_over) {
      // The successor may be faulty too by now, and transfer back until its next report shows it.
      next_hand_over_ = now + watch_interval;
      actors::log_warning("group {}: this replica is faulty; transferring leadership to node {}",
                          spec_.name, to_string(successor));
      story_->hands_over(true);
    }
  }
  if (!is_out_of_service(state)) return;

  // A group that has yet to reach its processor's lowest version does so within a moment.
  const bool awaits_version = state == replica_state::unsupported_version &&
                              facts.version.active < facts.supported.lowest &&
                              facts.halted.state == replica_state::healthy;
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
    if (is_led_in_vain && successor.is_none() && !awaits_version) {
      r.done->answer(raft::unexpected(error(why)));
    } else {
      decline(std::move(r), {.leader = leader == node_.facts->self ? raft::node_id{} : leader,
                             .term = {},
                             .why = {}});
    }
  }
}

void member::activate_version(std::uint32_t version) {
  const std::pair wanted{core_->soft().term, version};
  if (version == 0 || wanted == activating_ || level_.level() < codec::group_level::third) return;
  const auto at = propose_control({control_kind::activate, version});
  if (!at) return;
  activating_ = wanted;
  actors::log_info("group {}: all nodes support version {}; activating it at entry {}", spec_.name,
                   version, to_string(at->first));
}

raft::expected<raft::proposed, raft::refusal> member::propose_control(const codec::control& c) {
  const std::vector<raft::bytes> entry{raft::bytes(codec::encode_control(c))};
  return core_->propose(entry, std::nullopt, raft::entry_type::control);
}

bool member::control(control_request&& r) {
  const bool is_keep = r.wanted.kind == control_kind::keep;
  const auto target = is_keep ? raft::node_id{r.wanted.number} : core_->soft().leader;
  const auto& group = spec_.name;
  if (is_keep && !core_->peers().contains(target)) {
    r.done->fail(error_code::unknown_peer,
                 "node " + to_string(target) + " is not a member of group '" + group + "'");
  } else if (target == node_.facts->self) {
    if (is_keep) return keep_replica(*r.done);
    commit_control(std::move(r));
  } else if (target.is_none() || !r.may_forward) {
    r.done->fail(error_code::no_leader, "group '" + group + "' has no leader");
  } else {
    ask_part(*node_.links, target, control_question,
             raft::bytes(codec::encode_group_control({spec_.id, r.wanted})),
             r.deadline - control_timeout, control_timeout,
             [done = std::move(r.done), target](result answer) {
               if (answer || answer.error().code != error_code::unknown_group) {
                 return done->answer(std::move(answer));
               }
               done->fail(error_code::refused,
                          "node " + to_string(target) + " runs an older release; upgrade it first");
             });
  }
  return false;
}

void member::commit_control(control_request&& r) {
  const auto& wanted = r.wanted;
  const auto reject = [&](const std::string& why) {
    r.done->fail(error_code::refused, "group '" + spec_.name + "': " + why);
  };
  if (level_.level() < codec::group_level::third) {
    return reject("this needs level 2. Upgrade every node, and start it without --level-max");
  }
  if (wanted.kind == control_kind::activate) return reject("versions are activated automatically");
  const actors::entry_id entry{raft::log_index{wanted.number}, wanted.term};
  if (wanted.kind == control_kind::skip) {
    const auto facts = monitor_->facts();
    if (facts.to_skip.contains(entry)) return r.done->answer(response{});
    // The advice is up to two watch intervals old, but this replica's status is shown at once.
    const bool is_suspended_here =
        facts.fault() == actors::replica_fault{replica_state::suspended, entry};
    if (!is_suspended_here && !facts.advice.suspended.contains(entry)) {
      return reject("no replica has reported that it is suspended at entry " +
                    to_string(entry.index) + " of term " + to_string(entry.term) +
                    "; a report takes up to a second. See troupectl doctor");
    }
  }
  const auto at = propose_control(wanted);
  if (!at) return r.done->fail(error_code::no_leader, "group '" + spec_.name + "' is busy");
  activating_ = {};  // a pin may have kept the last activation from taking effect
  r.done->if_dropped(std::make_shared<const error>(
      error{error_code::outcome_unknown, "the member was restarted", {}}));
  actors::expect_applied expected{at->first, at->term, {}};
  expected.proposals.push_back({r.deadline, std::move(r.done)});
  actors::send(*fsm_caller_, std::move(expected));
}

bool member::keep_replica(actors::promise& done) {
  const auto facts = monitor_->facts();
  const auto state = facts.fault().state;
  const bool has_lost = state == replica_state::diverged || state == replica_state::applied_skipped;
  const auto who =
      "the replica of group '" + spec_.name + "' on node " + to_string(node_.facts->self);
  if (state == replica_state::healthy && !facts.kept_at.is_none()) {
    done.answer(response{});
    return false;
  }
  if (state != replica_state::no_majority && !has_lost) {
    done.fail(error_code::refused, who + " is not out of service because of diverged data");
    return false;
  }
  if (has_lost && !facts.advice.successor.is_none()) {
    done.fail(error_code::refused, who + " is about to be rebuilt: node " +
                                       to_string(facts.advice.successor) + " has a healthy one");
    return false;
  }
  actors::log_warning("group {}: an operator chose this replica; the others are rebuilt from it",
                      spec_.name);
  if (entry_) entry_->set_differs(std::nullopt);
  monitor_->update([](actors::replica_facts& f) { f.kept_at = f.applied; });
  monitor_->clear_difference();
  done.answer(response{});
  return has_lost;  // it has left entries unapplied
}

}  // namespace troupe::groups
