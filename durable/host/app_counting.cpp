#include "durable/host/app_counting.hpp"

namespace troupe::durable {

void count_commit(app_counters& counters, const commit_summary& summary) {
  counters.dead_letters += summary.dead_letters_added;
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

}  // namespace troupe::durable
