#include "durable/host/app_counting.hpp"

namespace troupe::durable {

void count_commit(app_counters& counters, const shard_status& before,
                  const commit_summary& summary) {
  counters.dead_letters += summary.dead_letters_added;
  counters.dead_letters_dropped += summary.dead_letters_dropped;
  // A restored state brings its own number of gaps.
  if (!summary.is_reloaded) counters.channel_gaps += summary.status.gaps - before.gaps;
  for (const auto& ended : summary.ended_runs) ++counters.ended_runs[{ended.type, ended.phase}];
  // By workflow, because the names of steps may contain data, and have no bound.
  for (const auto& change : summary.turns.runs) {
    const auto& ended = change.attempts;
    if (ended.returned + ended.rejected + ended.failed == 0) continue;
    auto& attempts = counters.effects[change.run.type];
    attempts.returned += ended.returned;
    attempts.rejected += ended.rejected;
    attempts.failed += ended.failed;
  }
  for (const auto& handled : summary.handlers) {
    auto& runs = counters.handlers[{handled.actor.type, handled.name}];
    switch (handled.how) {
      case handler_report::result::returned:
        ++runs.returned;
        break;
      case handler_report::result::rejected:
        ++runs.rejected;
        break;
      case handler_report::result::failed:
        ++runs.failed;
        break;
    }
    if (!handled.kind || handled.kind == work_kind::effect) continue;
    auto& delay = handled.kind == work_kind::timer ? counters.timer_delay : counters.message_delay;
    ++delay.count;
    delay.total_ms += handled.delay_ms;
  }
}

void count_attempt(app_counters& counters, const effect_attempt& effect,
                   const attempt_result& outcome) {
  auto& runs = counters.effects[effect.name];
  if (outcome.should_retry) {
    ++runs.failed;
  } else if (outcome.failure.code != error_code::ok) {
    ++runs.rejected;
  } else {
    ++runs.returned;
  }
}

void add_counters(app_counters& total, const app_counters& more) {
  const auto add_runs = [](auto& to, const auto& from) {
    for (const auto& [name, runs] : from) {
      auto& sum = to[name];
      sum = {sum.returned + runs.returned, sum.rejected + runs.rejected, sum.failed + runs.failed};
    }
  };
  add_runs(total.handlers, more.handlers);
  add_runs(total.effects, more.effects);
  for (const auto& [name, count] : more.overdue_attempts) total.overdue_attempts[name] += count;
  for (const auto& [kind, count] : more.ended_runs) total.ended_runs[kind] += count;
  for (const auto delay : {&app_counters::timer_delay, &app_counters::message_delay}) {
    (total.*delay).count += (more.*delay).count;
    (total.*delay).total_ms += (more.*delay).total_ms;
  }
  total.dead_letters += more.dead_letters;
  total.dead_letters_dropped += more.dead_letters_dropped;
  total.channel_gaps += more.channel_gaps;
}

}  // namespace troupe::durable
