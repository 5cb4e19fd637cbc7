// effect_attempt: one run of an effect's handler, and its result. Independent of when it runs, and
// on which thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "durable/app_definition.hpp"
#include "durable/effects/effect_slots.hpp"
#include "durable/protocol.hpp"

namespace troupe::durable {

/// Run it at once on a worker thread, and report its result with attempt_finished(), exactly once.
struct effect_attempt {
  std::uint64_t id = 0;
  std::string name{};  ///< for app_definition::find_effect()
  std::string request{};
  std::string key{};
  actor_address actor{};
  std::uint32_t number = 1;  ///< starts at 1 with each driver
  std::uint64_t timeout_ms = 0;
  std::string trace{};  ///< see trace_link.hpp
  effect_slot slot{};   ///< keep it until the handler has returned, and no longer
  std::shared_ptr<const std::atomic<bool>> stop_flag{};  ///< see attempt::is_cancelled()
};

struct attempt_result {
  /// The handler threw, or could not be run. `failure` says why, and the effect is retried.
  bool should_retry = false;
  error failure{};
  std::string value{};
  bool is_rejection = false;  ///< `failure` is the handler's own result
  std::string causes{};       ///< of the exception that calls for a retry; see causes_of()
};

/// Makes `run` return the failures that a retry cannot fix, instead of throwing them.
void catch_permanent_errors(effect_definition& effect);

/// Calls the effect's handler, which may block, and classifies its result. Does not throw.
attempt_result run_attempt(const app_definition& app, const effect_attempt& effect,
                           const attempt& current);

}  // namespace troupe::durable
