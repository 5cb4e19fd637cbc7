#include "groups/member/group_actor.hpp"

#include <exception>
#include <optional>
#include <string>
#include <utility>

#include "actors/direct.hpp"
#include "actors/logging.hpp"
#include "groups/member/member.hpp"
#include "persistence/remedy.hpp"
#include "persistence/shortage.hpp"

namespace troupe::groups {
namespace {

struct group_state {
  static inline const char* name = "group";
  group_state() = default;
  std::optional<groups::member> member;  ///< optional only because CAF default-constructs a state
  bool has_begun_loading = false;
  bool needs_snapshot = false;  ///< the stored state is unusable; see await_snapshot()
  bool is_flush_pending = false;
};

using self_pointer = group_actor::stateful_pointer<group_state>;

/// The registry starts a replica that exits for this reason again at once, and logs no failure.
void restart(self_pointer self) {
  self->quit(caf::exit_reason::user_shutdown);
}

void load(self_pointer self);

/// A replica that is needed does not wait for its turn to load.
bool serves_or_loads(self_pointer self) {
  if (!self->state.has_begun_loading) load(self);
  return self->state.member->serving();
}

// ---- batching ----------------------------------------------------------------------------------

void flush_now(self_pointer self) {
  auto& member = *self->state.member;
  self->state.is_flush_pending = false;
  if (!member.serving()) return;
  const auto now = self->clock().now();
  member.advance(now);
  member.flush(now);
  if (member.serving() && member.agreement().is_outdated()) restart(self);
}

/// The flush comes behind every message that is in the mailbox now, so one covers them all. An idle
/// group flushes after each message, and a busy one forms large batches without any timer. Call it
/// last in a handler.
void flush_later(self_pointer self) {
  auto& state = self->state;
  const bool is_exiting = self->getf(caf::abstract_actor::is_shutting_down_flag);
  if (state.is_flush_pending || !state.member->serving() || is_exiting) return;
  if (self->mailbox().empty()) return flush_now(self);
  state.is_flush_pending = true;
  actors::send(group_actor(self), actors::flush{});
}

/// Gives the replica an input. One that is not serving drops it, which Raft treats as a lost
/// message.
template <class Input>
void step(self_pointer self, const Input& input) {
  if (!serves_or_loads(self)) return;
  input(*self->state.member);
  flush_later(self);
}

/// For an input that may wake a quiesced group, whose timers have been stopped. The core must count
/// the time that has passed before the input. Afterwards it would look like a silent leader.
template <class Input>
void advance_and_step(self_pointer self, const Input& input) {
  step(self, [&](member& m) {
    const auto now = self->clock().now();
    m.advance(now);
    input(m, now);
  });
}

void take_requests(self_pointer self, request_batch& batch) {
  auto& member = *self->state.member;
  if (!serves_or_loads(self)) {
    if (batch.proposals) {
      for (auto& r : batch.proposals->take()) member.postpone(std::move(r));
    }
    for (const auto& r : batch.queries) r.done->decline({});
    return;
  }
  if (batch.proposals) member.propose(std::move(batch.proposals));
  for (auto& r : batch.queries) member.query(std::move(r));
  flush_later(self);
}

// ---- loading -----------------------------------------------------------------------------------

/// The state was lost or corrupt, and the log no longer has the entries to rebuild it. The log is
/// intact, so the replica has forgotten no vote or acknowledgement. It stays out of Raft until the
/// replica watch has made another node send a snapshot.
void await_snapshot(self_pointer self, const services& node, const group_spec& spec,
                    const persistence::status& why) {
  const auto entry = node.groups->find(spec.id);
  if (!entry || node.facts->nodes->addresses().size() < 2) {
    return node.fatal("a group cannot be loaded: " +
                      persistence::with_remedy({persistence::status_code::corrupt, why.message()}));
  }
  actors::log_warning("{}; waiting for a snapshot from another node", why.message());
  entry->set_lacks_data(true);
  entry->set_takes_part(false);
  node.monitors->add_changed(spec.id);
  self->state.needs_snapshot = true;
}

void install_awaited(self_pointer self, const actors::peer_messages& arrived) {
  const auto& node = self->state.member->node();
  const auto& spec = self->state.member->spec();
  for (const auto& m : arrived.messages) {
    const auto* snapshot = std::get_if<raft::install_snapshot>(&m.body);
    if (snapshot == nullptr) continue;
    if (const auto entry = node.groups->find(spec.id)) entry->copied(snapshot->point.index);
    self->state.needs_snapshot = false;
    return actors::send(node.snapshotter, actors::install_job{spec.id, snapshot->point,
                                                              snapshot->source, group_actor(self)});
  }
}

void finish_loading(self_pointer self, actors::loaded_member& loaded) {
  const auto& node = self->state.member->node();
  if (loaded.status.code() == persistence::status_code::absent) {
    return await_snapshot(self, node, self->state.member->spec(), loaded.status);
  }
  // Memory or file descriptors may come back, so the registry tries again.
  if (persistence::is_shortage(loaded.status.code())) {
    return self->quit(caf::make_error(caf::sec::runtime_error, loaded.status.message()));
  }
  if (!loaded.status.ok()) {
    return node.fatal("a group cannot be loaded: " + persistence::with_remedy(loaded.status));
  }
  self->state.member->begin(std::move(loaded), self->clock().now());
  flush_later(self);
}

/// The log writer does the loading, because it takes its jobs in order. So the replica reads every
/// write that its predecessor had sent before it exited.
void load(self_pointer self) {
  auto& member = *self->state.member;
  const auto& node = member.node();
  const auto& spec = member.spec();
  auto initial = member.agreement().initial_members();
  if (const auto entry = node.groups->find(spec.id)) entry->set_dormant(!initial);
  if (!initial) return;
  self->state.has_begun_loading = true;
  self->request(node.log_writer, caf::infinite, actors::load_job{spec.id, *std::move(initial)})
      .then([=](actors::loaded_member& loaded) { finish_loading(self, loaded); },
            [=](const caf::error& why) { self->quit(why); });
}

// ---- messages ----------------------------------------------------------------------------------

void take_rescue(self_pointer self, const rescue_request& r) {
  auto& member = *self->state.member;
  // So that the log writer has every entry that the core has.
  if (serves_or_loads(self)) flush_now(self);
  if (!self->state.has_begun_loading) {
    r.view->self = member.node().facts->self;
    r.view->quorum = quorum_state::outside;
    if (r.plan.empty()) return r.done->answer(response{});
  }
  if (!member.serving()) return r.done->fail(error_code::no_leader, member.not_ready());
  if (member.rescue(r, self->clock().now())) restart(self);
}

/// The registry logs it. CAF's own handler prints the message to standard output instead.
caf::error exit_reason_of(caf::scheduled_actor* /*self*/, std::exception_ptr& thrown) {
  try {
    std::rethrow_exception(thrown);
  } catch (const std::exception& e) {
    return caf::make_error(caf::sec::runtime_error, std::string(e.what()));
  } catch (...) {
    return caf::sec::runtime_error;
  }
}

group_actor::behavior_type make_group(self_pointer self, const services& node,
                                      const group_spec& spec) {
  actors::allow_direct_turns(*self);
  self->set_exception_handler(exit_reason_of);
  auto* const replica = &self->state.member.emplace(
      node, spec,
      role_host{&self->system(), group_actor(self),
                [self](const caf::actor& child) { self->link_to(child); },
                [self](const caf::actor& child) { self->unlink_from(child); }});
  // CAF tries the handlers in order, so those of a write come first.
  return {
      [=](request_batch& batch) { take_requests(self, batch); },
      [=](actors::flush) { flush_now(self); },
      [=](actors::peer_messages& arrived) {
        if (self->state.needs_snapshot) return install_awaited(self, arrived);
        advance_and_step(self, [&](member& m, auto now) { m.receive(arrived, now); });
      },
      [=](const actors::log_stable& s) { step(self, [&](member& m) { m.stable(s.sequence); }); },
      [=](const actors::applied& batch) {
        if (!replica->serving()) return;
        replica->applied(batch, self->clock().now());
        if (replica->has_output()) flush_later(self);
      },

      [=](query_request& r) {
        if (!serves_or_loads(self)) return r.done->decline({});
        step(self, [&](member& m) { m.query(std::move(r)); });
      },

      // Time and failures.
      [=](actors::due) {
        if (replica->membership().is_outdated()) return restart(self);
        step(self, [](member& m) { m.woken(); });
      },
      [=](const actors::peer_lost& p) {
        advance_and_step(self, [&](member& m, auto now) { m.peer_lost(p.peer, now); });
      },

      // Old entries and snapshots.
      [=](actors::fetched& f) { step(self, [&](member& m) { m.fetched(f); }); },
      [=](const actors::exported& e) { step(self, [&](member& m) { m.snapshots().exported(e); }); },
      [=](const actors::snapshot_sent& s) {
        step(self, [&](member& m) { m.snapshots().sent(s); });
      },
      [=](const actors::installed& i) {
        replica->snapshots().installed(i.status);
        restart(self);  // on the new state, or after a failure on the old one
      },
      [=](const actors::log_compacted& c) { step(self, [&](member& m) { m.compacted(c); }); },
      [=](const snapshot_request& r) {
        if (!serves_or_loads(self)) {
          return (*r.done)({error_code::no_leader, "the group is being loaded", {}});
        }
        step(self, [&](member& m) { m.snapshots().compact(r); });
      },

      // Administration. No write depends on these.
      [=](const status_request& r) {
        auto not_ready = replica->not_ready();
        (*r.done)(replica->status(self->clock().now()), std::move(not_ready));
      },
      [=](actors::apply_now) {
        if (replica->serving()) replica->apply_now();
      },
      [=](transfer_request& r) {
        if (!serves_or_loads(self)) return r.done->decline({});
        advance_and_step(self, [&](member& m, auto) { m.changes().transfer(std::move(r)); });
      },
      [=](change_request& r) {
        if (!serves_or_loads(self)) return r.done->decline({});
        advance_and_step(self, [&](member& m, auto) { m.changes().change(std::move(r)); });
      },
      [=](const actors::reconfigured& entry) {
        step(self, [&](member& m) { m.changes().applied(entry); });
      },
      [=](control_request& r) {
        if (!serves_or_loads(self)) return r.done->decline({});
        advance_and_step(self, [&](member& m, auto) {
          if (m.control().carry_out(std::move(r))) restart(self);
        });
      },
      [=](const rescue_request& r) { take_rescue(self, r); },
      [=](const actors::level_agreed& a) { step(self, [&](member& m) { m.agreed(a.on); }); },
      [=](const found_groups& g) { step(self, [&](member& m) { m.agreement().propose(g); }); },
  };
}

}  // namespace

group_actor spawn_group(caf::actor_system& system, services node, group_spec spec) {
  return system.spawn(make_group, std::move(node), std::move(spec));
}

void apply_collected(const group_entry& entry) {
  if (const auto replica = entry.actor()) actors::send(*replica, actors::apply_now{});
}

}  // namespace troupe::groups
