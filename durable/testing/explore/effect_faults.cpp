#include "durable/testing/explore/effect_faults.hpp"

#include <utility>

#include "durable/testing/explore/entry_text.hpp"
#include "durable/testing/simulated_cluster.hpp"

namespace troupe::durable::explorer {
namespace {

constexpr std::uint32_t effect_latency_ms_max = 20;
/// Enough to commit a result.
constexpr std::chrono::milliseconds effect_commit_time{20};

}  // namespace

effect_faults::effect_faults(const scenario& declared, timeline& events) : events_(events) {
  for (const auto& stub : declared.stubs) stubs_.add_stub(stub);
}

void effect_faults::attempt(simulated_cluster& cluster, std::shared_ptr<const app_definition> app,
                            effect_attempt effect, std::function<void(attempt_result)> done) {
  auto one = std::make_shared<const running>(
      running{cluster, std::move(app), std::move(effect), std::move(done)});
  // It runs even if its node fails meanwhile, like a request that has been sent.
  soon(cluster, [this, one] { begin(one); });
}

void effect_faults::begin(const running_ptr& one) {
  const auto fault = take_fault(one->effect);
  fault ? run_with(*fault, one) : finish(one, run_stub(*one, ""));
}

/// A service gives one verdict for each key: it does not reject a repeat of what it has done, or do
/// what it has rejected. No app could compensate for that.
std::optional<action> effect_faults::take_fault(const effect_attempt& effect) {
  const auto [own, is_first] = lasting_.try_emplace(effect.key);
  auto& fault = own->second;
  auto& waiting = announced_[effect.name];
  if (!fault && !waiting.empty() &&
      (is_first || waiting.front().kind != action_kind::effect_reject)) {
    fault = std::move(waiting.front());
    waiting.pop_front();
  }
  if (!fault || fault->kind == action_kind::effect_reject) return fault;
  const bool counts =
      fault->kind == action_kind::effect_error || fault->kind == action_kind::effect_lost;
  if (!counts || fault->amount <= 1) return std::exchange(fault, std::nullopt);
  --fault->amount;
  return fault;
}

void effect_faults::run_with(const action& fault, const running_ptr& one) {
  const error injected{error_code::refused, "a fault of the explorer", {}};
  const auto length = duration_text(fault.amount);
  if (fault.kind == action_kind::effect_late) {
    note(*one, "is delayed by " + length);
    delay(one, fault.amount, [this, one] { finish(one, run_stub(*one, ", late")); });
  } else if (fault.kind == action_kind::effect_slow) {
    auto result = run_stub(*one, ", but the response takes " + length);
    delay(one, fault.amount, [this, one, result] { finish(one, result); });
  } else if (fault.kind == action_kind::effect_error) {
    note(*one, "fails without running");
    finish(one, {.should_retry = true, .failure = injected});
  } else if (fault.kind == action_kind::effect_lost) {
    run_stub(*one, ", but reports a failure");
    finish(one, {.should_retry = true, .failure = injected});
  } else if (fault.kind == action_kind::effect_repeat) {
    finish(one, run_stub(*one, ""));
    const auto* const defined = one->app->find_effect(one->effect.name);
    if (defined != nullptr && defined->options.at_most_once) return;
    one->cluster.events().after_elapsed(std::chrono::milliseconds(fault.amount),
                                        [this, one] { run_stub(*one, ", as a late repeat"); });
  } else {
    note(*one, "fails permanently without running");
    finish(one, {.failure = injected, .is_rejection = true});
  }
}

attempt_result effect_faults::run_stub(const running& one, const std::string& remark) {
  auto ran = stubs_.run(*one.app, one.effect, one.cluster.now());
  if (!ran) throw misuse{ran.error().message};
  note(one, remark, *ran);
  return *std::move(ran);
}

/// With an empty `result`, the stub has not run.
void effect_faults::note(const running& one, std::string what, attempt_result result) {
  events_.add([app = one.app, effect = one.effect, what = std::move(what),
               result = std::move(result)] {
    const auto type = app->schema.effects.find(effect.name);
    const auto text_of = [&](schema_type schema_effect::*part, const std::string& bytes) {
      return type == app->schema.effects.end() ? ""
                                               : value_text(app->schema, type->second.*part, bytes);
    };
    auto detail = effect.name + text_of(&schema_effect::request, effect.request) + ' ';
    if (result.failure.code != error_code::ok) {
      detail += (result.should_retry ? "throws: " : "is rejected: ") + result.failure.message;
    } else if (!result.value.empty()) {
      const auto value = text_of(&schema_effect::result, result.value);
      detail += value.empty() ? "runs" : "returns" + value;
    }
    return timeline::line{address_text(effect.actor), "(effect)", detail + what};
  });
}

void effect_faults::finish(const running_ptr& one, attempt_result result) {
  soon(one->cluster, [one, result = std::move(result)] { one->done(result); });
}

void effect_faults::delay(const running_ptr& one, std::uint32_t ms, std::function<void()> next) {
  ++delayed_[one->effect.name];
  one->cluster.events().after_elapsed(std::chrono::milliseconds(ms),
                                      [this, one, next = std::move(next)] {
                                        --delayed_[one->effect.name];
                                        next();
                                      });
}

void effect_faults::soon(simulated_cluster& cluster, std::function<void()> next) {
  const auto latency =
      cluster.events().random_delay(random_stream::of_effects(), effect_latency_ms_max);
  active_until_ = std::max(active_until_, cluster.now() + latency + effect_commit_time);
  cluster.events().after(latency, std::move(next));
}

}  // namespace troupe::durable::explorer
