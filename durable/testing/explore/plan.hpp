// plan: the timed actions of one run of the explorer, and their text (docs/reference/explorer.md).
// Independent of apps and of the simulation.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "raft/expected.hpp"
#include "troupe/error.hpp"

namespace troupe::durable::explorer {

enum class action_kind : std::uint8_t {
  call,
  wait,
  upgrade,
  stall,
  // Only with workers.
  kill_worker,
  pause_worker,
  // Node faults.
  crash,
  isolate,
  pause,
  outage,
  // Effect faults. Each applies to the next attempt of its effect type.
  effect_late,
  effect_slow,
  effect_error,
  effect_lost,
  effect_repeat,
  effect_reject,
};

struct action {
  action_kind kind = action_kind::call;
  std::uint32_t delay_ms = 0;  ///< after the previous action
  /// Milliseconds; for effect_error and effect_lost, attempts.
  std::uint32_t amount = 0;
  std::uint32_t node = 0;   ///< 0: the leader of the shard `index`
  std::uint32_t index = 0;  ///< of a shard; for a wait, of a timer
  std::string type{};       ///< of the actor or the effect
  // Of a call.
  std::string key{};
  std::string message{};
  std::string json{};

  friend bool operator==(const action&, const action&) = default;
};

struct plan {
  std::string exploration{};
  std::uint64_t seed = 0;  ///< of the simulation
  std::vector<action> actions{};

  friend bool operator==(const plan&, const plan&) = default;
};

/// Of every number in an action: a day in milliseconds.
inline constexpr std::uint32_t action_number_max = 86'400'000;
inline constexpr std::size_t plan_actions_max = 10'000;

std::string to_text(const action& one);
std::string to_text(const plan& all);
/// Error: invalid_argument, which names the line.
raft::expected<plan, error> parse_plan(std::string_view text);

}  // namespace troupe::durable::explorer
