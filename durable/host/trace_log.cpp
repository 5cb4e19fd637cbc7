#include "durable/host/trace_log.hpp"

#include <array>
#include <chrono>
#include <mutex>

#include "actors/logging.hpp"
#include "durable/trace_link.hpp"
#include "groups/requests/write_trace.hpp"
#include "troupe/app.hpp"

namespace troupe::durable {
namespace {

bool may_log_span() {
  static std::mutex counting;
  static std::chrono::steady_clock::time_point second_ends;
  static unsigned lines = 0;
  const auto now = std::chrono::steady_clock::now();
  const std::lock_guard lock(counting);
  if (now >= second_ends) {
    second_ends = now + std::chrono::seconds{1};
    lines = 0;
  }
  return ++lines <= trace_lines_per_second_max;
}

}  // namespace

void log_traced_handler(const std::string& app, const handler_report& handled) {
  const auto parent = parent_in(handled.trace);
  if (!parent || !is_sampled(handled.trace) || !may_log_span()) return;
  constexpr std::array results{"returned", "rejected", "failed"};
  actors::log_info("trace {} span {} parent {} {} {}/{}.{}: waited {} ms; {}", parent->trace_id,
                   hex_of_number(handled.span), parent->span_id,
                   handled.kind ? name_of(*handled.kind) : "call", app, handled.actor.type,
                   handled.name, handled.delay_ms,
                   results.at(static_cast<std::size_t>(handled.how)));
}

attempt_result run_traced_attempt(const app_definition& app, const effect_attempt& effect,
                                  attempt current) {
  const auto parent = parent_in(effect.trace);
  if (!parent || !is_sampled(effect.trace)) {
    current.traceparent = traceparent_in(effect.trace);
    return run_attempt(app, effect, current);
  }
  groups::write_trace span(
      *parent,
      "effect " + app.name + '/' + effect.name + " attempt " + std::to_string(effect.number),
      std::chrono::steady_clock::now());
  current.traceparent = codec::encode_traceparent(span.context());
  auto outcome = run_attempt(app, effect, current);
  if (may_log_span()) {
    span.answered(outcome.should_retry ? "with an exception" : name_of(outcome.failure.code));
  }
  return outcome;
}

}  // namespace troupe::durable
