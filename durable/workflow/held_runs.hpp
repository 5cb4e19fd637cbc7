// held_runs: what the engine, the dispatcher and the relay share to keep a live run from code that
// is too old for it (docs/specification/worker-protocol.md#versions-of-runs). Needs level 5.
//
// Only the relay has a worker's schema. So it checks each turn, and returns one that its worker
// must not see with the result `retry`. The run is then *held*: it has no owner and no permits, and
// waits in a queue that older workers do not serve.
#pragma once

#include <cstdint>
#include <string>

#include "codec/fields.hpp"
#include "durable/run_turns.hpp"

namespace troupe::durable {

/// Added to the queue of a held run. It is above the bits that version_of_queue() returns.
inline constexpr run_queue held_queue_bit = run_queue{1} << 40U;

constexpr bool is_held_queue(run_queue queue) {
  return (queue & held_queue_bit) != 0;
}

/// What a held run waits for; see held_work::lacked.
inline std::string code_of_version(std::uint32_t version) {
  return "the workflow code of version " + std::to_string(version) + " or later";
}

/// The `state` of a run's turn, which is empty below level 5.
struct run_versions {
  std::uint32_t needed = 0;  ///< the oldest that may take the run
  std::uint32_t active = 0;
  std::uint32_t newest = 0;
  bool has_attempts = false;  ///< the turn is for their owner
};

void fields(auto& f, codec::is<run_versions> auto& m) {
  f("needed", m.needed);
  f("active", m.active);
  f("newest", m.newest);
  f("has_attempts", m.has_attempts);
}

}  // namespace troupe::durable
