#include "durable/host/shard_gate.hpp"

#include <algorithm>
#include <utility>

#include "actors/contained.hpp"
#include "actors/deadline.hpp"
#include "actors/logging.hpp"
#include "codec/group_name.hpp"
#include "durable/host/hosted_app.hpp"
#include "groups/time/clock_exchange.hpp"

namespace troupe::durable {
namespace {

/// Short, because the next attempt is harmless and may find a new leader.
constexpr std::chrono::seconds delivery_timeout{3};

std::shared_ptr<shard_clock> clock_for(const app_definition& app, const std::string& group,
                                       const host_services& node, std::function<void()> wake) {
  return app.has_tenants() ? make_shared_clock(node.time, std::move(wake))
                           : make_own_clock(node.time, node.facts->self, group, std::move(wake));
}

}  // namespace

shard_gate::shard_gate(std::shared_ptr<const app_definition> app, std::string group,
                       host_services node, shared_capacity shared)
    : app_(std::move(app)),
      group_(std::move(group)),
      node_(std::move(node)),
      shared_(std::move(shared)),
      clock_(clock_for(*app_, group_, node_, [loop = loop_] { loop->wake(); })),
      polls_(std::make_shared<waiting_polls>(
          [node = node_, group = group_](raft::bytes request, const auto& options, auto done) {
            node.query(group, std::move(request), options, std::move(done));
          },
          [loop = loop_] { loop->wake(); })) {
  if (app_->has_tenants()) view_.floor = codec::level_of(codec::feature::tenant_apps);
}

void shard_gate::start(caf::actor_system& system) {
  clock_->start(system);
  loop_->start(system, [self = shared_from_this()](actors::loop_actor::time_point now) {
    auto pause_ms = groups::clock_samples::interval_ms;
    // The driver may have lost a request or an attempt. A new one finds its work in the shard.
    if (!actors::contained("a shard's driver", [&] { pause_ms = self->take_turn(); })) {
      const std::lock_guard lock(self->work_mutex_);
      self->work_.reset();
    }
    if (pause_ms == never_ms) return actors::loop_actor::idle;
    return now + std::chrono::milliseconds(pause_ms);
  });
}

void shard_gate::stop() {
  clock_->stop();
  loop_->stop();
  // Not shutting_down, which ends a watch: the shard may only have moved.
  polls_->release(error_code::no_leader);
}

// ---- requests ----------------------------------------------------------------------------------

void shard_gate::propose(const shard_command& command, const propose_options& options,
                         completion done) {
  node_.propose(group_, raft::bytes(encode(command)), options, std::move(done));
}

void shard_gate::query(const shard_query& query, const query_options& options, completion done) {
  node_.query(group_, raft::bytes(encode(query)), options, std::move(done));
}

shard_gate::screened shard_gate::screen_command(raft::bytes command, const std::string& user) {
  auto decoded = decode_command(command.view());
  if (!decoded) return raft::unexpected(decoded.error());
  auto& sent = decoded->command;
  if (auto* const call = std::get_if<call_command>(&sent)) {
    if (call->caller == user) return command;
    call->caller = user;
    return raft::bytes(encode(sent));
  }
  const bool is_of_operator = std::holds_alternative<resolve_command>(sent) ||
                              std::holds_alternative<reset_time_command>(sent) ||
                              std::holds_alternative<start_command>(sent);
  if (is_of_operator) return command;
  return raft::unexpected(
      error{error_code::refused, "only the app's leader may propose this operation", {}});
}

shard_gate::screened shard_gate::screen_query(raft::bytes request, const std::string& user) {
  auto decoded = decode_query(request.view());
  if (!decoded) return raft::unexpected(decoded.error());
  auto* const query = std::get_if<actor_query>(&*decoded);
  if (query == nullptr || query->caller == user) return request;
  query->caller = user;
  return raft::bytes(encode(*decoded));
}

bool shard_gate::may_wait(const poll_query& query) const {
  // The shard rejects the actor at once, and the poll table must not keep names of any length.
  return query.wait_ms != 0 &&
         query.actor.type.size() + query.actor.key.size() <= 2 * key_bytes_max;
}

std::function<void()> shard_gate::poll(const poll_query& query, const query_options& options,
                                       completion done) {
  if (!may_wait(query)) {
    this->query(query, options, std::move(done));
    return {};
  }
  return polls_->add(query, static_cast<std::uint64_t>(bounded(options.timeout).count()),
                     groups::read_local_time().monotonic_ms, std::move(done));
}

bool shard_gate::is_wait(std::string_view query) const {
  if (operation_of(query) != operation::poll) return false;
  const auto decoded = decode_query(query);
  return decoded && may_wait(std::get<poll_query>(*decoded));
}

std::function<void()> shard_gate::hold_wait(const raft::bytes& request,
                                            const query_options& options, const completion& done) {
  return poll(std::get<poll_query>(decode_query(request.view()).value()), options, done);
}

error shard_gate::stamp(std::vector<raft::bytes>& commands) {
  std::unique_lock lock(mutex_);
  const bool is_live = view_.is_live();
  const auto lineage = view_.agreement.lineage;
  lock.unlock();
  if (!is_live) return {error_code::no_leader, group_ + ' ' + std::string(not_live_text), {}};
  const leader_stamp now{cluster_time_ms(), lineage};
  if (now.time_ms == 0) {
    node_.time->want_samples(true);
    return {error_code::no_leader, "cluster time is unknown", {}};
  }
  for (auto& command : commands) {
    if (!needs_stamp(command.view())) continue;
    std::string stamped(command.view());
    set_stamp(stamped, now);
    command = raft::bytes(std::move(stamped));
  }
  return {};
}

bool shard_gate::finishes_deletion(std::string_view command) const {
  const auto what = operation_of(command);
  if (what != operation::tick) return what == operation::deliver;
  // A follower's status may be older than the entry. With rows to erase, a tick is always due.
  const auto replica = view();
  return !replica.is_leading ||
         (replica.status && replica.status->next_tick_ms == replica.status->now_ms);
}

// ---- the replica -------------------------------------------------------------------------------

shard_gate::replica_view shard_gate::view() const {
  const std::lock_guard lock(mutex_);
  return view_;
}

std::shared_ptr<actors::apply_monitor> shard_gate::monitor() const {
  const auto entry = node_.entry_of(group_);
  return entry ? entry->monitor() : nullptr;
}

void shard_gate::agreed(const codec::agreement& on) {
  std::unique_lock lock(mutex_);
  // A replica that restarts may report an earlier state again.
  view_.agreement.level = std::max(view_.agreement.level, on.level);
  if (on.lineage != 0) view_.agreement.lineage = on.lineage;
  lock.unlock();
  loop_->wake();
}

void shard_gate::configured(const raft::configuration& members) {
  clock_->set_voters(members.voters);
  loop_->wake();
}

void shard_gate::set_leading(bool is_leading) {
  std::unique_lock lock(mutex_);
  view_.is_leading = is_leading;
  if (is_leading) ++view_.drivers;
  lock.unlock();
  loop_->wake();
}

void shard_gate::observe(const shard_status& status, bool is_reloaded) {
  std::unique_lock lock(mutex_);
  const bool has_work = is_reloaded || !view_.status || has_new_work(*view_.status, status);
  view_.status = status;
  clock_->set_shard_time(status.now_ms);
  // A restore can lower the position, and a driver ignores a status that seems older.
  if (is_reloaded) ++view_.drivers;
  const bool is_leading = view_.is_leading;
  lock.unlock();
  if (is_leading && has_work) loop_->wake();
}

// ---- background work ---------------------------------------------------------------------------

/// Returns the time until the next turn, or never_ms.
std::uint64_t shard_gate::take_turn() {
  const auto replica = view();
  const auto monotonic_ms = groups::read_local_time().monotonic_ms;
  const auto cluster_ms = cluster_time_ms();
  node_.time->want_samples(cluster_ms == 0);
  const auto poll_ms = polls_->run(monotonic_ms);
  const auto driver_ms = clock_->wake_at(drive(replica, cluster_ms), cluster_ms);
  return std::min(poll_ms == never_ms ? never_ms : poll_ms - std::min(poll_ms, monotonic_ms),
                  driver_ms);
}

void shard_gate::inspect_work(const std::function<void(const leader_work&)>& read) const {
  const std::lock_guard lock(work_mutex_);
  if (work_) read(*work_);
}

/// Returns the cluster time at which the driver needs another turn.
std::uint64_t shard_gate::drive(const replica_view& replica, std::uint64_t now_ms) {
  const std::lock_guard lock(work_mutex_);
  if (!replica.is_leading || replica.drivers != work_driver_) work_.reset();
  const auto watched = replica.may_work() ? monitor() : nullptr;
  if (!watched) return never_ms;
  if (now_ms == 0) return 0;
  if (!work_) {
    work_.emplace(services_for_leader(), *loop_, *shared_.effects, replica.agreement.lineage);
    work_driver_ = replica.drivers;
  }
  const auto active = active_version(*replica.status, *watched);
  const auto due_ms = work_->run(status_for_driver(replica), active, now_ms);
  const bool can_declare = replica.status->schema_version != 0 || active >= app_->version;
  return can_declare ? due_ms : std::min(due_ms, seek_schema(active, now_ms));
}

/// As far as the driver needs to know it.
std::uint32_t shard_gate::active_version(const shard_status& status,
                                         actors::apply_monitor& watched) {
  if (app_->has_workers || status.schema_version >= app_->version) return app_->version;
  watched.on_new_version([loop = loop_] { loop->wake(); });
  return watched.facts().version.active;
}

/// Returns when to call it again.
std::uint64_t shard_gate::seek_schema(std::uint32_t version, std::uint64_t now_ms) {
  if (std::exchange(sought_version_, version) != version || now_ms >= next_search_ms_) {
    next_search_ms_ = now_ms + 1'000;
    lacks_schema(version);
  }
  return next_search_ms_;
}

leader_services shard_gate::services_for_leader() {
  auto send = [node = node_, app = app_, group = group_](driver_request request, completion done) {
    raft::bytes bytes(std::move(request.bytes));
    if (request.is_query) {
      node.query(group, std::move(bytes), {.consistency = consistency::local}, std::move(done));
    } else if (request.to_shard) {
      node.propose(codec::shard_group_name(app->name, *request.to_shard, app->shard_count),
                   std::move(bytes), {delivery_timeout, {}}, std::move(done));
    } else if (const auto backend = node.backend_for(done)) {
      codec::request command;
      command.group = group;
      command.timeout_ms = static_cast<std::uint32_t>(propose_options().timeout.count());
      command.data = std::move(bytes);
      // A peer's request is not forwarded: the next leader has its own driver.
      backend->submit(std::move(command), {groups::request_source::peer}, std::move(done));
    }
  };
  return {app_, group_, std::move(send),
          [weak = weak_from_this()](const auto& effect, const auto& outcome) {
            if (const auto self = weak.lock()) self->attempted(effect, outcome);
          }};
}

}  // namespace troupe::durable
