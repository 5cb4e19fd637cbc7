#include "durable/host/shard_host.hpp"

#include <algorithm>
#include <utility>

#include "actors/contained.hpp"
#include "actors/deadline.hpp"
#include "actors/logging.hpp"
#include "durable/host/clock_exchange.hpp"
#include "durable/host/hosted_app.hpp"

namespace troupe::durable {
namespace {

constexpr auto app_level = codec::group_level::third;
/// How often to look for what sends no notice: the first clock samples, and a new active version.
constexpr std::uint64_t recheck_ms = 50;

/// Null once the node is gone; `done` then has the error.
std::shared_ptr<groups::local_backend> backend_for(const host_services& node,
                                                   const completion& done) {
  auto backend = node.backend.lock();
  if (!backend) {
    done(raft::unexpected(error{error_code::shutting_down, "the node has stopped", {}}));
  }
  return backend;
}

waiting_polls::query_sender query_sender_for(const host_services& node, const std::string& group) {
  return [node, group](raft::bytes request, const query_options& options, completion done) {
    if (const auto backend = backend_for(node, done)) {
      backend->query(group, std::move(request), options, std::move(done));
    }
  };
}

}  // namespace

shard_host::shard_host(std::shared_ptr<const app_definition> app, std::string feature,
                       host_services node)
    : app_(std::move(app)),
      feature_(std::move(feature)),
      node_(std::move(node)),
      clocks_(std::make_shared<voter_clocks>(node_.facts->self)),
      polls_(std::make_shared<waiting_polls>(
          waiting_polls_max, query_sender_for(node_, app_->name),
          [actor = actor_] { actor->wake(); }, node_.client_memory)) {}

void shard_host::start(caf::actor_system& system) {
  actor_->start(system, [self = shared_from_this()] {
    std::chrono::milliseconds pause{voter_clocks::sample_interval_ms};
    // The driver may have lost a request or an attempt. A new one finds its work in the shard.
    if (!actors::contained("a shard's driver", [&] { pause = self->take_turn(); })) {
      self->work_.reset();
    }
    return pause;
  });
}

void shard_host::stop() {
  actor_->stop();
  polls_->release();
  effects_.stop();
}

// ---- requests ----------------------------------------------------------------------------------

void shard_host::propose(const shard_command& command, const propose_options& options,
                         completion done) {
  if (const auto backend = backend_for(node_, done)) {
    backend->propose(app_->name, raft::bytes(encode(command)), options, std::move(done));
  }
}

void shard_host::query(const shard_query& query, const query_options& options, completion done) {
  if (const auto backend = backend_for(node_, done)) {
    backend->query(app_->name, raft::bytes(encode(query)), options, std::move(done));
  }
}

bool shard_host::may_wait(const poll_query& query) const {
  // The shard rejects the actor at once, and the poll table must not keep names of any length.
  return query.wait_ms != 0 &&
         query.actor.type.size() + query.actor.key.size() <= 2 * key_bytes_max;
}

std::function<void()> shard_host::poll(const poll_query& query, const query_options& options,
                                       completion done) {
  if (!may_wait(query)) {
    this->query(query, options, std::move(done));
    return {};
  }
  return polls_->add(query, static_cast<std::uint64_t>(bounded(options.timeout).count()),
                     read_local_time().monotonic_ms, std::move(done));
}

bool shard_host::hold_query(const raft::bytes& request, const query_options& options,
                            completion& done) {
  if (operation_of(request.view()) != operation::poll) return false;
  auto decoded = decode_query(request.view());
  const auto* const held = decoded ? std::get_if<poll_query>(&*decoded) : nullptr;
  if (held == nullptr || !may_wait(*held)) return false;
  poll(*held, options, std::move(done));
  return true;
}

error shard_host::stamp(std::vector<raft::bytes>& commands) {
  const auto replica = view();
  if (auto why = check_level(replica.agreement); why.code != error_code::ok) return why;
  const leader_stamp now{read_clock(replica).time_ms, replica.agreement.lineage};
  if (now.time_ms == 0) return {error_code::no_leader, "cluster time is unknown", {}};
  for (auto& command : commands) {
    if (!needs_stamp(command.view())) continue;
    std::string stamped(command.view());
    set_stamp(stamped, now);
    command = raft::bytes(std::move(stamped));
  }
  return {};
}

/// no_leader: the level rises as soon as all nodes are connected. refused: it needs an operator.
error shard_host::check_level(const codec::agreement& agreement) const {
  if (agreement.level >= app_level) return {};
  const auto& facts = *node_.facts;
  const auto others = node_.nodes->others();
  const bool knows_all = std::ranges::all_of(others, &groups::neighbours::other::is_connected);
  const auto possible = knows_all ? facts.nodes->common_level(facts.level_max) : facts.level_max;
  if (possible >= app_level) {
    return {error_code::no_leader, "waits for all nodes to agree on feature level 2", {}};
  }
  return {error_code::refused,
          feature_ + " needs feature level 2. Upgrade every node, and start it without --level-max",
          {}};
}

clock_reading shard_host::read_clock(const replica_view& replica) {
  const auto now = clocks_->read(read_local_time(), replica.status ? replica.status->now_ms : 0);
  if (now.has_jumped) {
    actors::log_warning("group {}: the clock moved forward by over an hour", app_->name);
  }
  const std::lock_guard lock(mutex_);
  const auto before = std::exchange(last_reading_, now).state;
  if (now.state == clock_state::disagreeing && before != now.state) {
    actors::log_warning("group {}: the clocks of the connected voters disagree; synchronize them",
                        app_->name);
  }
  return now;
}

// ---- the replica -------------------------------------------------------------------------------

shard_host::replica_view shard_host::view() const {
  const std::lock_guard lock(mutex_);
  return view_;
}

clock_reading shard_host::last_reading() const {
  const std::lock_guard lock(mutex_);
  return last_reading_;
}

std::shared_ptr<actors::apply_monitor> shard_host::monitor() const {
  const auto groups = node_.groups.lock();
  const auto entry = groups ? groups->find(app_->name) : nullptr;
  return entry ? entry->monitor() : nullptr;
}

void shard_host::agreed(const codec::agreement& on) {
  std::unique_lock lock(mutex_);
  // A replica that restarts may report an earlier state again.
  view_.agreement.level = std::max(view_.agreement.level, on.level);
  if (on.lineage != 0) view_.agreement.lineage = on.lineage;
  lock.unlock();
  actor_->wake();
}

void shard_host::configured(const std::vector<raft::node_id>& voters) {
  clocks_->set_voters(voters);
  actor_->wake();
}

void shard_host::set_leading(bool is_leading) {
  std::unique_lock lock(mutex_);
  view_.is_leading = is_leading;
  if (is_leading) ++view_.drivers;
  lock.unlock();
  actor_->wake();
}

void shard_host::observe(const shard_status& status, bool is_reloaded) {
  std::unique_lock lock(mutex_);
  view_.status = status;
  // A restore can lower the position, and a driver ignores a status that seems older.
  if (is_reloaded) ++view_.drivers;
  const bool is_leading = view_.is_leading;
  lock.unlock();
  if (is_leading) actor_->wake();
}

// ---- background work ---------------------------------------------------------------------------

std::chrono::milliseconds shard_host::take_turn() {
  const auto replica = view();
  const auto monotonic_ms = read_local_time().monotonic_ms;
  const auto cluster_ms = read_clock(replica).time_ms;
  // Without a time there are no calls, so sample more often until there is one.
  const bool may_sample = replica.agreement.level >= app_level;
  const auto interval_ms =
      may_sample && cluster_ms == 0 ? recheck_ms : voter_clocks::sample_interval_ms;
  if (monotonic_ms >= next_sample_ms_ || next_sample_ms_ - monotonic_ms > interval_ms) {
    if (may_sample) sample_clocks(*node_.nodes, clocks_);
    next_sample_ms_ = monotonic_ms + interval_ms;
  }
  const auto next_ms = std::min(next_sample_ms_, polls_->run(monotonic_ms));
  const auto pause_ms = next_ms - std::min(next_ms, monotonic_ms);
  return std::chrono::milliseconds(std::min(pause_ms, drive(replica, cluster_ms)));
}

/// Returns the time until the driver needs another turn.
std::uint64_t shard_host::drive(const replica_view& replica, std::uint64_t now_ms) {
  if (!replica.is_leading || replica.drivers != work_driver_) work_.reset();
  const auto watched = replica.is_leading ? monitor() : nullptr;
  if (!watched || !replica.status || replica.agreement.level < app_level || now_ms == 0) {
    return never_ms;
  }
  if (!work_) {
    work_.emplace(services_for_leader(), effects_, replica.agreement.lineage);
    work_driver_ = replica.drivers;
  }
  const bool may_upgrade = replica.status->schema_version < app_->version;
  const auto active = may_upgrade ? watched->facts().version.active : app_->version;
  const auto wake_ms = work_->run(status_for_driver(replica), active, now_ms);
  return std::min(wake_ms - std::min(wake_ms, now_ms), may_upgrade ? recheck_ms : never_ms);
}

leader_services shard_host::services_for_leader() {
  auto send = [node = node_, group = app_->name](driver_request request, completion done) {
    const auto backend = backend_for(node, done);
    if (!backend) return;
    raft::bytes bytes(std::move(request.bytes));
    if (request.is_query) {
      return backend->query(group, std::move(bytes), {.consistency = consistency::local},
                            std::move(done));
    }
    // Not forwarded: the next leader has its own driver.
    backend->propose(group, std::move(bytes), {}, false, std::move(done));
  };
  // stop() waits for the effects, so they may use `this`.
  return {app_, std::move(send), [actor = actor_] { actor->wake(); },
          [this](const auto& effect, const auto& outcome) { attempted(effect, outcome); }};
}

}  // namespace troupe::durable
