#include "groups/member/processor_control.hpp"

#include <algorithm>
#include <utility>

#include "actors/logging.hpp"
#include "actors/recent_events.hpp"
#include "groups/replicas/control.hpp"
#include "groups/replicas/problems.hpp"
#include "groups/replicas/replica_watch.hpp"
#include "groups/replicas/set_aside.hpp"
#include "groups/replicas/watched_replica.hpp"
#include "groups/tables/neighbours.hpp"

namespace troupe::groups {

using codec::control_kind;
using codec::replica_state;

std::optional<processor_outage> processor_control::update(clock::time_point now) {
  const auto state = replica_.monitor->state();
  const bool is_faulty = state != replica_state::healthy && state != replica_state::loading;
  if (!is_faulty && !replica_.monitor->has_version_to_activate()) return std::nullopt;
  const auto facts = replica_.monitor->facts();
  leave_spared_handler(facts);
  if (replica_.leads()) {
    activate_version(facts.advice.version_to_activate);
    if (is_faulty) transfer_to_healthy(facts.advice.successor, now);
  }
  if (!is_out_of_service(state)) return std::nullopt;

  // A group that has yet to reach its processor's lowest version does so within a moment.
  const bool awaits_version = state == replica_state::unsupported_version &&
                              facts.version.active < facts.supported.lowest &&
                              facts.halted.state == replica_state::healthy;
  const auto leader = replica_.core->soft().leader;
  const bool is_self = leader == replica_.facts().self;
  const bool is_leader_faulty = is_self || facts.advice.out_of_service.contains(leader);
  return processor_outage{
      .why = out_of_service(replica_.spec.name, state),
      .is_brief = awaits_version,
      .stops_group = is_leader_faulty && facts.advice.successor.is_none() && !awaits_version,
      .other_leader = is_self ? raft::node_id{} : leader};
}

/// A faulty replica campaigns like any other, because it may be the only one whose log can win.
/// It then transfers leadership to a healthy replica, if there is one.
void processor_control::transfer_to_healthy(raft::node_id successor, clock::time_point now) {
  if (successor.is_none() || now < next_transfer_) return;
  auto& core = *replica_.core;
  if (!core.status().transferee.is_none() || !core.transfer_leadership(successor)) return;
  // The successor may be faulty too by now, and transfer back until its next report shows it.
  next_transfer_ = now + watch_interval;
  actors::log_warning("group {}: this replica is faulty; transferring leadership to node {}",
                      replica_.spec.name, to_string(successor));
  status_.transfer_started();
}

void processor_control::activate_version(std::uint32_t version) {
  const std::pair wanted{replica_.core->soft().term, version};
  if (version == 0 || wanted == activating_) return;
  const auto at = propose({control_kind::activate, version});
  if (!at) return;
  activating_ = wanted;
  actors::note_event(actors::event_kind::version, std::to_string(version), replica_.spec.name);
  actors::log_as(replica_.spec.routine(),
                 "group {}: all nodes support version {}; activating it at entry {}",
                 replica_.spec.name, version, to_string(at->first));
}

void processor_control::follow_kind() {
  if (!replica_.spec.is_of_kind || !replica_.leads()) return;
  const auto& core = *replica_.core;
  if (std::exchange(followed_kind_in_, core.soft().term) == core.soft().term) return;
  const auto version = replica_.node.placement->version_for(replica_.spec.id, core.peers());
  const auto known = replica_.monitor->facts().version;
  if (version > known.active && known.pinned == 0) activate_version(version);
}

raft::expected<raft::proposed, raft::refusal> processor_control::propose(const codec::control& c) {
  if (!agreement_.ensure_floor()) return raft::unexpected(raft::refusal{});
  const std::vector<raft::bytes> entry{raft::bytes(codec::encode_control(c))};
  return replica_.core->propose(entry, std::nullopt, raft::entry_type::control);
}

/// For a replica that is stuck: abandons a handler that an operator has already set aside, as
/// happens if the replica reaches the entry before it reads the decision.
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
  const auto abandoned = replica_.monitor->abandoned_calls();
  auto reply = halt_replica(*replica_.monitor, at);
  if (reply.outcome == codec::halt_outcome::halted ||
      replica_.monitor->abandoned_calls() != abandoned) {
    actors::send(replica_.fsm_caller, actors::resume{});
  }
  return reply;
}

void processor_control::set_aside(control_request&& r) {
  const auto entry = replica_.node.groups->find(replica_.spec.id);
  const bool has_actors = replica_.spec.gate && replica_.spec.gate->sees_skipped_commands();
  if (r.wanted.kind == control_kind::skip) {
    const actors::entry_id skipped{raft::log_index{r.wanted.number}, r.wanted.term};
    if (!entry || replica_.monitor->facts().to_skip.contains(skipped)) return commit(std::move(r));
  } else if (!entry || !has_actors) {
    return r.done->fail(error_code::refused, "group '" + replica_.spec.name + "' has no actors");
  }
  // A decision lets replicas continue, so the replies of an overlapping round would be outdated.
  if (!halt_round_.expired()) {
    return r.done->fail(error_code::overloaded, "group '" + replica_.spec.name +
                                                    "': another skip or set-aside is in progress");
  }
  auto term = std::make_shared<const raft::term>(replica_.core->soft().term);
  halt_round_ = term;
  const actors::entry_id at{raft::log_index{r.wanted.number}, r.wanted.term};
  const bool is_repeated = r.wanted.kind == control_kind::set_aside &&
                           replica_.monitor->facts().to_set_aside.contains(at);
  halt_round round{r.wanted, replica_.facts().self, replica_.core->soft().term, is_repeated};
  for (const auto node : replica_.core->peers().members()) round.replies[node] = std::nullopt;
  round.replies[round.leader] = halt(r.wanted);
  const auto held = replica_.monitor->held();
  round.is_held = held && held->at == at;
  r.done->if_dropped(entry->not_taken());  // the round has begun, so it is not started again
  run_set_aside(std::move(round), entry, replica_.node.links,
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
  const auto target = is_keep ? raft::node_id{r.wanted.number} : replica_.core->soft().leader;
  const auto& group = replica_.spec.name;
  if (is_keep && !replica_.core->peers().contains(target)) {
    r.done->fail(error_code::unknown_peer,
                 "node " + to_string(target) + " is not a member of group '" + group + "'");
  } else if (target == replica_.facts().self) {
    if (is_keep) return keep_replica(*r.done);
    const bool passes_entry =
        r.wanted.kind == control_kind::set_aside || r.wanted.kind == control_kind::skip;
    const bool is_undecided = passes_entry && r.wanted.handlers.empty();
    is_undecided ? set_aside(std::move(r)) : commit(std::move(r));
  } else if (is_keep) {
    ask_control(*replica_.node.links, target, {replica_.spec.id, r.wanted},
                r.deadline - control_timeout, control_timeout,
                [done = std::move(r.done)](result reply) { done->answer(std::move(reply)); });
  } else {
    r.done->decline(target);
  }
  return false;
}

void processor_control::commit(control_request&& r) {
  const auto& wanted = r.wanted;
  const auto reject = [&](const std::string& why) {
    r.done->fail(error_code::refused, "group '" + replica_.spec.name + "': " + why);
  };
  if (wanted.kind == control_kind::activate) return reject("versions are activated automatically");
  if (wanted.kind == control_kind::reset_time &&
      replica_.data->time_use() != actors::monitored_state::timing::timed) {
    return reject("its processor is not troupe::timed. For an app, use troupectl app reset-time");
  }
  const actors::entry_id entry{raft::log_index{wanted.number}, wanted.term};
  const bool follows_halt = !wanted.handlers.empty();
  if (wanted.kind == control_kind::skip && !follows_halt) {
    const auto facts = replica_.monitor->facts();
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
      follows_halt && (!asked_in || *asked_in != replica_.core->soft().term)) {
    // Another leader may have acknowledged writes since the replicas replied.
    return r.done->fail(error_code::no_leader,
                        "group '" + replica_.spec.name + "' had an election");
  }
  const auto at = propose(wanted);
  if (!at) return r.done->fail(error_code::no_leader, "group '" + replica_.spec.name + "' is busy");
  activating_ = {};  // a pin may have kept the last activation from taking effect
  replica_.complete_when_applied(*at, r.deadline, std::move(r.done));
}

bool processor_control::keep_replica(actors::promise& done) {
  const auto facts = replica_.monitor->facts();
  const auto state = facts.fault().state;
  const bool has_lost = state == replica_state::diverged || state == replica_state::applied_skipped;
  const auto who = "the replica of group '" + replica_.spec.name + "' on node " +
                   to_string(replica_.facts().self);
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
                      replica_.spec.name);
  if (replica_.entry) replica_.entry->set_differs(std::nullopt);
  replica_.monitor->update([](actors::replica_facts& f) { f.kept_at = f.applied; });
  replica_.monitor->clear_difference();
  done.answer(response{});
  return has_lost;  // it has left entries unapplied
}

}  // namespace troupe::groups
