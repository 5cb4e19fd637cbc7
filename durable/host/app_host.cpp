#include "durable/host/app_host.hpp"

#include <utility>

#include "actors/logging.hpp"
#include "durable/host/app_counting.hpp"
#include "durable/host/screening.hpp"
#include "durable/host/trace_log.hpp"

namespace troupe::durable {

app_host::hosted_shard::hosted_shard(app_host& host)
    : shard(host.app(), [&host](const commit_summary& summary) { host.committed(summary); }),
      host_(host) {
  set_query_clock([&host] { return host.cluster_time_ms(); });
}

app_host::app_host(const std::shared_ptr<const app_definition>& app, host_services node)
    : shard_host(app, "app '" + app->name + "'", std::move(node)) {}

std::shared_ptr<processor> app_host::shard_processor() {
  return {shared_from_this(), &shard_};
}

std::shared_ptr<const schema> app_host::active_schema() const {
  return shard_.active_schema();
}

app_host::screened app_host::screen_command(raft::bytes command, const std::string& user) {
  return screen_client_command(std::move(command), user);
}

app_host::screened app_host::screen_query(raft::bytes request, const std::string& user) {
  return screen_client_query(std::move(request), user);
}

void app_host::committed(const commit_summary& summary) {
  std::unique_lock lock(mutex_);
  count_commit(counters_, summary);
  lock.unlock();
  observe(summary.status, summary.is_reloaded);
  polls().committed(summary);
  log_failures(summary);
  for (const auto& handled : summary.handlers) {
    if (!handled.trace.empty() && view().is_leading) log_traced_handler(definition().name, handled);
  }
}

void app_host::log_failures(const commit_summary& summary) const {
  for (const auto& handled : summary.handlers) {
    if (handled.how != handler_report::result::failed) continue;
    if (const auto log = monitor()) {
      log->note_exception("handler " + handled.actor.type + "." + handled.name, handled.exception);
    }
  }
  if (summary.dead_letters_dropped > 0) {
    actors::log_warning("app {}: dropped the {} oldest dead letters for lack of space",
                        definition().name, summary.dead_letters_dropped);
  }
  if (!summary.is_reloaded) return;
  if (const auto conflict = shard_.incompatibility(); conflict.code != error_code::ok) {
    actors::log_error("app {} cannot run: {}", definition().name, conflict.message);
  }
}

void app_host::attempted(const effect_attempt& effect, const attempt_result& outcome) {
  const auto log = outcome.should_retry ? monitor() : nullptr;
  if (log) log->note_exception("effect " + effect.name, outcome.failure.message);
  const std::lock_guard lock(mutex_);
  count_attempt(counters_, effect, outcome);
}

bool app_host::is_unused() const {
  const auto s = view().status;
  return s && s->actors == 0 && s->timers == 0 && s->messages.count == 0 && s->effects.count == 0 &&
         s->events.count == 0 && s->idempotency_keys.count == 0 && s->dead_letters.count == 0;
}

std::string app_host::not_ready() const {
  if (auto conflict = shard_.incompatibility(); conflict.code != error_code::ok) {
    return std::move(conflict.message);
  }
  const auto replica = view();
  auto level = check_level(replica.agreement);
  // Raising the level takes a rolling restart, which waits for each node to be ready.
  if (level.code == error_code::refused) return {};
  if (level.code != error_code::ok) return std::move(level.message);
  const bool is_declared = replica.status && replica.status->schema_version != 0;
  return is_declared ? "" : "waits for its leader to store the schema";
}

app_report app_host::report() const {
  app_report r;
  const auto replica = view();
  r.clock = last_reading();
  std::unique_lock lock(mutex_);
  r.counters = counters_;
  lock.unlock();
  r.status = replica.status.value_or(shard_status{});
  r.is_stopped = r.status.is_stopped(replica.agreement.lineage);
  r.waiting_polls = polls().size();
  r.running_effects = running_effects();
  r.has_schema_conflict = shard_.incompatibility().code != error_code::ok;
  r.problem = check_level(replica.agreement).message;
  if (r.problem.empty()) r.problem = not_ready();
  if (r.problem.empty() && r.clock.time_ms == 0) {
    r.problem = "cluster time is unknown: it needs two connected voters whose clocks agree";
  }
  return r;
}

}  // namespace troupe::durable
