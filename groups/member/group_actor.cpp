#include "groups/member/group_actor.hpp"

#include "actors/logging.hpp"
#include "groups/member/member.hpp"
#include "persistence/remedy.hpp"
#include "persistence/shortage.hpp"

namespace troupe::groups {
namespace {

// The state wraps member so that CAF can default-construct it and name the actor.
struct group_state {
  static inline const char* name = "group";
  group_state() = default;
  std::optional<groups::member> member;
  bool is_loading = false;  ///< false until the founding says how the replica starts
  bool flush_sent = false;
  bool waits_for_data = false;  ///< until another node has sent its own
};

using self_pointer = group_actor::stateful_pointer<group_state>;

/// Acts behind everything that the mailbox holds now, so that one output covers it all.
void flush_later(self_pointer self) {
  if (self->state.flush_sent || !self->state.member->serving()) return;
  self->state.flush_sent = true;
  actors::send(group_actor(self), actors::flush{});
}

void flush_now(self_pointer self) {
  auto& state = self->state;
  state.flush_sent = false;
  if (!state.member->serving()) return;
  const auto now = self->clock().now();
  state.member->advance(now);
  state.member->flush(now);
  if (!state.member->serving()) return;  // it has begun to install a snapshot, and has no core
  if (state.member->is_outdated_by_founding()) self->quit(caf::exit_reason::user_shutdown);
}

role_host host_of(self_pointer self) {
  return {&self->system(), group_actor(self),
          [self](const caf::actor& role) { self->link_to(role); },
          [self](const caf::actor& role) { self->unlink_from(role); }};
}

/// Its log is whole, so nothing that it promised is forgotten. But it begins behind what the state
/// holds. Until another node's state is here it neither votes nor takes entries: the replica watch
/// asks for one.
void wait_for_data(self_pointer self, const services& node, const group_spec& spec,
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
  self->state.waits_for_data = true;
}

void take_data(self_pointer self, const services& node, const group_spec& spec,
               const actors::peer_messages& arrived) {
  for (const auto& m : arrived.messages) {
    const auto* snapshot = std::get_if<raft::install_snapshot>(&m.body);
    if (snapshot == nullptr) continue;
    if (const auto entry = node.groups->find(spec.id)) entry->copied(snapshot->point.index);
    // The member starts again when it is installed.
    self->state.waits_for_data = false;
    return actors::send(node.snapshotter, actors::install_job{spec.id, snapshot->point,
                                                              snapshot->source, group_actor(self)});
  }
}

void begin(self_pointer self, actors::loaded_member& loaded, const services& node,
           const group_spec& spec, const replica_start& start) {
  if (loaded.status.code() == persistence::status_code::absent) {
    return wait_for_data(self, node, spec, loaded.status);
  }
  // The registry lets some time pass before the next attempt.
  if (persistence::is_shortage(loaded.status.code())) {
    return self->quit(caf::make_error(caf::sec::runtime_error, loaded.status.message()));
  }
  if (!loaded.status.ok()) {
    return node.fatal("a group cannot be loaded: " + persistence::with_remedy(loaded.status));
  }
  self->state.member->begin(std::move(loaded), start, self->clock().now());
  flush_later(self);
}

void load(self_pointer self, const services& node, const group_spec& spec) {
  const auto start = node.facts->nodes->founding_of(spec.id).start;
  if (!start) return;
  self->state.is_loading = true;
  self->request(node.log_writer, caf::infinite, actors::load_job{spec.id, start->initial})
      .then([=](actors::loaded_member& loaded) { begin(self, loaded, node, spec, *start); },
            [=](const caf::error& why) { self->quit(why); });
}

/// Gives an input to the member. While the stores are read inputs are dropped: peers repeat theirs.
template <class Input>
void step(self_pointer self, Input&& input) {
  auto& member = *self->state.member;
  if (!member.serving()) return;
  input(member);
  flush_later(self);
}

/// For inputs that may wake a silent group: the time that it slept must not count as the silence of
/// a leader, nor of followers.
template <class Input>
void step_at_present(self_pointer self, Input&& input) {
  step(self, [&](auto& m) {
    const auto now = self->clock().now();
    m.advance(now);
    input(m, now);
  });
}

void take(self_pointer self, request_batch& together) {
  auto& member = *self->state.member;
  if (together.open) together.proposals = together.open->take();
  if (!member.serving()) {
    for (auto& r : together.proposals) member.refuse_while_loading(std::move(r));
    for (auto& r : together.queries) member.refuse_while_loading(std::move(r));
    return;
  }
  for (auto& r : together.proposals) member.propose(std::move(r));
  for (auto& r : together.queries) member.query(std::move(r));
  flush_later(self);
}

group_actor::behavior_type make_group(self_pointer self, services node, group_spec spec) {
  self->state.member.emplace(node, spec, host_of(self));
  load(self, node, spec);
  const auto member = [self]() -> groups::member& { return *self->state.member; };
  // CAF tries them one after the other: what comes most often stands first.
  return {
      [=](request_batch& together) { take(self, together); },
      [=](actors::flush) { flush_now(self); },
      [=](actors::peer_messages& arrived) {
        if (self->state.waits_for_data) return take_data(self, node, spec, arrived);
        step_at_present(self, [&](auto& m, auto) { m.arrived(arrived); });
      },
      [=](const actors::log_stable& s) { step(self, [&](auto& m) { m.stable(s.sequence); }); },
      [=](const actors::applied& a) {
        if (!member().serving()) return;
        member().applied(a, self->clock().now());
        if (member().has_output()) flush_later(self);
      },
      [=](query_request& r) {
        if (!member().serving()) return member().refuse_while_loading(std::move(r));
        step(self, [&](auto& m) { m.query(std::move(r)); });
      },
      [=](actors::fetched& f) { step(self, [&](auto& m) { m.fetched(f); }); },
      [=](const actors::reconfigured& now) { step(self, [&](auto& m) { m.reconfigured(now); }); },
      [=](const actors::level_agreed& a) { step(self, [&](auto& m) { m.agreed(a.on); }); },
      [=](const actors::exported& e) { step(self, [&](auto& m) { m.exported(e); }); },
      [=](const actors::snapshot_sent& s) { step(self, [&](auto& m) { m.snapshot_sent(s); }); },
      [=](const actors::installed& i) {
        member().installed(i.status);
        // Whether the state is the snapshot's or still the old one: both are begun from afresh.
        self->quit(caf::exit_reason::user_shutdown);
      },
      [=](const actors::log_compacted& c) { step(self, [&](auto& m) { m.compacted(c); }); },
      [=](actors::due) {
        if (!self->state.is_loading) return load(self, node, spec);
        if (member().is_outdated_by_fence()) return self->quit(caf::exit_reason::user_shutdown);
        step(self, [](auto& m) { m.woken(); });
      },
      [=](const actors::peer_lost& p) {
        step_at_present(self, [&](auto& m, auto now) { m.peer_lost(p.peer, now); });
      },
      [=](const actors::peer_gone& p) {
        step_at_present(self, [&](auto& m, auto now) { m.peer_gone(p.peer, now); });
      },
      [=](propose_request& r) {
        if (!member().serving()) return member().refuse_while_loading(std::move(r));
        step(self, [&](auto& m) { m.propose(std::move(r)); });
      },
      [=](transfer_request& r) {
        if (!member().serving()) return member().refuse_while_loading(std::move(r));
        step_at_present(self, [&](auto& m, auto) { m.transfer(std::move(r)); });
      },
      [=](change_request& r) {
        if (!member().serving()) return member().refuse_while_loading(std::move(r));
        step_at_present(self, [&](auto& m, auto) { m.change(std::move(r)); });
      },
      [=](const snapshot_request& r) {
        if (!member().serving()) {
          return (*r.done)({error_code::no_leader, "the group is being loaded", {}});
        }
        step(self, [&](auto& m) { m.snapshot(r); });
      },
      [=](const found_groups& groups) { step(self, [&](auto& m) { m.found(groups); }); },
      [=](const status_request& r) {
        (*r.done)(member().status(self->clock().now()), member().not_ready());
      },
      [=](control_request& r) {
        step_at_present(self, [&](auto& m, auto) {
          if (m.control(std::move(r))) self->quit(caf::exit_reason::user_shutdown);
        });
      },
      [=](const rescue_request& r) {
        flush_now(self);  // the log writer has all that the core has
        if (!self->state.is_loading) {
          r.view->self = node.facts->self;
          r.view->quorum = quorum_state::outside;
          if (r.plan.empty()) return r.done->answer(response{});
        }
        if (!member().serving()) {
          return r.done->fail(error_code::no_leader, member().not_ready());
        }
        if (member().rescue(r, self->clock().now())) self->quit(caf::exit_reason::user_shutdown);
      },
  };
}

}  // namespace

group_actor spawn_group(caf::actor_system& system, services node, group_spec spec) {
  return system.spawn(make_group, std::move(node), std::move(spec));
}

}  // namespace troupe::groups
