#include "groups/registry/registry.hpp"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "actors/log_batcher.hpp"
#include "actors/log_reader.hpp"
#include "actors/logging.hpp"
#include "actors/snapshots/snapshot_intake.hpp"
#include "actors/snapshots/snapshotter.hpp"
#include "actors/ticker.hpp"
#include "groups/member/group_actor.hpp"
#include "groups/registry/link_plan.hpp"
#include "groups/replicas/replica_watch.hpp"
#include "groups/requests/forwarder.hpp"
#include "groups/tables/peer_names.hpp"
#include "groups/tables/tenant_pace.hpp"
#include "persistence/free_space.hpp"

namespace troupe::groups {
namespace {

// A group that keeps failing must not take the node's time. It restarts at once a few times, and
// then after a pause, until it has run for a while.
constexpr std::uint32_t restarts_without_pause = 5;
constexpr std::chrono::milliseconds restart_pause{500};
constexpr std::chrono::seconds failures_forgotten_after{10};
/// Then it is logged about once a minute, because thousands of groups may fail for one reason.
constexpr std::uint32_t failures_per_warning = 120;

struct registered_group {
  group_spec spec;
  group_entry_ptr entry;
  std::uint32_t failures = 0;  ///< in a row
  clock::time_point started{};
  promise_ptr stopped{};  ///< of the stop_group that waits for the group actor to exit
};

using exit_handler = std::function<void(const caf::error& why)>;

struct registry_state {
  static inline const char* name = "registry";
  registry_state() = default;
  registry_options options;
  services shared;  ///< each new group actor gets a copy
  std::vector<shared_actor> table;
  std::map<raft::group_id, registered_group> groups;
  link_plan links;
  std::map<caf::actor_addr, exit_handler> on_exit;
};

using registry_self = registry_actor::stateful_pointer<registry_state>;

// ---- children ----------------------------------------------------------------------------------

template <class Handle>
caf::actor untyped(const Handle& handle) {
  return caf::actor_cast<caf::actor>(handle);
}

/// Children are monitored and not linked, because a killed child would kill a linked registry.
void adopt(registry_self self, const char* name, const caf::actor& child, exit_handler then) {
  auto& state = self->state;
  state.shared.roles->add(name, child);
  state.options.children->add(child);
  if (then) state.on_exit.emplace(child.address(), std::move(then));
  self->monitor(child);
}

/// Kills a child that is not to be started again.
void dismiss(registry_self self, const caf::actor& child) {
  self->state.on_exit.erase(child.address());
  actors::kill(child);
}

void child_exited(registry_self self, const caf::down_msg& down) {
  self->state.options.children->remove(down.source);
  if (const auto handler = self->state.on_exit.extract(down.source)) handler.mapped()(down.reason);
}

// ---- the actors that all groups share ----------------------------------------------------------

actors::batch_writer_actor start_log_writer(registry_self self) {
  const auto& o = self->state.options;
  auto& s = self->state.shared;
  // Each writer has a watch of its own, because its predecessor may still be in its last write.
  auto watch = std::make_shared<actors::write_watch>();
  s.writing = watch;
  actors::log_writer_options options{
      o.fence,
      s.log,
      s.states,
      s.links,
      s.fatal,
      std::move(watch),
      [figures = s.figures, pace = s.pace](auto took, auto bytes) {
        figures->stages.sync.add(took);
        if (pace) pace->synced(bytes, took);
      },
      o.raise_level};
  options.space = [path = o.data_path] { return persistence::free_space_at(path); };
  options.room = s.room;
  auto writer = actors::spawn_log_writer(self->system(), std::move(options));
  // Replicas send their jobs to the batcher. It is linked to the writer, so they exit together.
  s.log_writer = actors::spawn_log_batcher(self->system(), writer);
  adopt(self, "log_batcher", untyped(s.log_writer), nullptr);
  return writer;
}

actors::snapshotter_actor start_snapshotter(registry_self self) {
  const auto& o = self->state.options;
  auto& s = self->state.shared;
  const auto name_of = [groups = s.groups](raft::group_id id) {
    const auto entry = groups->find(id);
    return entry ? entry->name() : to_string(id);
  };
  const auto routine_of = [groups = s.groups](raft::group_id id) {
    const auto entry = groups->find(id);
    return entry && entry->is_of_kind() ? actors::severity::debug : actors::severity::info;
  };
  s.snapshotter = actors::spawn_snapshotter(
      self->system(),
      {s.log, s.states, o.snapshots_path + "/outgoing", s.fatal, name_of, routine_of});
  o.snapshotter->set(s.snapshotter);
  return s.snapshotter;
}

actors::snapshot_intake_actor start_snapshot_intake(registry_self self) {
  const auto& o = self->state.options;
  const auto& s = self->state.shared;
  const auto deliver = [groups = s.groups, nodes = s.facts->nodes](raft::group_id group,
                                                                   raft::message snapshot) {
    if (nodes->has_other_history(snapshot.from, group)) return;
    const auto entry = groups->find(group);
    const auto member = entry ? entry->actor() : std::nullopt;
    actors::peer_messages arrived;
    arrived.messages.push_back(std::move(snapshot));
    if (member) actors::send(*member, std::move(arrived));
  };
  const auto has_space = [room = s.room, states = s.states](raft::group_id group,
                                                            std::uint64_t bytes) {
    return actors::has_space_for_snapshot(room->space(), bytes, states->estimated_bytes(group));
  };
  auto intake = actors::spawn_snapshot_intake(self->system(),
                                              {o.snapshots_path + "/incoming", deliver, has_space});
  o.intake->set(intake);
  return intake;
}

forwarder_actor start_forwarder(registry_self self) {
  auto& s = self->state.shared;
  s.forwarder =
      spawn_forwarder(self->system(), {s.facts, s.groups, s.links, s.ticker, s.placement});
  s.router->set(s.forwarder);
  return s.forwarder;
}

/// The rows start in this order, so each may use the actors above it.
std::vector<shared_actor> table_of(registry_self self) {
  auto& s = self->state.shared;
  const auto& o = self->state.options;
  std::vector<shared_actor> table{
      {"ticker",
       [&s](auto& system) {
         return untyped(s.ticker = actors::spawn_ticker(system, s.facts->tick));
       },
       after_exit::restart_all},
      {"log_writer", [self](auto&) { return untyped(start_log_writer(self)); },
       after_exit::restart_replicas},
      {"log_reader",
       [&s](auto& system) {
         return untyped(s.log_reader = actors::spawn_log_reader(system, s.log, s.fatal));
       },
       after_exit::restart_replicas},
      {"snapshotter", [self](auto&) { return untyped(start_snapshotter(self)); },
       after_exit::restart_replicas},
      {"snapshot_intake", [self](auto&) { return untyped(start_snapshot_intake(self)); },
       after_exit::replace},
      {"forwarder", [self](auto&) { return untyped(start_forwarder(self)); },
       after_exit::restart_replicas},
  };
  if (o.reports) {
    table.push_back(
        {"replica_watch",
         [&s, &o](auto& system) { return untyped(spawn_replica_watch(system, s, o.reports)); },
         after_exit::replace});
  }
  table.insert(table.end(), o.shared_actors.begin(), o.shared_actors.end());
  return table;
}

void shared_actor_exited(registry_self self, const shared_actor& row);

void start_shared(registry_self self, const shared_actor& row) {
  adopt(self, row.name, row.start(self->system()),
        [self, &row](const caf::error&) { shared_actor_exited(self, row); });
}

void shared_actor_exited(registry_self self, const shared_actor& row) {
  if (row.then == after_exit::nothing) return;
  start_shared(self, row);
  if (row.then == after_exit::replace) return;

  const auto& state = self->state;
  if (row.then == after_exit::restart_all) {
    dismiss(self, untyped(state.shared.forwarder));
    start_shared(
        self, *std::ranges::find(state.table, std::string_view("forwarder"), &shared_actor::name));
    for (const auto node : state.links.linked_nodes()) {
      if (const auto link = state.shared.links->find(node)) actors::kill(*link);
    }
  }
  // Restarting is the one way of recovery that a replica has anyway, for a crash of the process.
  actors::log_error("an actor shared by all groups exited; restarting the groups from disk");
  for (const auto& [id, group] : state.groups) {
    if (const auto running = group.entry->actor()) actors::kill(*running);
  }
}

void adopt_query_worker(registry_self self, const query_worker_actor& worker) {
  adopt(self, "query_worker", untyped(worker),
        [self, address = worker.address()](const caf::error&) {
          const auto next = self->state.options.queries->replace(address);
          if (next) adopt_query_worker(self, *next);
        });
}

// ---- peer links --------------------------------------------------------------------------------

/// A link that exits does not report that its connection is gone, so the registry does.
void open_link(registry_self self, raft::node_id node) {
  const auto& state = self->state;
  const auto link = state.options.make_link(node, state.shared.ticker);
  adopt(self, "peer_link", untyped(link), [self, node](const caf::error&) {
    self->state.shared.facts->nodes->disconnected(node);
    open_link(self, node);
  });
  state.shared.links->put(node, link);
}

void close_link(registry_self self, raft::node_id node) {
  const auto& s = self->state.shared;
  const auto link = s.links->find(node);
  s.links->remove(node);
  if (link) dismiss(self, untyped(*link));
  s.facts->nodes->disconnected(node);
  s.history->set_contact(node, false, self->clock().now());
}

void update_links(registry_self self) {
  auto& state = self->state;
  const auto& facts = *state.shared.facts;
  const auto changes =
      state.links.update(facts.nodes->remembered(), facts.self, self->clock().now());
  if (changes.must_repeat) {
    self->delayed_send(registry_actor(self), link_plan::kept_after_removal, nodes_changed{});
  }
  if (changes.has_node_left) state.options.node_left();
  for (const auto node : changes.to_close) close_link(self, node);
  for (const auto node : changes.to_open) open_link(self, node);
}

// ---- groups ------------------------------------------------------------------------------------

void group_exited(registry_self self, raft::group_id id, const caf::error& why);

void start_group(registry_self self, registered_group& group) {
  const auto& shared = self->state.shared;
  const auto id = group.spec.id;
  const auto member = spawn_group(self->system(), shared, group.spec);
  adopt(self, "group", untyped(member),
        [self, id](const caf::error& why) { group_exited(self, id, why); });
  group.started = self->clock().now();
  group.entry->set_actor(member);
  shared.wake_in_turn(group.entry);
}

error register_group(registry_self self, const group_spec& spec) {
  auto& state = self->state;
  if (auto why = check_name(spec); why.code != error_code::ok) return why;
  if (const auto found = state.groups.find(spec.id); found != state.groups.end()) {
    auto& group = found->second;
    if (!group.spec.is_stand_in || group.spec.name != spec.name) {
      return {error_code::duplicate_group,
              "The Raft Group [" + group.spec.name + "] is already used",
              {}};
    }
    // The replica has run without a processor so far. It restarts with this one.
    group.spec = spec;
    group.entry->describe(spec);
    if (const auto member = group.entry->actor()) actors::kill(*member);
    return {};
  }
  auto entry = state.shared.groups->find(spec.name);
  if (entry && entry->id() != spec.id) {
    return {error_code::duplicate_group, "this node already has a group '" + spec.name + "'", {}};
  }
  if (!entry) entry = std::make_shared<group_entry>(spec.name, spec.id, spec.app, spec.is_of_kind);
  entry->describe(spec);
  auto& group = state.groups.emplace(spec.id, registered_group{spec, entry}).first->second;
  state.shared.groups->put(entry);
  state.options.after_group_added(spec);
  start_group(self, group);
  return {};
}

/// The group actor has exited, but its jobs may still be queued at the log writer and the
/// snapshotter. Both work in order, so a reply to one more job shows that they are done. Loading
/// also keeps the old processor from committing.
void unregister_group(registry_self self, raft::group_id id, const promise_ptr& done) {
  auto& state = self->state;
  state.groups.erase(id);
  state.shared.groups->remove(id);
  self->request(state.shared.log_writer, caf::infinite, actors::load_job{id, {}})
      .then(
          [self, done](const actors::loaded_member&) {
            actors::send(
                self->state.shared.snapshotter,
                actors::content_job{{}, [done](const auto&) { done->answer(response{}); }});
          },
          [](const caf::error&) {});  // dropping `done` reports the failure
}

void stop_replica(registry_self self, const stop_group& asked) {
  const auto found = self->state.groups.find(asked.id);
  const auto member =
      found == self->state.groups.end() ? std::nullopt : found->second.entry->actor();
  if (!member) return unregister_group(self, asked.id, asked.done);
  found->second.stopped = asked.done;
  actors::kill(*member);
}

void group_exited(registry_self self, raft::group_id id, const caf::error& why) {
  auto& group = self->state.groups.at(id);
  group.entry->set_actor(std::nullopt);
  if (const auto done = group.stopped) return unregister_group(self, id, done);
  if (self->clock().now() - group.started > failures_forgotten_after) group.failures = 0;
  // It has asked to be restarted, as it does after installing a snapshot.
  if (why == caf::exit_reason::user_shutdown) {
    start_group(self, group);
    return wake_now(*group.entry);  // it has had its turn
  }
  if (group.failures <= restarts_without_pause || group.failures % failures_per_warning == 0) {
    actors::log_warning("group {} exited ({}); restarting it", group.spec.name,
                        self->system().render(why));
  }
  if (++group.failures <= restarts_without_pause) return start_group(self, group);
  self->delayed_send(registry_actor(self), restart_pause, restart_group{id});
}

// ---- the actor ---------------------------------------------------------------------------------

void start_children(registry_self self) {
  auto& state = self->state;
  state.table = table_of(self);
  for (const auto& row : state.table) {
    if (!row.needs_links) start_shared(self, row);
  }
  update_links(self);
  for (const auto& row : state.table) {
    if (row.needs_links) start_shared(self, row);
  }
  for (const auto& worker : state.options.queries->workers()) adopt_query_worker(self, worker);
  for (const auto& spec : std::exchange(state.options.specs, {})) register_group(self, spec);
}

registry_actor::behavior_type make_registry(registry_self self, node_parts node,
                                            registry_options options) {
  auto& state = self->state;
  state.options = std::move(options);
  state.shared = services(std::move(node));
  state.shared.registry = registry_actor(self);
  self->set_down_handler([=](const caf::down_msg& down) { child_exited(self, down); });
  start_children(self);
  return {
      [=](const add_group& a) -> caf::result<added> { return added{register_group(self, a.spec)}; },
      [=](const resolve_peer& r) -> caf::result<resolved_peer> {
        const auto& s = self->state.shared;
        return resolve(*s.facts, *s.groups, r.group, r.peer);
      },
      [=](const restart_group& r) {
        const auto found = self->state.groups.find(r.id);
        if (found == self->state.groups.end() || found->second.entry->actor()) return;
        start_group(self, found->second);
      },
      [=](const stop_group& s) { stop_replica(self, s); },
      [=](nodes_changed) {
        update_links(self);
        self->state.options.after_nodes_changed();
      },
  };
}

}  // namespace

registry_actor spawn_registry(caf::actor_system& system, node_parts node,
                              registry_options options) {
  return system.spawn(make_registry, std::move(node), std::move(options));
}

}  // namespace troupe::groups
