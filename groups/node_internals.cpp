#include "groups/node_internals.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <boost/asio/post.hpp>
#include <cstdlib>
#include <future>

#include "actors/contained.hpp"
#include "actors/deadline.hpp"
#include "actors/doorbell.hpp"
#include "actors/io_scheduler.hpp"
#include "actors/links/memory_budget.hpp"
#include "actors/links/peer_link.hpp"
#include "actors/logging.hpp"
#include "groups/address.hpp"
#include "groups/cluster/address_finder.hpp"
#include "groups/cluster/cluster_keeper.hpp"
#include "groups/cluster/founding_file.hpp"
#include "groups/cluster/lineage_file.hpp"
#include "groups/cluster/roster_keeper.hpp"
#include "groups/processing/processor_host.hpp"
#include "groups/replicas/replica_watch.hpp"
#include "groups/requests/pauses.hpp"
#include "persistence/condemned_state.hpp"
#include "persistence/copied_directory.hpp"
#include "persistence/memory_share.hpp"
#include "persistence/remedy.hpp"

namespace troupe {

using groups::clock;
using groups::split_address;

namespace {

constexpr std::uint32_t queries_max = 1024;
constexpr std::uint32_t ticks_per_heartbeat = 5;
constexpr int pings_per_timeout = 5;
/// Dialing again after as many takes more than half a second.
constexpr std::uint32_t refusals_before_help = 6;

constexpr int exit_broken_promise = 4;
constexpr int exit_start_again = 5;
constexpr const char* made_again =
    "restart the node to rebuild the state from its log and the other nodes";

start_failure from_status(const std::string& path, const persistence::status& s) {
  const auto message = persistence::with_remedy(s);
  return {"data-dir", message.find(path) == std::string::npos ? path + ": " + message : message};
}

/// Of a stand-in replica, which supports no version and so is never given a command.
class absent_processor : public processor {
 public:
  explicit absent_processor(std::string name) : name_(std::move(name)) {}
  [[nodiscard]] std::string group() const override { return name_; }
  reply apply(const command&, persistence::state_batch&) override { return absent(); }
  [[nodiscard]] reply query(std::string_view, const persistence::state_view&) const override {
    return absent();
  }

 private:
  static reply absent() { return reply::refused("this node does not have the processor"); }

  std::string name_;
};

/// So many at most that sums of them fit, too.
std::uint32_t ticks_in(std::chrono::milliseconds time, std::chrono::milliseconds tick) {
  constexpr std::int64_t most = std::int64_t{1} << 29U;
  return static_cast<std::uint32_t>(std::min<std::int64_t>(time / tick, most));
}

}  // namespace

node::internals::internals(node_options o)
    : options(std::move(o)),
      threads(actors::threads_or_default(options.threads)),
      io(static_cast<int>(threads)) {
  fatal = [this](const std::string& why) { give_up(why, exit_broken_promise); };
  make_link = [this](raft::node_id peer, const actors::ticker_actor& ticker) {
    return link_to(peer, ticker);
  };
  // On its own thread: it may wait for a removal, which waits for the cluster keeper.
  add_stand_in = [this](const std::string& group) {
    actors::spawn_blocking(*system_, [this, group] { start_stand_in(group); });
  };
  // The registry begins after the listener and ends before it.
  node_left = [this] { listener->review_members(); };
}

node::internals::~internals() {
  stop();
  // Processors may use the actors and sockets of this node, and the lock of its directory has to
  // outlast the files that are open there.
  specs.clear();
  states.reset();
  log.reset();
}

std::optional<start_failure> node::internals::start() {
  if (auto failed = check()) return failed;
  if (auto failed = open_stores()) return failed;
  if (auto failed = open_roster()) return failed;

  facts = make_facts();
  backend = std::make_shared<groups::local_backend>(facts, groups);
  others = std::make_shared<groups::neighbours>(facts, links);
  groups::serve_peer_reports(*others, *this);
  groups::serve_addresses(*others, *this);
  monitors = std::make_shared<actors::apply_monitors>(options.data_directory + "/faults",
                                                      actors::identity_of_this_process());
  actors::report_processor_crashes();
  reports = groups::serve_replica_watch(*others, *this, directory_->birth() + incarnation);

  actors::register_messages(config_);
  groups::register_messages(config_);
  actors::install_doorbell(io);
  actors::run_on(config_, io, threads);
  system_ = std::make_unique<caf::actor_system>(config_);
  queries = std::make_shared<groups::query_pool>(*system_, options.query_threads, queries_max);
  figures->queues->add("scanning_queries", queries_max, queries->waiting());
  start_io();
  if (auto failed = listen()) return failed;
  start_registry();
  return std::nullopt;
}

std::shared_ptr<const groups::node_facts> node::internals::make_facts() const {
  constexpr std::chrono::milliseconds one{1};
  auto known = std::make_shared<groups::node_facts>();
  known->self = options.id;
  known->cluster = options.cluster;
  known->nodes = nodes_;
  if (!options.join) {
    for (const auto& [id, address] : options.members) known->listed.push_back(id);
  }
  known->begin_incomplete = options.begin_incomplete;
  known->tick = std::max(options.heartbeat / ticks_per_heartbeat, one);
  known->heartbeat_ticks = ticks_per_heartbeat;
  known->election_timeout_ticks = ticks_in(options.election_timeout, known->tick);
  known->election_priority = options.election_priority;
  known->quiesce_after_ticks =
      ticks_in(bounded(options.quiesce_after) + known->tick - one, known->tick);
  known->disk_stall_max = bounded(options.disk_stall_max);
  known->reads = options.lease_reads ? raft::read_policy::lease : raft::read_policy::quorum;
  known->birth = directory_->birth();
  known->seed = (incarnation << 20U) + options.id.value();
  known->requests_max = options.requests_max;
  known->log_entries_max = options.log_entries_max;
  known->log_bytes_max = options.log_bytes_max;
  known->log_entries_kept = options.log_entries_kept;
  known->snapshot_bytes_per_second = options.snapshot_bytes_per_second;
  known->level_max = options.level_max;
  return known;
}

std::optional<start_failure> node::internals::check() {
  if (!options.members.contains(options.id)) {
    return start_failure{"members", "node " + to_string(options.id) +
                                        " is not among the members; add it as " +
                                        to_string(options.id) + "=host:port"};
  }
  for (const auto& [id, address] : options.members) {
    if (!split_address(address)) {
      return start_failure{"members",
                           "'" + address + "' of node " + to_string(id) + " is not host:port"};
    }
  }
  if (options.listen.empty()) options.listen = options.members.at(options.id);
  if (!split_address(options.listen)) {
    return start_failure{"listen", "'" + options.listen + "' is not host:port"};
  }
  if (options.heartbeat < std::chrono::milliseconds{1} ||
      options.election_timeout < options.heartbeat * 2) {
    return start_failure{
        "election-timeout-ms",
        "must be at least twice heartbeat-ms (" + std::to_string(options.heartbeat.count()) + ")"};
  }
  if (options.election_priority < 1 || options.election_priority > 4) {
    return start_failure{"election-priority", std::to_string(options.election_priority) +
                                                  " is not 1 (leads last) to 4 (leads first)"};
  }
  if (options.tls && options.tls->settings().certificate.empty()) {
    return start_failure{"tls-certificate", "is not set, and a node with TLS needs one"};
  }
  if (options.quiesce_after.count() < 0) {
    return start_failure{"quiesce-after-ms", "must not be negative; 0 means never"};
  }
  if (options.disk_stall_max.count() < 0) {
    return start_failure{"disk-stall-max-ms", "must not be negative; 0 means never"};
  }
  return std::nullopt;
}

std::optional<start_failure> node::internals::open_stores() {
  const auto& path = options.data_directory;
  auto directory = persistence::data_directory::open(path, {options.cluster, options.id});
  if (!directory) return from_status(path, directory.error());
  directory_ = std::move(*directory);
  incarnation = directory_->incarnation();
  roster_path = directory_->roster_path();
  lineage_path = directory_->lineage_path();
  foundings_path = directory_->foundings_path();
  snapshots_path = directory_->snapshots_path();
  // What was agreed on is not taken back.
  options.level_max = std::max(options.level_max, directory_->level());
  raise_level = [this](codec::group_level level) {
    auto raised = directory_->raise_level(level);
    if (raised.ok() && level >= codec::group_level::second) log->salt_segments();
    return raised;
  };

  persistence::log_store_options log_options;
  log_options.path = directory_->log_path();
  log_options.salts_segments = directory_->level() >= codec::group_level::second;
  auto opened_log = persistence::log_store::open(log_options);
  if (!opened_log) return from_status(log_options.path, opened_log.error());
  log = std::move(*opened_log);
  if (auto refused = look_for_copy()) return refused;

  auto opened_states = open_states();
  if (!opened_states) return from_status(directory_->state_path(), opened_states.error());
  states = std::move(*opened_states);
  return std::nullopt;
}

std::optional<start_failure> node::internals::look_for_copy() {
  const auto& path = options.data_directory;
  auto found = persistence::find_copied_logs(path, log->groups_with_history());
  if (!found) return from_status(path, found.error());
  if (found->groups.empty()) return std::nullopt;
  if (!options.refuses_old_copies) found->origin = raft::log_origin::moved;
  if (found->origin == raft::log_origin::put_back && !is_one_of_several()) {
    if (const auto roster = groups::read_roster(roster_path); !roster) {
      return start_failure{"data-dir", roster.error()};
    }
    return start_failure{"data-dir", path + ": " + groups::refusal_of_copy(found->origin)};
  }
  if (directory_->level() < codec::group_level::second) {
    actors::log_warning(
        "{} is a copy from before feature level 1 and is used unchecked. An old copy can undo "
        "acknowledged writes on all nodes: use troupectl member replace for one node, "
        "troupectl restore for a cluster",
        path);
    const auto noted = persistence::note_copied_logs(path, {});
    return noted.ok() ? std::nullopt : std::optional(from_status(path, noted));
  }
  actors::log_warning("{} is a copy: it may be missing writes that this node has acknowledged",
                      path);
  copied_ = std::move(*found);
  return std::nullopt;
}

/// The log is the truth, and what it no longer has other nodes hold. So a damaged state costs a
/// cluster nothing; a node that is alone keeps what is left of it.
raft::expected<std::unique_ptr<persistence::state_store>, persistence::status>
node::internals::open_states() {
  persistence::state_store_options wanted;
  wanted.path = directory_->state_path();
  const bool has_others = is_one_of_several();
  wanted.damaged = [this, has_others, path = wanted.path](const persistence::status& damage) {
    if (has_others && persistence::condemn_state(path).ok()) {
      return give_up("stored data is corrupt: " + damage.message() + "; " + made_again,
                     exit_start_again);
    }
    fatal("stored data is corrupt: " + persistence::with_remedy(damage));
  };
  if (has_others && persistence::is_state_condemned(wanted.path)) {
    if (auto moved = persistence::put_state_aside(wanted.path); !moved.ok())
      return raft::unexpected(std::move(moved));
    actors::log_warning(
        "{} was corrupt and was moved to {}.damaged; rebuilding the state from the log and "
        "the other nodes",
        wanted.path, wanted.path);
  }
  auto opened = persistence::state_store::open(wanted);
  const bool is_damaged =
      !opened && opened.error().code() == persistence::status_code::corrupt && has_others;
  if (!is_damaged) return opened;
  actors::log_warning(
      "{}; moved to {}.damaged; rebuilding the state from the log and the other nodes",
      opened.error().message(), wanted.path);
  if (auto moved = persistence::put_state_aside(wanted.path); !moved.ok())
    return raft::unexpected(std::move(moved));
  return persistence::state_store::open(wanted);
}

bool node::internals::is_one_of_several() const {
  const auto remembered = groups::read_roster(roster_path);
  // A node that is only listed in --members has no data.
  return remembered && std::ranges::any_of(*remembered, [this](const auto& each) {
           const auto& [id, known] = each;
           return id != options.id && !known.removed && (known.birth != 0 || known.added != 0);
         });
}

std::optional<start_failure> node::internals::open_roster() {
  const auto remembered = groups::read_roster(roster_path);
  if (!remembered) return start_failure{"data-dir", remembered.error()};
  const auto lineage = groups::read_lineage(lineage_path);
  if (!lineage) return start_failure{"data-dir", lineage.error()};
  if (const auto foundings = groups::read_foundings(foundings_path); !foundings) {
    return start_failure{"data-dir", foundings.error()};
  }
  for (const auto& [id, address] : options.members) {
    const auto known = remembered->find(id);
    const bool is_known =
        known != remembered->end() && (known->second.birth != 0 || known->second.added != 0);
    if (id == options.id) continue;
    const auto last = is_known ? split_address(known->second.address) : std::nullopt;
    if (last && known->second.address != address) last_met_at_.emplace(id, *last);
  }
  nodes_ = std::make_shared<groups::peer_table>(options.members, *remembered, options.id,
                                                options.election_timeout);
  nodes_->agreed(directory_->level(), *lineage);
  nodes_->set_copied(std::move(copied_));
  nodes_->on_change(
      [weak = weak_from_this()] {
        const auto self = weak.lock();
        const auto running = self ? self->registry() : std::nullopt;
        if (running) actors::send(*running, groups::nodes_changed{});
      },
      [running = keeper] {
        if (const auto to = running->get()) actors::send(*to, actors::woken{});
      });
  return std::nullopt;
}

void node::internals::start_io() {
  work_.emplace(io.get_executor());
  for (std::size_t i = 0; i < threads; ++i) {
    io_threads_.emplace_back([this] { actors::run_handlers(io); });
  }
}

std::optional<start_failure> node::internals::listen() {
  const auto at = *split_address(options.listen);
  actors::listener_options l;
  l.queues = figures->queues;
  l.host = at.host;
  l.port = static_cast<std::uint16_t>(std::stoul(at.port));
  l.member_silence_max_ms = static_cast<std::uint32_t>(options.election_timeout.count());
  l.identity.cluster = options.cluster;
  l.identity.node = options.id;
  l.identity.incarnation = incarnation;
  l.identity.birth = directory_->birth();
  l.identity.level = options.level_max;
  l.connections_max = options.clients_max + actors::listener_options::members_room_max;
  l.clients_max = options.clients_max;
  l.tls = options.tls;
  l.hosts_of = [nodes = nodes_, last_met_at = last_met_at_,
                at_start = nodes_->remembered()](raft::node_id n) {
    std::vector<std::string> hosts;
    if (!nodes->contains(n)) return hosts;
    if (const auto its = split_address(nodes->address_of(n))) hosts.push_back(its->host);
    // Not once the node has been replaced: its former host is no longer trusted.
    if (last_met_at.contains(n) && nodes->remembered()[n].added == at_start.at(n).added) {
      hosts.push_back(last_met_at.at(n).host);
    }
    return hosts;
  };
  l.check_client = options.check_client;
  l.client_memory = options.client_memory;
  if (!l.client_memory) {
    l.client_memory = std::make_shared<actors::memory_budget>(persistence::client_memory_share());
  }
  inbound = std::make_shared<groups::inbound_service>(facts, groups, backend, intake, snapshotter,
                                                      others);
  listener = std::make_unique<actors::peer_listener>(io, std::move(l), inbound);
  const auto failed = listener->start();
  if (failed.empty()) return std::nullopt;
  return start_failure{"listen", "cannot listen on " + options.listen + ": " + failed +
                                     "; stop the process that uses it or give another address"};
}

void node::internals::start_registry() {
  std::unique_lock lock(guard_);
  if (stopping_) return;
  auto fresh = groups::spawn_registry(*system_, *this);
  registry_ = fresh;
  roles->add("registry", fresh);
  lock.unlock();
  fresh->attach_functor([weak = weak_from_this()](const caf::error&) {
    if (const auto self = weak.lock()) self->registry_ended();
  });
}

void node::internals::registry_ended() {
  {
    std::lock_guard lock(guard_);
    if (stopping_) return;
  }
  actors::log_error("the registry exited; restarting all groups from disk");
  for (const auto& entry : groups->all()) entry->set_actor(std::nullopt);
  for (const auto& child : children->take()) {
    actors::kill(child);
  }
  boost::asio::post(io, [self = shared_from_this()] {
    // Without it no group would ever start again.
    if (!actors::contained("the registry", [&self] { self->start_registry(); })) {
      self->give_up("the registry cannot be restarted", exit_broken_promise);
    }
  });
}

std::optional<groups::registry_actor> node::internals::registry() {
  std::lock_guard lock(guard_);
  return registry_;
}

error node::internals::add(groups::group_spec spec) {
  const std::lock_guard turn(adding_);
  if (monitors->declared(spec.id).highest == 0) monitors->declare(spec.id, {});  // had a stand-in
  return add_to_registry(std::move(spec));
}

void node::internals::start_stand_in(const std::string& name) {
  const std::lock_guard turn(adding_);
  const auto id = codec::group_id_of(name);
  // A program that has declared versions is about to add the group.
  const bool is_expected = monitors->declared(id).highest > 1;
  if (!codec::is_valid_group_name(name) || groups->find(id) || is_expected) return;
  actors::log_info(
      "group {}: other nodes use it; storing its log until this program has its processor", name);
  monitors->declare(id, {0, 0});
  add_to_registry({name, id, groups::host_maker(std::make_shared<absent_processor>(name), queries),
                   false, true});
}

error node::internals::add_to_registry(groups::group_spec spec) {
  stored->claim(spec.name);
  const auto running = registry();
  if (!running) return {error_code::shutting_down, "the node is stopping", {}};
  error why{error_code::shutting_down, "the node is stopping", {}};
  caf::scoped_actor asking{*system_};
  asking->request(*running, std::chrono::seconds(10), groups::add_group{spec})
      .receive([&](const groups::added& a) { why = a.why; }, [&](const caf::error&) {});
  if (why.code == error_code::ok) {
    std::lock_guard lock(guard_);
    specs.push_back(std::move(spec));
  }
  return why;
}

error node::internals::forget_group(raft::group_id group) {
  std::promise<error> forgotten;
  auto outcome = forgotten.get_future();
  auto done = std::make_shared<actors::promise>(
      [promised = std::make_shared<std::promise<error>>(std::move(forgotten))](const result& r) {
        promised->set_value(r ? error{} : r.error());
      },
      error{error_code::shutting_down, "the node is starting or stopping", {}});
  if (const auto to = keeper->get()) actors::send(*to, groups::forget_founding{group, done});
  done.reset();
  auto why = outcome.get();
  if (why.code == error_code::ok) nodes_->forget(group);
  return why;
}

actors::peer_link_actor node::internals::link_to(raft::node_id peer,
                                                 const actors::ticker_actor& ticker) {
  const auto address = *split_address(facts->address_of(peer));
  actors::peer_link_options l;
  l.queues = figures->queues;
  l.peer = peer;
  l.host = address.host;
  l.port = address.port;
  if (const auto last = last_met_at_.find(peer); last != last_met_at_.end()) l.or_at = last->second;
  l.is_address_confirmed = [nodes = nodes_, peer, at = facts->address_of(peer)] {
    return std::ranges::any_of(nodes->claims(std::chrono::steady_clock::now()),
                               [&](const auto& c) { return c.node == peer && c.address == at; });
  };
  l.hello.cluster = options.cluster;
  l.hello.node = options.id;
  l.hello.target = peer;
  l.hello.incarnation = incarnation;
  l.hello.address = facts->address_of(options.id);
  l.hello.birth = directory_->birth();
  l.hello.level = options.level_max;
  l.cluster_id = [nodes = nodes_] { return nodes->cluster_id(); };
  l.io = &io;
  l.tls = actors::for_dialing(options.tls);
  l.line = std::make_shared<actors::direct_line>();
  links->put_line(peer, l.line);
  // For all groups together, also for those that are silent: a node that cannot be reached is
  // known as such as soon as its followers would give up a leader.
  l.ping_interval = options.election_timeout / pings_per_timeout;
  l.suspect_after = l.ping_interval * (pings_per_timeout - 1);
  l.ticker = ticker;
  l.lost = [this, peer](std::optional<raft::group_id> group) { messages_lost(peer, group); };
  watch_handshakes(l);
  l.gone = [this, peer] {
    for (const auto& entry : groups->all()) {
      if (const auto member = entry->actor()) actors::send_urgent(*member, actors::peer_gone{peer});
    }
  };
  return actors::spawn_peer_link(*system_, std::move(l));
}

void node::internals::watch_handshakes(actors::peer_link_options& link) {
  using groups::reach;
  const auto peer = link.peer;
  // Whether the peer has responded to the current attempt. Only the link's strand uses it.
  const auto has_responded = std::make_shared<bool>(false);
  const auto reject = [nodes = nodes_, peer](groups::rejection why) {
    why.address = nodes->address_of(peer);
    nodes->note(std::move(why));
    nodes->reached(peer, reach::rejection);
  };
  link.tls_failed = [reject, has_responded, peer](const std::string& why) {
    *has_responded = true;
    actors::log_warning("{}", why);
    reject({peer, {}, false, groups::rejection_reason::other, why});
  };
  link.accept = [nodes = nodes_, reject, has_responded, peer](const codec::hello_reply& said) {
    *has_responded = true;
    auto rejected = nodes->admit({peer, said.birth, said.level, said.lineage});
    if (!rejected) {
      nodes->connected(peer, said.level);
      return true;
    }
    actors::log_error("{}", rejected->message);
    reject(std::move(*rejected));
    return false;
  };
  link.refused = [this, has_responded, peer](const codec::hello_reply& said) {
    *has_responded = true;
    refused_by(peer, said);
  };
  link.closed = [nodes = nodes_, peer] { nodes->disconnected(peer); };
  link.attempt_ended = [nodes = nodes_, has_responded, peer] {
    if (!std::exchange(*has_responded, false)) nodes->reached(peer, reach::unreachable);
  };
}

/// Each member judges by itself what that means: see groups/cluster/standing.hpp.
void node::internals::refused_by(raft::node_id peer, const codec::hello_reply& said) {
  const auto in_a_row = nodes_->rejected_by(peer, said);
  const bool is_about_us = groups::reason_of(said.code) != groups::rejection_reason::other;
  // It may hold our certificate against the host of a node that this one has replaced.
  const bool is_over_tls = said.code == error_code::refused && actors::for_dialing(options.tls);
  if (is_about_us && in_a_row == 1) messages_lost(peer, std::nullopt);
  if ((is_about_us || is_over_tls) && in_a_row % refusals_before_help == 0) {
    let_another_lead_for(peer);
  }
}

void node::internals::messages_lost(raft::node_id peer, std::optional<raft::group_id> group) {
  const auto tell = [&](const groups::group_entry_ptr& entry) {
    if (const auto member = entry->actor()) actors::send(*member, actors::peer_lost{peer});
  };
  if (!group) {
    for (const auto& entry : groups->all()) tell(entry);
  } else if (const auto entry = groups->find(*group)) {
    tell(entry);
  }
}

void node::internals::give_up(const std::string& why, int exit_code) {
  std::call_once(fatal_once_, [&] {
    actors::log_critical("node {} is stopping: {}", to_string(options.id), why);
    if (options.on_fatal) return options.on_fatal(why);
    spdlog::default_logger()->flush();
    std::_Exit(exit_code);
  });
}

// ---- stopping ----------------------------------------------------------------------------------

/// Waits for its end: only then are all its children on the list.
void node::internals::end_registry() {
  std::optional<groups::registry_actor> last;
  {
    std::lock_guard lock(guard_);
    stopping_ = true;
    last = std::exchange(registry_, std::nullopt);
  }
  if (!last) return;
  caf::scoped_actor waiting{*system_};
  actors::kill(*last);
  waiting->wait_for(*last);
}

void node::internals::stop() {
  {
    std::lock_guard lock(guard_);
    if (std::exchange(stopped_, true)) return;
  }
  if (backend) backend->stop();
  end_registry();
  listener.reset();
  for (const auto& entry : groups->all()) entry->set_actor(std::nullopt);
  for (const auto& child : children->take()) {
    actors::kill(child);
  }
  links->clear();
  keeper->set(std::nullopt);
  intake->set(std::nullopt);
  snapshotter->set(std::nullopt);
  if (queries) queries->stop();
  if (system_) system_->await_all_actors_done();
  if (backend) groups::pauses::of_process().cut_short(backend.get());
  work_.reset();
  io.stop();
  for (auto& t : io_threads_) t.join();
  io_threads_.clear();
  settle();
}

void node::internals::settle() {
  if (!states) return;
  if (const auto flushed = states->flush(); !flushed.ok()) {
    actors::log_warning("flushing the state store failed: {}", flushed.message());
  }
}

}  // namespace troupe
