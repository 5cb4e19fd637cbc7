#include "node/node_internals.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <boost/asio/post.hpp>
#include <cstdlib>
#include <filesystem>
#include <future>

#include "actors/client_loops.hpp"
#include "actors/contained.hpp"
#include "actors/deadline.hpp"
#include "actors/doorbell.hpp"
#include "actors/io_scheduler.hpp"
#include "actors/logging.hpp"
#include "actors/own_thread.hpp"
#include "actors/thread_load.hpp"
#include "actors/tls/exposure.hpp"
#include "cluster/directory/app_table.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/directory/directory_placement.hpp"
#include "cluster/founding/address_finder.hpp"
#include "cluster/founding/cluster_keeper.hpp"
#include "cluster/planning/group_changer.hpp"
#include "cluster/planning/node_reports.hpp"
#include "cluster/planning/planner_actor.hpp"
#include "cluster/planning/replica_keeper.hpp"
#include "cluster/planning/worker_app_rules.hpp"
#include "groups/address.hpp"
#include "groups/channels/channel_carrier.hpp"
#include "groups/processing/processor_host.hpp"
#include "groups/replicas/content_checker.hpp"
#include "groups/replicas/replica_watch.hpp"
#include "groups/tables/batch_limiter.hpp"
#include "groups/tables/pace_exchange.hpp"
#include "groups/time/node_clock.hpp"
#include "node/cluster_actors.hpp"
#include "persistence/wording.hpp"

namespace troupe {

using groups::split_address;

namespace {

constexpr std::uint32_t queries_max = 1024;
constexpr std::uint32_t ticks_per_heartbeat = 5;
/// The groups that may have a batch in flight, however busy the node is.
constexpr std::size_t places_per_thread = 32;
constexpr std::size_t simulated_places = 2;

constexpr int exit_broken_promise = 4;

actors::thread_shares simulated_load() {
  return {.running = 1, .waiting = 0};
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

/// A server has applied the same rule to all its ports, with the names of its flags.
std::optional<start_failure> check_listen_address(const node_options& options) {
  using actors::missing_protection;
  const auto missing = actors::missing_protection_at(
      options.listen, options.tls ? options.tls->settings() : actors::tls_settings{},
      options.check_client != nullptr);
  if (options.insecure_listen || missing == missing_protection::none) return std::nullopt;
  const char* const needed = missing == missing_protection::authentication
                                 ? "node_options::check_client"
                                 : "node_options::tls in the mode all";
  return start_failure{"listen", "'" + options.listen + "' is beyond loopback, which requires " +
                                     needed +
                                     "; set that, or node_options::insecure_listen if the network "
                                     "itself is trusted"};
}

}  // namespace

node::internals::internals(node_options o, node_simulator* simulator)
    : options(std::move(o)),
      threads(actors::threads_or_default(options.threads)),
      io(static_cast<int>(threads)),
      simulator_(simulator) {
  fatal = [this](const std::string& why) { give_up(why, exit_broken_promise); };
  make_link = [this](raft::node_id peer, const actors::ticker_actor& ticker) {
    return link_to(peer, ticker);
  };
  // On its own thread: it may wait for a removal, which waits for the cluster keeper.
  add_stand_in = [this](const std::string& group) {
    actors::spawn_blocking(*system_, [this, group] { start_stand_in(group); });
  };
  // The registry begins after the listener and ends before it.
  node_left = [this] {
    protection_->review();
    if (simulator_ != nullptr) return simulator_->review_members();
    listener->review_members();
  };
}

node::internals::~internals() {
  stop();
  // Processors may use the actors and sockets of this node, and the lock of its directory has to
  // outlast the files that are open there.
  if (others) others->stop_serving();
  specs.clear();
  states.reset();
  log.reset();
}

std::optional<start_failure> node::internals::start() {
  if (auto failed = check()) return failed;
  if (auto failed = open_stores()) return failed;
  if (auto failed = open_roster()) return failed;
  if (auto failed = open_protection()) return failed;

  facts = make_facts();
  backend = std::make_shared<groups::local_backend>(facts, groups);
  cluster = groups::make_cluster_directory(backend);
  apps = std::make_shared<groups::app_table>();
  placement = groups::make_directory_placement(*this);
  backend->route_to_shards(*this);
  others = std::make_shared<groups::neighbours>(facts, links);
  groups::serve_peer_reports(*others, *this);
  groups::serve_addresses(*others, *this);
  time = std::make_shared<groups::node_clock>(facts->self, others);
  monitors = std::make_shared<actors::apply_monitors>(options.data_directory + "/faults",
                                                      actors::identity_of_this_process());
  actors::report_processor_crashes();
  reports = groups::serve_replica_watch(*others, directory_->birth() + incarnation);

  actors::register_messages(config_);
  groups::register_messages(config_);
  if (simulator_ != nullptr) {
    simulator_->configure(config_);
    // Work takes no virtual time, so a simulated node always counts as busy.
    turns = std::make_shared<groups::batch_limiter>(simulated_places, [] { return 1.0; });
  } else {
    turns =
        std::make_shared<groups::batch_limiter>(places_per_thread * threads, actors::thread_load);
    actors::install_doorbell(io);
    actors::install_client_loops(io, threads);
    actors::run_on(config_, io, threads);
  }
  system_ = std::make_unique<caf::actor_system>(config_);
  backend->start_timer(*system_);
  pace = groups::share_pace(*others, *this,
                            simulator_ != nullptr ? simulated_load : actors::thread_load_parts,
                            [system = system_.get()] { return system->clock().now(); });
  queries = std::make_shared<groups::query_pool>(*system_, options.query_threads, queries_max);
  figures->queues->add("scanning_queries", queries_max, queries->waiting());
  carrier = std::make_shared<groups::channel_carrier>(backend, queries);
  groups::serve_pause(*others, {carrier, &carrier->pause},
                      [system = system_.get()] { return system->clock().now(); });
  groups::serve_reports(*others, *this, *system_, options.data_directory);
  start_io();
  replica_waker_.start(*system_, *this);
  watchers.start(*system_, facts);
  start_content_checker();
  changer = std::make_shared<groups::group_changer>(*this, backend, others);
  if (auto failed = listen()) return failed;
  groups::add_cluster_actors(*this);
  start_registry();
  start_replica_keeper();
  changer->start(*system_, replicas);
  start_disk_keeper();
  groups::start_planner(planner_, *system_, *this, others);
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
  known->node_log_bytes_max = options.node_log_bytes_max;
  known->zone = options.zone;
  known->weight = options.weight;
  return known;
}

std::optional<start_failure> node::internals::check() {
  using persistence::worded;
  if (!options.members.contains(options.id)) {
    if (options.id.is_none()) {
      return start_failure{
          "members", "node_options::id is not set; give this node's key in node_options::members"};
    }
    return start_failure{
        "members",
        "node " + to_string(options.id) +
            worded(" is not among the members; add it as " + to_string(options.id) + "=host:port",
                   " is not in node_options::members; add it with its host:port")};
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
        worded("must be at least twice heartbeat-ms (",
               "node_options::election_timeout must be at least twice node_options::heartbeat (") +
            std::to_string(options.heartbeat.count()) +
            worded(")", " ms), which must be positive")};
  }
  if (options.election_priority < 1 || options.election_priority > 4) {
    return start_failure{"election-priority", std::to_string(options.election_priority) +
                                                  " is not 1 (leads last) to 4 (leads first)"};
  }
  if (options.level_max < codec::oldest_live_level) {
    return start_failure{"level-max",
                         worded("the value", "node_options::level_max") + " is " +
                             std::to_string(static_cast<std::uint32_t>(options.level_max)) +
                             ", but this version cannot hold a cluster below feature level " +
                             std::to_string(static_cast<std::uint32_t>(codec::oldest_live_level)) +
                             "; raise it, or leave it unset"};
  }
  if (options.tls && options.tls->settings().certificate.empty()) {
    return start_failure{"tls-certificate", "is not set, and a node with TLS needs one"};
  }
  if (auto failed = check_listen_address(options)) return failed;
  if (options.quiesce_after.count() < 0) {
    return start_failure{"quiesce-after-ms", "must not be negative; 0 means never"};
  }
  if (options.disk_stall_max.count() < 0) {
    return start_failure{"disk-stall-max-ms", "must not be negative; 0 means never"};
  }
  if (options.data_directory.empty()) {
    return start_failure{"data-dir", worded("the path", "node_options::data_directory") +
                                         " is empty; give the directory for this node's data"};
  }
  std::error_code failed;
  const auto found = std::filesystem::status(options.data_directory, failed);
  if (failed == std::errc::not_a_directory || (exists(found) && !is_directory(found))) {
    return start_failure{"data-dir", options.data_directory +
                                         " is a file, or below one; give a directory" +
                                         worded("", " as node_options::data_directory")};
  }
  return std::nullopt;
}

void node::internals::before_waiting() {
  if (simulator_ != nullptr) simulator_->run_actors();
}

void node::internals::start_io() {
  if (simulator_ != nullptr) return simulator_->attach(*system_);
  work_.emplace(io.get_executor());
  for (std::size_t i = 0; i < threads; ++i) {
    io_threads_.emplace_back([this] {
      actors::this_thread_role() = {.owner = &io, .is_io_thread = true};
      actors::run_handlers(io);
    });
  }
}

void node::internals::start_content_checker() {
  checker_ = std::make_shared<groups::content_checker>(
      *system_, *this, std::bind_front(&groups::local_backend::control, backend));
  monitors->on_comparison([this](raft::group_id group) { checker_->reached(group); });
  others->serve(std::string(groups::hash_question),
                [this](const raft::bytes& request, completion done) {
                  checker_->respond(request, std::move(done));
                });
}

void node::internals::start_registry() {
  std::unique_lock lock(guard_);
  if (stopping_) return;
  auto fresh = groups::spawn_registry(*system_, *this, *this);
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
  if (auto why = check_name(spec); why.code != error_code::ok) return why;
  std::unique_lock turn(adding_);
  if (const auto app = apps->find(spec.name)) {
    if (app->registration != 0) {
      return {error_code::duplicate_group, groups::describe_name_conflict(spec.name), {}};
    }
    const std::string what = app->is_kind() ? "a kind" : "an app";
    return {
        error_code::duplicate_group, "this node already has " + what + " '" + spec.name + "'", {}};
  }
  if (monitors->declared(spec.id).highest == 0) monitors->declare(spec.id, {});  // had a stand-in
  return add_to_registry(std::move(spec), std::move(turn));
}

void node::internals::start_stand_in(const std::string& name) {
  std::unique_lock turn(adding_);
  const auto id = codec::group_id_of(name);
  // A program that has declared versions is about to add the group.
  const bool is_expected = monitors->declared(id).highest > 1;
  if (!codec::is_valid_group_name(name) || groups->find(id) || is_expected) return;
  if (const auto app = apps->find(name); app && app->registration != 0) return;
  actors::log_info(
      "group {}: other nodes use it; storing its log until this program has its processor", name);
  monitors->declare(id, {0, 0});
  const auto absent = std::make_shared<absent_processor>(name);
  add_to_registry({.name = name,
                   .id = id,
                   .make_processor = groups::host_maker(absent, queries),
                   .is_stand_in = true},
                  std::move(turn));
}

/// Requires guard_. Whether a group is still a stand-in is read from the specs, because the
/// registry may be behind.
error node::internals::check_unused(const groups::group_spec& spec) const {
  if (const auto taken = groups->find(spec.id)) {
    const auto last = std::find_if(specs.rbegin(), specs.rend(),
                                   [&](const auto& each) { return each.id == spec.id; });
    if (last != specs.rend() && last->is_stand_in && last->name == spec.name) return {};
    return {
        error_code::duplicate_group, "The Raft Group [" + taken->name() + "] is already used", {}};
  }
  if (!groups->find(spec.name)) return {};
  return {error_code::duplicate_group, "this node already has a group '" + spec.name + "'", {}};
}

/// The result does not depend on the registry's reply: the registry adopts the entry, and if it
/// exits first, its successor finds the group in `specs`.
error node::internals::add_to_registry(groups::group_spec spec, std::unique_lock<std::mutex> turn) {
  stored->claim(spec.name);
  std::unique_lock lock(guard_);
  if (!registry_) return {error_code::shutting_down, "the node is stopping", {}};
  if (auto why = check_unused(spec); why.code != error_code::ok) return why;
  auto entry = groups->find(spec.id);
  if (!entry) entry = std::make_shared<groups::group_entry>(spec.name, spec.id);
  const auto stand_in = entry->actor();
  entry->describe(spec);
  groups->put(entry);
  specs.push_back(spec);
  const auto running = *registry_;
  lock.unlock();
  if (actors::this_thread_role().is_io_thread) {
    actors::send(running, groups::add_group{std::move(spec)});
    // The registry restarts a stand-in too, but the caller's next request could get there first.
    if (stand_in) actors::kill(*stand_in);
    return {};
  }
  caf::scoped_actor asking{*system_};
  auto answer =
      asking->request(running, std::chrono::seconds(10), groups::add_group{std::move(spec)});
  turn.unlock();
  before_waiting();
  answer.receive([](const groups::added&) {}, [](const caf::error&) {});
  return {};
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
  before_waiting();
  auto why = outcome.get();
  if (why.code == error_code::ok) nodes_->forget(group);
  return why;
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
  before_waiting();
  waiting->wait_for(*last);
}

void node::internals::end_backups() {
  const std::lock_guard lock(backups_guard);
  if (const auto stop_them = std::exchange(stop_backups, {})) stop_them();
  backups.reset();
}

void node::internals::stop() {
  {
    std::lock_guard lock(guard_);
    if (std::exchange(stopped_, true)) return;
  }
  if (changer) changer->stop();
  if (backend) backend->stop();
  if (checker_) checker_->stop();
  planner_.stop_and_wait();
  replica_waker_.stop();
  watchers.stop();
  disk.stop();
  if (backend) backend->stop_timer();
  if (replicas) replicas->stop();
  end_registry();
  listener.reset();
  for (const auto& entry : groups->all()) entry->set_actor(std::nullopt);
  for (const auto& child : children->take()) {
    actors::kill(child);
  }
  links->clear();
  keeper->set(std::nullopt);
  peer_table_keeper.set(std::nullopt);
  intake->set(std::nullopt);
  router->set(std::nullopt);
  snapshotter->set(std::nullopt);
  if (queries) queries->stop();
  for (const auto& entry : groups->all()) {
    if (auto* const gate = entry->gate()) gate->stop();
  }
  if (apps) {
    for (const auto& app : apps->all()) app->stop();
  }
  before_waiting();
  if (system_) system_->await_all_actors_done();
  actors::stop_client_loops(io);
  work_.reset();
  io.stop();
  for (auto& t : io_threads_) t.join();
  io_threads_.clear();
  if (simulator_ == nullptr) actors::finish_handlers(io);
  settle();
}

void node::internals::settle() {
  if (!states) return;
  if (const auto flushed = states->flush(); !flushed.ok()) {
    actors::log_warning("flushing the state store failed: {}", flushed.message());
  }
}

}  // namespace troupe
