#include "durable/effects/effect_attempt.hpp"

#include <exception>
#include <utility>

#include "actors/logging.hpp"
#include "durable/effects/exception_causes.hpp"
#include "durable/protocol_fields.hpp"
#include "troupe/app.hpp"

namespace troupe::durable {

void catch_permanent_errors(effect_definition& effect) {
  effect.run = [name = effect.name, run = std::move(effect.run)](
                   std::string_view request, const attempt& current) -> encoded_outcome {
    try {
      return run(request, current);
    } catch (const permanent_error& e) {
      // Callers compare a rejection's text, so its causes only go to the log.
      if (const auto causes = causes_of(e); !causes.empty()) {
        actors::log_info("effect {} with key {} failed: {}", name, current.key, e.what() + causes);
      }
      return reject(e.what());
    } catch (const handler_failure& e) {
      return raft::unexpected(error{e.code(), e.what(), {}});
    }
  };
}

attempt_result run_attempt(const app_definition& app, const effect_attempt& effect,
                           const attempt& current) {
  const auto retry = [](std::string why) {
    return attempt_result{true, {error_code::refused, std::move(why), {}}};
  };
  const auto* definition = app.find_effect(effect.name);
  if (definition == nullptr) return retry("this node's program has no effect " + effect.name);
  try {
    auto outcome = definition->run(effect.request, current);
    if (outcome) return {.value = *std::move(outcome)};
    // A handler may pass on a client's error, and an outage must not count as a rejection.
    const auto code = outcome.error().code;
    if (is_retriable(code) || code == error_code::outcome_unknown) {
      return retry(std::move(outcome).error().message);
    }
    return {.failure = as_final(std::move(outcome).error()), .is_rejection = true};
  } catch (const std::exception& e) {
    auto thrown = retry(e.what());
    thrown.causes = causes_of(e);
    return thrown;
  } catch (...) {
    return retry("the effect handler threw");
  }
}

}  // namespace troupe::durable
