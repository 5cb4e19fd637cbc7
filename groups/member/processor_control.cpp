#include "groups/member/processor_control.hpp"

#include <algorithm>
#include <utility>

#include "actors/logging.hpp"
#include "actors/recent_events.hpp"
#include "groups/replicas/control.hpp"
#include "groups/replicas/replica_watch.hpp"
#include "groups/replicas/set_aside.hpp"
#include "groups/replicas/watched_replica.hpp"
#include "groups/tables/neighbours.hpp"

namespace troupe::groups {

using codec::control_kind;
using codec::replica_state;

/// A faulty replica campaigns like any other, because it may be the only one whose log can win.
/// It then transfers leadership to a healthy replica, if there is one.
bool processor_control::lead(const actors::replica_facts& facts, bool is_faulty,
                             clock::time_point now) {
  activate_version(facts.advice.version_to_activate);
  const auto successor = facts.advice.successor;
  const bool hands_over = is_faulty && !successor.is_none() && now >= next_hand_over_ &&
                          of_.core.status().transferee.is_none() &&
                          of_.core.transfer_leadership(successor);
  if (!hands_over) return false;
  // The successor may be faulty too by now, and transfer back until its next report shows it.
  next_hand_over_ = now + watch_interval;
  actors::log_warning("group {}: this replica is faulty; transferring leadership to node {}",
                      of_.spec.name, to_string(successor));
  return true;
}

void processor_control::activate_version(std::uint32_t version) {
  const std::pair wanted{of_.core.soft().term, version};
  if (version == 0 || wanted == activating_) return;
  if (of_.level.level() < codec::group_level::level_2) return;
  const auto at = propose({control_kind::activate, version});
  if (!at) return;
  activating_ = wanted;
  actors::note_event(actors::event_kind::version, std::to_string(version), of_.spec.name);
  actors::log_info("group {}: all nodes support version {}; activating it at entry {}",
                   of_.spec.name, version, to_string(at->first));
}

raft::expected<raft::proposed, raft::refusal> processor_control::propose(const codec::control& c) {
  const std::vector<raft::bytes> entry{raft::bytes(codec::encode_control(c))};
  return of_.core.propose(entry, std::nullopt, raft::entry_type::control);
}

void processor_control::leave_spared_handler(const actors::replica_facts& facts) {
  if (!facts.stuck_handler || facts.stuck_handler->at.index.is_none()) return;
  const auto& [at, name] = *facts.stuck_handler;
  // A stuck replica reads only so far ahead, so the decision may be out of its reach.
  const bool is_known_to_peers =
      !facts.to_set_aside.contains(at) && facts.advice.skipped.contains(at.index);
  if (facts.spares(at, name) || is_known_to_peers || at.index <= facts.applied) {
    halt({control_kind::halt, at.index.value(), at.term});
  }
}

codec::halt_reply processor_control::halt(const codec::control& at) {
  const auto abandoned = of_.monitor.abandoned_calls();
  auto reply = halt_replica(of_.monitor, at);
  if (of_.monitor.abandoned_calls() != abandoned) actors::send(of_.fsm_caller, actors::flush{});
  return reply;
}

void processor_control::set_aside(control_request&& r) {
  const auto entry = of_.node.groups->find(of_.spec.id);
  // A shard that was stuck during an upgrade has not applied the new level.
  const auto level = std::max(of_.level.level(), of_.node.facts->nodes->agreed());
  if (!entry || !of_.spec.gate || of_.spec.gate->skipped_prefix().empty()) {
    return r.done->fail(error_code::refused, "group '" + of_.spec.name + "' has no actors");
  }
  if (level < codec::group_level::level_4) {
    return r.done->fail(error_code::refused,
                        "group '" + of_.spec.name +
                            "': this needs level 4. Upgrade every node, then run troupectl "
                            "finish-upgrade");
  }
  // A decision lets replicas continue, so the replies of an overlapping round would be outdated.
  if (!halt_round_.expired()) {
    return r.done->fail(error_code::overloaded,
                        "group '" + of_.spec.name + "': another set-aside is in progress");
  }
  auto term = std::make_shared<const raft::term>(of_.core.soft().term);
  halt_round_ = term;
  const actors::entry_id at{raft::log_index{r.wanted.number}, r.wanted.term};
  halt_round round{r.wanted, of_.node.facts->self, of_.core.soft().term,
                   of_.monitor.facts().to_set_aside.contains(at)};
  for (const auto node : of_.core.peers().members()) round.replies[node] = std::nullopt;
  round.replies[round.leader] = halt(r.wanted);
  run_set_aside(std::move(round), entry, of_.node.links,
                [done = std::move(r.done), term = std::move(term)](result outcome) mutable {
                  term.reset();
                  done->answer(std::move(outcome));
                });
}

bool processor_control::carry_out(control_request&& r) {
  if (r.wanted.kind == control_kind::halt) {
    r.done->answer(response{raft::bytes(codec::encode_halt_reply(halt(r.wanted))), {}, {}});
    return false;
  }
  const bool is_keep = r.wanted.kind == control_kind::keep;
  const auto target = is_keep ? raft::node_id{r.wanted.number} : of_.core.soft().leader;
  const auto& group = of_.spec.name;
  if (is_keep && !of_.core.peers().contains(target)) {
    r.done->fail(error_code::unknown_peer,
                 "node " + to_string(target) + " is not a member of group '" + group + "'");
  } else if (target == of_.node.facts->self) {
    if (is_keep) return keep_replica(*r.done);
    const bool is_undecided = r.wanted.kind == control_kind::set_aside && r.wanted.handlers.empty();
    is_undecided ? set_aside(std::move(r)) : commit(std::move(r));
  } else if (target.is_none() || !r.may_forward) {
    r.done->fail(error_code::no_leader, "group '" + group + "' has no leader");
  } else {
    ask_part(*of_.node.links, target, control_question,
             raft::bytes(codec::encode_group_control({of_.spec.id, r.wanted})),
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

void processor_control::commit(control_request&& r) {
  const auto& wanted = r.wanted;
  const auto reject = [&](const std::string& why) {
    r.done->fail(error_code::refused, "group '" + of_.spec.name + "': " + why);
  };
  const auto needed = wanted.kind == control_kind::compare ? codec::group_level::level_5
                                                           : codec::group_level::level_2;
  if (of_.level.level() < needed) {
    return reject("this needs level " + std::to_string(static_cast<std::uint32_t>(needed)) +
                  ". Upgrade every node, then run troupectl finish-upgrade");
  }
  if (wanted.kind == control_kind::activate) return reject("versions are activated automatically");
  const actors::entry_id entry{raft::log_index{wanted.number}, wanted.term};
  if (wanted.kind == control_kind::skip) {
    const auto facts = of_.monitor.facts();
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
  if (const auto asked_in = halt_round_.lock();
      wanted.kind == control_kind::set_aside && (!asked_in || *asked_in != of_.core.soft().term)) {
    // Another leader may have acknowledged writes since the replicas replied.
    return r.done->fail(error_code::no_leader, "group '" + of_.spec.name + "' had an election");
  }
  const auto at = propose(wanted);
  if (!at) return r.done->fail(error_code::no_leader, "group '" + of_.spec.name + "' is busy");
  activating_ = {};  // a pin may have kept the last activation from taking effect
  r.done->if_dropped(std::make_shared<const error>(
      error{error_code::outcome_unknown, "the member was restarted", {}}));
  actors::expect_applied expected{at->first, at->term, {}};
  expected.proposals.push_back({r.deadline, std::move(r.done)});
  actors::send(of_.fsm_caller, std::move(expected));
}

bool processor_control::keep_replica(actors::promise& done) {
  const auto facts = of_.monitor.facts();
  const auto state = facts.fault().state;
  const bool has_lost = state == replica_state::diverged || state == replica_state::applied_skipped;
  const auto who =
      "the replica of group '" + of_.spec.name + "' on node " + to_string(of_.node.facts->self);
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
                      of_.spec.name);
  if (of_.entry != nullptr) of_.entry->set_differs(std::nullopt);
  of_.monitor.update([](actors::replica_facts& f) { f.kept_at = f.applied; });
  of_.monitor.clear_difference();
  done.answer(response{});
  return has_lost;  // it has left entries unapplied
}

}  // namespace troupe::groups
