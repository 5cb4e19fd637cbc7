#include "http/actors/app_metrics.hpp"

#include <algorithm>
#include <cmath>
#include <limits>
#include <map>
#include <span>
#include <string>
#include <utility>

#include "durable/host/worker_host.hpp"
#include "http/actors/app_status.hpp"

namespace troupe::http {

namespace {

using metrics::counter;
using metrics::gauge;
using metrics::number;

constexpr double no_series = std::numeric_limits<double>::quiet_NaN();

/// The shards of an app that have a replica on this node.
struct local_app : durable::shard_report, durable::app_report {
  local_app(const durable::hosted_app& app, durable::app_report report, const node_status& here)
      : shard_report(local_total_of(report)), app_report(std::move(report)) {
    const auto& defined = app.definition();
    // One tenant without a leader does not stop the app, and the kind's metrics count it.
    has_leaders =
        app.has_tenants() || std::ranges::none_of(here.groups, [&defined](const group_status& g) {
          return g.app == defined.name && (!g.available || g.core.soft.leader.is_none());
        });
    // Prometheus sees no increase in a counter that begins above zero, as on a new leader.
    for (const auto& [type, actor] : defined.actors) {
      for (const auto& [name, handler] : actor.handlers) {
        if (!handler.is_query) counters.handlers.try_emplace({type, name});
      }
    }
    add_workflows(defined.schema);
    for (const auto& [name, effect] : defined.effects) {
      counters.effects.try_emplace(name);
      counters.overdue_attempts.try_emplace(name);
    }
    if (const auto workers = app.workers()) {
      has_workers = true;
      turns = workers->report();
      active_version = workers->active_version();
      add_worker_handlers(*app.active_schema(shards.empty() ? 0 : shards.front().shard));
    }
  }

  void add_workflows(const durable::schema& described) {
    for (const auto& [type, actor] : described.actors) {
      if (!actor.is_workflow) continue;
      for (const auto* phase : {"completed", "failed"}) {
        counters.ended_runs.try_emplace({type, phase});
      }
    }
  }

  void add_worker_handlers(const durable::schema& active) {
    add_workflows(active);
    for (const auto& [type, actor] : active.actors) {
      counters.handlers.try_emplace({type, "response"});
      if (actor.is_workflow) counters.effects.try_emplace(type);
      for (const auto& [name, handler] : actor.handlers) {
        if (!handler.is_query) counters.handlers.try_emplace({type, name});
      }
    }
  }

  /// No series if the node has no replica from which it could know.
  [[nodiscard]] double flag(bool holds) const {
    if (!holds) return 0;
    return shards.empty() ? no_series : 1;
  }
  [[nodiscard]] bool is_running() const {
    return has_leaders && !is_stopped && shard_report::problem.empty();
  }
  /// Without a replica, the node does not know which version is active.
  [[nodiscard]] double active_workers() const {
    if (shards.empty()) return no_series;
    return static_cast<double>(std::ranges::count_if(turns.workers, [this](const auto& worker) {
      return worker.version == active_version && worker.problem.empty();
    }));
  }

  bool has_leaders = false;
  bool has_workers = false;
  std::uint32_t active_version = 0;
  durable::turns_report turns;
};

double seconds_of(std::uint64_t ms) {
  return number(ms) / 1'000;
}

double age_of(std::uint64_t sent_ms, const local_app& r) {
  return sent_ms == 0 || sent_ms > r.clock.time_ms ? 0 : seconds_of(r.clock.time_ms - sent_ms);
}

constexpr metrics::metric_of<local_app> app_table[] = {
    {"troupe_app_running", "1 if this node's shards are started, have leaders and no problem.",
     gauge, [](const local_app& r) { return r.flag(r.is_running()); }},
    {"troupe_app_clocks_agree", "1 if cluster time is the median of the voters' clocks.", gauge,
     [](const local_app& r) { return r.flag(r.clock.state == groups::clock_state::agreed); }},
    {"troupe_app_actors", "Stored actors.", gauge,
     [](const local_app& r) { return number(r.status.actors); }},
    {"troupe_app_timers", "Pending timers, delayed messages and deadlines.", gauge,
     [](const local_app& r) { return number(r.status.timers); }},
    {"troupe_app_waiting_polls", "Watches that wait on this node.", gauge,
     [](const local_app& r) { return number(r.waiting_polls); }},
    {"troupe_app_oldest_message_seconds", "Age of the oldest queued message.", gauge,
     [](const local_app& r) {
       return std::max(age_of(r.status.oldest_message_ms, r),
                       seconds_of(total_turns_of(r.turns).waiting_ms));
     }},
    {"troupe_app_oldest_outgoing_seconds", "Age of the oldest message for another shard.", gauge,
     [](const local_app& r) { return age_of(r.status.oldest_outgoing_ms, r); }},
    {"troupe_app_undeclared_results", "Effect results that wait for the active version's schema.",
     gauge, [](const local_app& r) { return number(r.status.backlogs.undeclared_results); }},
    {"troupe_app_channel_gaps_total", "Times that messages between shards were lost or repeated.",
     counter, [](const local_app& r) { return number(r.counters.channel_gaps); }},
    {"troupe_app_local_shards", "Shards with a replica on this node.", gauge,
     [](const local_app& r) {
       return number(std::max<std::uint64_t>(r.shards.size(), r.local_tenants));
     }},
    {"troupe_app_timers_fired_total", "Timers that fired.", counter,
     [](const local_app& r) { return number(r.counters.timer_delay.count); }},
    {"troupe_app_timer_delay_seconds_total", "Sum of the times by which timers fired late.",
     counter, [](const local_app& r) { return seconds_of(r.counters.timer_delay.total_ms); }},
    {"troupe_app_messages_delivered_total", "Messages delivered between actors.", counter,
     [](const local_app& r) { return number(r.counters.message_delay.count); }},
    {"troupe_app_message_delay_seconds_total", "Sum of the times that messages were queued.",
     counter, [](const local_app& r) { return seconds_of(r.counters.message_delay.total_ms); }},
    {"troupe_app_dead_letters_total", "Messages, timers and effects that became dead letters.",
     counter, [](const local_app& r) { return number(r.counters.dead_letters); }},
    {"troupe_app_dead_letters_dropped_total", "Dead letters dropped for lack of space.", counter,
     [](const local_app& r) { return number(r.counters.dead_letters_dropped); }},
};

constexpr metrics::metric_of<local_app> worker_app_table[] = {
    {"troupe_app_workers", "Running workers of the active version.", gauge,
     [](const local_app& r) { return r.active_workers(); }},
    {"troupe_app_waiting_actors", "Actors that have work and wait for a turn.", gauge,
     [](const local_app& r) { return number(total_turns_of(r.turns).waiting_actors); }},
    {"troupe_app_retrying_actors", "Actors and runs that retry a handler or a step.", gauge,
     [](const local_app& r) { return number(total_turns_of(r.turns).retrying_actors); }},
    {"troupe_app_longest_retry_seconds", "How long the oldest retried step or handler has failed.",
     gauge, [](const local_app& r) { return seconds_of(total_turns_of(r.turns).retried_ms); }},
    {"troupe_app_running_turns", "Turns and queries that workers have from this node.", gauge,
     [](const local_app& r) { return number(r.turns.running_turns); }},
    {"troupe_app_turns_finished_total", "Turns and queries that ended with a result.", counter,
     [](const local_app& r) { return number(r.turns.finished_turns); }},
    {"troupe_app_turn_seconds_total", "Sum of the times of finished turns, until the commit.",
     counter, [](const local_app& r) { return seconds_of(r.turns.finished_ms); }},
    {"troupe_app_turns_lost_total", "Turns and queries whose worker stopped renewing them.",
     counter, [](const local_app& r) { return number(r.turns.lost_turns); }},
    {"troupe_app_turns_timed_out_total", "Turns and queries that reached their timeout.", counter,
     [](const local_app& r) { return number(r.turns.timed_out_turns); }},
};

constexpr metrics::metric_of<durable::type_work> worker_type_table[] = {
    {"troupe_app_worker_demand", "Actors and runs that have a worker or wait for one.", gauge,
     [](const durable::type_work& w) { return number(w.waiting + w.running); }},
    {"troupe_app_worker_waits", "Actors and runs that wait for a worker.", gauge,
     [](const durable::type_work& w) { return number(w.waiting); }},
    {"troupe_app_longest_worker_wait_seconds", "Age of the longest wait for a worker.", gauge,
     [](const durable::type_work& w) { return seconds_of(w.waiting_ms); }},
    {"troupe_app_type_workers", "Running workers of the active version that serve a type.", gauge,
     [](const durable::type_work& w) { return number(w.workers); }},
};

using named_reports = std::vector<std::pair<std::string, local_app>>;

void add_app_table(std::span<const metrics::metric_of<local_app>> table,
                   const named_reports& reports, bool needs_workers,
                   std::vector<metrics::MetricFamily>& all) {
  for (const auto& row : table) {
    metrics::MetricFamily family{row.name, row.help, row.type, {}};
    for (const auto& [app, report] : reports) {
      const auto value = needs_workers && !report.has_workers ? no_series : row.read(report);
      if (!std::isnan(value)) metrics::add(family, {{"app", app}}, value);
    }
    all.push_back(std::move(family));
  }
}

void add_worker_types(const named_reports& reports, std::vector<metrics::MetricFamily>& all) {
  for (const auto& row : worker_type_table) {
    metrics::MetricFamily family{row.name, row.help, row.type, {}};
    for (const auto& [app, report] : reports) {
      for (const auto& [type, work] : report.turns.types) {
        metrics::add(family, {{"app", app}, {"type", type}}, row.read(work));
      }
    }
    all.push_back(std::move(family));
  }
}

metrics::MetricFamily queue_family(const named_reports& reports, const char* name, const char* help,
                                   std::uint64_t durable::queue_size::* measure) {
  using status = durable::shard_status;
  constexpr std::pair<const char*, durable::queue_size status::*> queues[] = {
      {"messages", &status::messages},
      {"outgoing", &status::outgoing},
      {"effects", &status::effects},
      {"events", &status::events},
      {"idempotency_keys", &status::idempotency_keys},
      {"dead_letters", &status::dead_letters}};
  auto family = metrics::gauges(name, help);
  for (const auto& [app, report] : reports) {
    for (const auto& [queue, size] : queues) {
      metrics::add(family, {{"app", app}, {"queue", queue}}, number(report.status.*size.*measure));
    }
  }
  return family;
}

void add_pauses(const named_reports& reports, std::vector<metrics::MetricFamily>& all) {
  auto counts = metrics::gauges("troupe_app_paused_actors", "Actors that are paused.");
  auto ages = metrics::gauges("troupe_app_longest_pause_seconds", "Age of the longest pause.");
  for (const auto& [app, report] : reports) {
    for (const auto reason : durable::pause_reasons) {
      const auto& paused = report.status.backlogs.paused(reason);
      const metrics::labels with{{"app", app}, {"reason", std::string(name_of(reason))}};
      metrics::add(counts, with, number(paused.count));
      metrics::add(ages, with, age_of(paused.since_ms, report));
    }
  }
  all.push_back(std::move(counts));
  all.push_back(std::move(ages));
}

void add_permit_waits(const named_reports& reports, std::vector<metrics::MetricFamily>& all) {
  auto counts = metrics::gauges("troupe_app_permit_waits", "Steps that wait for a permit.");
  auto ages = metrics::gauges("troupe_app_longest_permit_wait_seconds",
                              "Age of the oldest wait for a permit.");
  for (const auto& [app, report] : reports) {
    const auto& waits = report.status.permit_waits;
    metrics::add(counts, {{"app", app}}, number(waits.count));
    metrics::add(ages, {{"app", app}}, age_of(waits.oldest_ms, report));
  }
  all.push_back(std::move(counts));
  all.push_back(std::move(ages));
}

void add_overdue_attempts(const named_reports& reports, std::vector<metrics::MetricFamily>& all) {
  auto running = metrics::gauges("troupe_app_overdue_attempts",
                                 "Attempts on this node that still run after their deadline.");
  metrics::MetricFamily ever{
      "troupe_app_overdue_attempts_total", "Attempts that passed their deadline.", counter, {}};
  for (const auto& [app, report] : reports) {
    std::map<std::string, std::uint64_t> now;
    for (const auto& [name, count] : report.counters.overdue_attempts) {
      metrics::add(ever, {{"app", app}, {"effect", name}}, number(count));
      now[name] = 0;
    }
    for (const auto& one : report.app_report::overdue_effects) now[one.name] += one.count;
    for (const auto& [name, count] : now) {
      metrics::add(running, {{"app", app}, {"effect", name}}, number(count));
    }
  }
  all.push_back(std::move(running));
  all.push_back(std::move(ever));
}

void add_runs(const named_reports& reports, std::vector<metrics::MetricFamily>& all) {
  auto unfinished = metrics::gauges("troupe_app_runs", "Unfinished runs of workflows.");
  metrics::MetricFamily ended{
      "troupe_app_runs_ended_total", "Runs of workflows that completed or failed.", counter, {}};
  for (const auto& [app, report] : reports) {
    for (const auto& runs : report.status.runs) {
      for (const auto& [phase, count] :
           {std::pair{"running", runs.running}, std::pair{"stuck", runs.stuck}}) {
        metrics::add(unfinished,
                     {{"app", app}, {"phase", phase}, {"version", std::to_string(runs.version)}},
                     number(count));
      }
    }
    for (const auto& [kind, count] : report.counters.ended_runs) {
      metrics::add(ended, {{"app", app}, {"type", kind.first}, {"phase", kind.second}},
                   number(count));
    }
  }
  all.push_back(std::move(unfinished));
  all.push_back(std::move(ended));
}

void add_outcomes(metrics::MetricFamily& family, metrics::labels with,
                  const durable::run_counts& runs) {
  with.push_back({"outcome", {}});
  for (const auto& [outcome, count] :
       {std::pair{"returned", runs.returned}, std::pair{"rejected", runs.rejected},
        std::pair{"failed", runs.failed}}) {
    with.back().value = outcome;
    metrics::add(family, with, number(count));
  }
}

}  // namespace

void add_app_metrics(const std::vector<std::shared_ptr<durable::hosted_app>>& apps,
                     const node_status& node, std::vector<metrics::MetricFamily>& all) {
  if (apps.empty()) return;
  named_reports reports;
  for (const auto& app : apps) {
    reports.emplace_back(app->definition().name, local_app(*app, app->report(), node));
  }

  add_app_table(app_table, reports, false, all);
  add_app_table(worker_app_table, reports, true, all);
  add_worker_types(reports, all);
  all.push_back(queue_family(reports, "troupe_app_queue_items", "Items in an app's queue.",
                             &durable::queue_size::count));
  all.push_back(queue_family(reports, "troupe_app_queue_bytes", "Bytes in an app's queue.",
                             &durable::queue_size::bytes));
  add_pauses(reports, all);
  add_permit_waits(reports, all);
  add_overdue_attempts(reports, all);
  add_runs(reports, all);

  metrics::MetricFamily handlers{
      "troupe_app_handler_runs_total", "Command handlers run as the leader.", counter, {}};
  metrics::MetricFamily effects{
      "troupe_app_effect_attempts_total", "Attempts of effects on this node.", counter, {}};
  for (const auto& [app, report] : reports) {
    for (const auto& [name, runs] : report.counters.handlers) {
      add_outcomes(handlers, {{"app", app}, {"type", name.first}, {"handler", name.second}}, runs);
    }
    for (const auto& [name, runs] : report.counters.effects) {
      add_outcomes(effects, {{"app", app}, {"effect", name}}, runs);
    }
  }
  all.push_back(std::move(handlers));
  all.push_back(std::move(effects));
}

}  // namespace troupe::http
