#include "groups/registry/registry.hpp"

#include <algorithm>
#include <map>
#include <optional>

#include "actors/log_batcher.hpp"
#include "actors/log_reader.hpp"
#include "actors/logging.hpp"
#include "actors/snapshots/snapshot_intake.hpp"
#include "actors/snapshots/snapshotter.hpp"
#include "actors/ticker.hpp"
#include "cluster/directory/directory_wakeups.hpp"
#include "cluster/founding/address_finder.hpp"
#include "cluster/founding/cluster_keeper.hpp"
#include "cluster/founding/roster_keeper.hpp"
#include "cluster/planning/leader_balancer.hpp"
#include "codec/group_name.hpp"
#include "groups/address.hpp"
#include "groups/member/group_actor.hpp"
#include "groups/registry/start_queue.hpp"
#include "groups/replicas/replica_watch.hpp"
#include "groups/requests/forwarder.hpp"
#include "groups/tables/peer_names.hpp"
#include "persistence/durable_file.hpp"

namespace troupe::groups {
namespace {

constexpr std::chrono::seconds calm{10};
constexpr std::chrono::milliseconds pause_after_many{500};
constexpr std::uint32_t restarts_at_once = 5;
/// How long the link to a node that left is kept: whoever waits for its answer to the very change
/// that removed it gets it. Longer than a member takes to apply what is committed.
constexpr std::chrono::seconds farewell{10};

/// So many election timeouts a group has to find its leader, before it makes room for others.
constexpr int timeouts_to_settle = 2;

struct running_group {
  group_spec spec;
  group_entry_ptr entry;
  std::uint32_t restarts = 0;  ///< since it last ran calmly
  clock::time_point started;
  promise_ptr stopped{};  ///< of the stop_group that waits for the member to end
};

struct registry_state {
  static inline const char* name = "registry";
  registry_state() = default;
  registry_options options;
  services shared;
  std::map<raft::group_id, running_group> groups;
  std::map<caf::actor_addr, raft::group_id> members;  ///< whose actor that is, while it runs
  std::optional<start_queue> starts;
  codec::known_nodes linked;                           ///< where our links lead, and to whom
  std::map<raft::node_id, clock::time_point> leaving;  ///< until when the links of those are kept
  caf::actor_addr log_writer;                          ///< its batcher exits with it
  roster_keeper_actor roster_keeper;
  actors::snapshot_intake_actor intake;
  actors::woken_actor replica_watch;
  actors::woken_actor address_finder;
  std::shared_ptr<void> wakeups;
};

using self_pointer = registry_actor::stateful_pointer<registry_state>;

template <class Handle>
caf::actor untyped(const Handle& handle) {
  return caf::actor_cast<caf::actor>(handle);
}

/// Monitored, not linked: a killed child would take a linked registry with it.
template <class Handle>
Handle adopt(self_pointer self, const char* role, Handle child) {
  self->state.options.roles->add(role, child);
  self->monitor(untyped(child));
  self->state.options.children->add(untyped(child));
  return child;
}

void start_link(self_pointer self, raft::node_id node, const codec::known_node& known) {
  auto& state = self->state;
  auto& o = state.options;
  o.links->put(node, adopt(self, "peer_link", o.make_link(node, state.shared.ticker)));
  state.linked[node] = known;
}

void stop_link(self_pointer self, raft::node_id node) {
  auto& links = *self->state.options.links;
  const auto link = links.find(node);
  links.remove(node);
  if (link) actors::kill(*link);
  self->state.options.facts->nodes->disconnected(node);  // a link that ends does not say so
}

/// Whether a node that is no longer in the roster has had its time.
bool has_left(self_pointer self, raft::node_id node) {
  const auto now = self->clock().now();
  const auto [until, is_news] = self->state.leaving.try_emplace(node, now + farewell);
  if (is_news) {
    self->delayed_send(registry_actor(self), farewell, nodes_changed{});
    if (self->state.options.node_left) self->state.options.node_left();
  }
  return now >= until->second;
}

/// Only a hello tells whose data are at the other end of a link. It takes another one when the
/// roster has forgotten the last, as the node was added again, or has been told of other data.
bool needs_hello(const codec::known_node& linked, const codec::known_node& now) {
  if (linked.birth != 0) return now.birth != linked.birth;
  return now.birth == 0 && now.added != linked.added;
}

/// Links follow the roster: one to each other node, at its present address. A node that came back
/// before its old link was closed gets another one.
void update_links(self_pointer self) {
  auto& state = self->state;
  auto wanted = state.options.facts->nodes->remembered();
  std::erase_if(wanted, [](const auto& node) { return node.second.removed; });
  wanted.erase(state.options.facts->self);
  std::erase_if(state.linked, [&](const auto& link) {
    const auto& [node, known] = link;
    const auto at = wanted.find(node);
    if (at == wanted.end()) {
      if (!has_left(self, node)) return false;
    } else if (needs_hello(known, at->second)) {
      if (at->second.birth != 0 && state.options.node_left) state.options.node_left();
    } else if (at->second.address == known.address && !state.leaving.contains(node)) {
      return false;
    }
    state.leaving.erase(node);
    stop_link(self, node);
    return true;
  });
  for (const auto& [node, known] : wanted) {
    if (state.linked.contains(node)) {
      state.linked[node] = known;
    } else if (split_address(known.address)) {
      start_link(self, node, known);
    }
  }
}

void start_log_writer(self_pointer self) {
  auto& o = self->state.options;
  auto& s = self->state.shared;
  // A new one with each: one that was replaced may still be at its last write.
  auto watch = std::make_shared<actors::write_watch>();
  s.writing = watch;
  actors::log_writer_options writer{
      o.fence,
      o.log,
      o.states,
      o.links,
      o.fatal,
      std::move(watch),
      [figures = o.figures](auto took) { figures->stages.sync.add(took); },
      o.raise_level};
  writer.space = [data = persistence::parent_of(o.roster_path)] {
    return persistence::free_space_at(data);
  };
  writer.room = o.room;
  const auto started =
      adopt(self, "log_writer", actors::spawn_log_writer(self->system(), std::move(writer)));
  self->state.log_writer = started.address();
  s.log_writer = adopt(self, "log_batcher", actors::spawn_log_batcher(self->system(), started));
}

void start_log_reader(self_pointer self) {
  auto& o = self->state.options;
  self->state.shared.log_reader =
      adopt(self, "log_reader", actors::spawn_log_reader(self->system(), o.log, o.fatal));
}

void start_replica_watch(self_pointer self) {
  const auto& o = self->state.options;
  if (!o.reports) return;
  self->state.replica_watch =
      adopt(self, "replica_watch", spawn_replica_watch(self->system(), o, o.reports));
}

void start_snapshotter(self_pointer self) {
  auto& o = self->state.options;
  auto& s = self->state.shared;
  const auto name_of = [groups = s.groups](raft::group_id id) {
    const auto entry = groups->find(id);
    return entry ? entry->name() : to_string(id);
  };
  s.snapshotter = adopt(
      self, "snapshotter",
      actors::spawn_snapshotter(
          self->system(), {o.log, o.states, o.snapshots_path + "/outgoing", o.fatal, name_of}));
  o.snapshotter->set(s.snapshotter);
}

/// No member holds it: what was being received is sent again.
void start_intake(self_pointer self) {
  auto& o = self->state.options;
  auto deliver = [groups = o.groups, nodes = o.facts->nodes](raft::group_id group,
                                                             raft::message m) {
    if (std::ranges::count(nodes->other_foundings_of(group), m.from) != 0) return;
    const auto entry = groups->find(group);
    const auto member = entry ? entry->actor() : std::nullopt;
    if (member) actors::send(*member, actors::peer_messages{{std::move(m)}});
  };
  self->state.intake = adopt(
      self, "snapshot_intake",
      actors::spawn_snapshot_intake(self->system(), {o.snapshots_path + "/incoming", deliver}));
  o.intake->set(self->state.intake);
}

void start_forwarder(self_pointer self) {
  auto& o = self->state.options;
  auto& s = self->state.shared;
  s.forwarder = adopt(
      self, "forwarder",
      spawn_forwarder(self->system(), {o.facts, o.groups, o.links, s.ticker, o.cluster, o.apps}));
  o.router->set(s.forwarder);
}

void start_roster_keeper(self_pointer self) {
  auto& o = self->state.options;
  self->state.roster_keeper =
      adopt(self, "roster_keeper",
            spawn_roster_keeper(self->system(), {o.roster_path, o.lineage_path}, o.facts->nodes));
}

void start_cluster_keeper(self_pointer self) {
  auto& o = self->state.options;
  if (o.foundings_path.empty()) return;
  o.keeper->set(
      adopt(self, "cluster_keeper", spawn_cluster_keeper(self->system(), o, o.foundings_path)));
}

void start_address_finder(self_pointer self) {
  self->state.address_finder =
      adopt(self, "address_finder", spawn_address_finder(self->system(), self->state.options));
}

void start_shared(self_pointer self) {
  auto& o = self->state.options;
  auto& s = self->state.shared;
  s = services(o);
  s.registry = registry_actor(self);
  s.ticker = adopt(self, "ticker", actors::spawn_ticker(self->system(), o.facts->tick));
  start_log_writer(self);
  start_log_reader(self);
  start_snapshotter(self);
  start_intake(self);
  start_forwarder(self);
  start_replica_watch(self);
  start_roster_keeper(self);
  start_cluster_keeper(self);
  update_links(self);
  start_address_finder(self);
  adopt(self, "leader_balancer",
        spawn_leader_balancer(self->system(),
                              {.facts = o.facts, .groups = o.groups, .cluster = o.cluster}));
  for (const auto& worker : o.queries->workers()) adopt(self, "query_worker", worker);
}

void start_group(self_pointer self, running_group& g) {
  auto& state = self->state;
  const auto member = adopt(self, "group", spawn_group(self->system(), state.shared, g.spec));
  g.started = self->clock().now();
  g.entry->set_actor(member);
  actors::send(member, actors::due{});  // it may have missed its founding while it had no entry
  state.members.emplace(member.address(), g.spec.id);
  const auto& facts = *state.options.facts;
  self->delayed_send(registry_actor(self),
                     facts.tick * facts.election_timeout_ticks * timeouts_to_settle,
                     group_settled{g.spec.id});
}

void start_next(self_pointer self) {
  auto& state = self->state;
  while (const auto id = state.starts->next()) start_group(self, state.groups.at(*id));
}

void stop_all_groups(registry_state& state) {
  for (auto& [id, g] : state.groups) {
    if (const auto running = g.entry->actor()) {
      actors::kill(*running);
    }
  }
}

error add(self_pointer self, const group_spec& spec) {
  auto& state = self->state;
  const bool is_internal = spec.is_shard() || spec.name == codec::directory_group_name;
  if (!is_internal && !codec::is_valid_group_name(spec.name)) {
    return {error_code::invalid_argument,
            "group name '" + spec.name + "' must be a letter, then letters, digits, '_' or '-', " +
                "at most " + std::to_string(codec::group_name_bytes_max) + " bytes",
            {}};
  }
  if (const auto taken = state.groups.find(spec.id); taken != state.groups.end()) {
    auto& running = taken->second;
    if (running.spec.is_stand_in && running.spec.name == spec.name) {
      running.spec = spec;
      running.entry->describe(spec);
      if (const auto member = running.entry->actor()) actors::kill(*member);
      return {};
    }
    return {error_code::duplicate_group,
            "The Raft Group [" + taken->second.spec.name + "] is already used",
            {}};
  }
  auto entry = state.options.groups->find(spec.name);
  if (entry && entry->id() != spec.id) {
    return {error_code::duplicate_group, "this node already has a group '" + spec.name + "'", {}};
  }
  if (!entry) entry = std::make_shared<group_entry>(spec.name, spec.id, spec.app);
  entry->describe(spec);
  state.groups.emplace(spec.id, running_group{spec, entry, 0, {}});
  state.options.groups->put(entry);
  if (const auto keeper = state.options.keeper->get(); keeper && !spec.is_shard()) {
    actors::send(*keeper, groups_added{});
  }
  state.starts->add(spec.id);
  start_next(self);
  return {};
}

/// The member has ended, but its jobs may still be queued. A job behind them at the log writer and
/// at the snapshotter shows when they are done; loading also fences the member's processor.
void release_group(self_pointer self, raft::group_id id, const promise_ptr& done) {
  auto& state = self->state;
  state.groups.erase(id);
  state.starts->remove(id);
  state.options.groups->remove(id);
  self->request(state.shared.log_writer, caf::infinite, actors::load_job{id, {}})
      .then(
          [self, done](const actors::loaded_member&) {
            actors::send(
                self->state.shared.snapshotter,
                actors::content_job{{}, [done](const auto&) { done->answer(response{}); }});
          },
          [](const caf::error&) {});
  start_next(self);
}

void stop_replica(self_pointer self, const stop_group& asked) {
  const auto found = self->state.groups.find(asked.id);
  const auto member =
      found == self->state.groups.end() ? std::nullopt : found->second.entry->actor();
  if (!member) return release_group(self, asked.id, asked.done);
  found->second.stopped = asked.done;
  actors::kill(*member);
}

// ---- when a child ends -------------------------------------------------------------------------

void group_ended(self_pointer self, running_group& g, const caf::error& why) {
  auto& starts = *self->state.starts;
  g.entry->set_actor(std::nullopt);
  if (const auto done = g.stopped) return release_group(self, g.spec.id, done);
  starts.make_room(g.spec.id);
  if (self->clock().now() - g.started > calm) g.restarts = 0;
  // A member that installed a snapshot, or saw that it has a successor, ends on purpose.
  if (why == caf::exit_reason::user_shutdown) {
    starts.add_again(g.spec.id);
    return start_next(self);
  }
  actors::log_warning("group {} exited ({}); restarting it", g.spec.name,
                      self->system().render(why));
  if (++g.restarts <= restarts_at_once) {
    starts.add(g.spec.id);
  } else {
    self->delayed_send(registry_actor(self), pause_after_many, restart_group{g.spec.id});
  }
  start_next(self);
}

/// True when `who` was one of the roles that all groups share; it runs again then.
bool replace_shared(self_pointer self, const caf::actor_addr& who) {
  auto& s = self->state.shared;
  if (who == self->state.log_writer) {
    start_log_writer(self);
  } else if (who == s.log_reader.address()) {
    start_log_reader(self);
  } else if (who == s.snapshotter.address()) {
    start_snapshotter(self);
  } else if (who == s.forwarder.address()) {
    start_forwarder(self);
  } else if (who == s.ticker.address()) {
    s.ticker = adopt(self, "ticker", actors::spawn_ticker(self->system(), s.facts->tick));
    actors::kill(s.forwarder);
    start_forwarder(self);
    for (const auto& [node, known] : self->state.linked) {
      if (const auto link = s.links->find(node)) {
        actors::kill(*link);
      }
    }
  } else {
    return false;
  }
  return true;
}

bool replace_link(self_pointer self, const caf::actor_addr& who) {
  auto& s = self->state.shared;
  for (const auto& [node, known] : std::map(self->state.linked)) {
    const auto link = s.links->find(node);
    if (!link || link->address() != who) continue;
    self->state.options.facts->nodes->disconnected(node);
    start_link(self, node, known);
    return true;
  }
  return false;
}

void child_ended(self_pointer self, const caf::down_msg& m) {
  auto& state = self->state;
  state.options.children->remove(m.source);
  if (const auto member = state.members.extract(m.source)) {
    return group_ended(self, state.groups.at(member.mapped()), m.reason);
  }
  if (replace_shared(self, m.source)) {
    actors::log_error("an actor shared by all groups exited; restarting the groups from disk");
    return stop_all_groups(state);
  }
  if (replace_link(self, m.source)) return;
  if (m.source == state.roster_keeper.address()) return start_roster_keeper(self);
  if (const auto keeper = state.options.keeper->get(); keeper && m.source == keeper->address()) {
    return start_cluster_keeper(self);
  }
  if (m.source == state.address_finder.address()) return start_address_finder(self);
  if (m.source == state.replica_watch.address()) return start_replica_watch(self);
  if (m.source == state.intake.address()) return start_intake(self);
  if (const auto worker = state.options.queries->replace(m.source))
    adopt(self, "query_worker", *worker);
}

registry_actor::behavior_type make_registry(self_pointer self, registry_options options) {
  self->state.options = std::move(options);
  self->state.starts.emplace(self->state.options.groups_starting_max);
  self->set_down_handler([=](const caf::down_msg& m) { child_ended(self, m); });
  start_shared(self);
  self->state.wakeups = wake_on_directory_changes(self->state.options);
  for (const auto& spec : std::exchange(self->state.options.specs, {})) add(self, spec);
  return {
      [=](const add_group& a) -> caf::result<added> { return added{add(self, a.spec)}; },
      [=](const resolve_peer& r) -> caf::result<resolved_peer> {
        const auto& o = self->state.options;
        return resolve(*o.facts, *o.groups, r.group, r.peer);
      },
      [=](const restart_group& r) {
        const auto found = self->state.groups.find(r.id);
        if (found == self->state.groups.end() || found->second.entry->actor()) return;
        self->state.starts->add(r.id);
        start_next(self);
      },
      [=](const group_settled& s) {
        self->state.starts->make_room(s.id);
        start_next(self);
      },
      [=](const stop_group& s) { stop_replica(self, s); },
      [=](nodes_changed) {
        update_links(self);
        actors::send(self->state.roster_keeper, nodes_changed{});
      },
  };
}

}  // namespace

registry_actor spawn_registry(caf::actor_system& system, registry_options options) {
  return system.spawn(make_registry, std::move(options));
}

}  // namespace troupe::groups
