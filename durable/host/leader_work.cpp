#include "durable/host/leader_work.hpp"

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
  constexpr unsigned lines_per_second_max = 100;
  static std::mutex counting;
  static std::chrono::steady_clock::time_point second_ends;
  static unsigned lines = 0;
  const auto now = std::chrono::steady_clock::now();
  const std::lock_guard lock(counting);
  if (now >= second_ends) {
    second_ends = now + std::chrono::seconds{1};
    lines = 0;
  }
  return ++lines <= lines_per_second_max;
}

/// Like run_attempt(). Passes the effect's trace on; if that is sampled, with a span that it logs.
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

leader_work::leader_work(leader_services services, const actors::loop_actor& loop,
                         effect_pool& effects, std::uint64_t origin)
    : effects_(effects),
      services_(std::make_shared<const leader_services>(std::move(services))),
      inbox_(loop),
      driver_(services_->app, {.origin = origin,
                               .slots = effects.slots(),
                               .wake = [to = inbox_] { to.post([](const results&) {}); },
                               .has_jitter = true}) {}

std::uint64_t leader_work::run(const shard_status& status, std::uint32_t active_version,
                               std::uint64_t now_ms) {
  auto [replies, attempts] = inbox_.take();
  driver_.observe(status);
  driver_.set_active_version(active_version);
  for (const auto& [id, outcome] : replies) driver_.completed(id, outcome);
  for (auto& [id, outcome] : attempts) driver_.attempt_finished(id, std::move(outcome));

  auto out = driver_.take_output(now_ms);
  for (auto& request : out.requests) {
    auto done = [to = inbox_, id = request.id](result outcome) {
      to.post([&](results& all) { all.replies.emplace_back(id, std::move(outcome)); });
    };
    services_->send(std::move(request), std::move(done));
  }
  for (auto& effect : out.attempts) start(std::move(effect), status.place.index);
  return out.wake_ms;
}

void leader_work::start(effect_attempt effect, std::uint32_t shard) {
  using std::chrono::milliseconds;
  const milliseconds timeout(effect.timeout_ms);
  effect_pool::job_facts facts{effect.name, shard, effect.id, timeout, services_->group};
  auto job = [to = inbox_, services = services_, timeout, effect = std::move(effect)] {
    const auto now = std::chrono::time_point_cast<milliseconds>(std::chrono::system_clock::now());
    const attempt current{effect.key, effect.number, now + timeout, {}, effect.stop_flag};
    auto outcome = run_traced_attempt(*services->app, effect, current);
    services->attempted(effect, outcome);
    to.post([&](results& all) { all.attempts.emplace_back(effect.id, std::move(outcome)); });
  };
  effects_.run(std::move(facts), std::move(job));
}

}  // namespace troupe::durable
