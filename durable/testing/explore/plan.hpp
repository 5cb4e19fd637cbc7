// plan: the timed actions of one run of the explorer, and their text (docs/reference/explorer.md).
// Independent of apps and of the simulation.
//
// After the lines `troupe-plan 1`, `exploration NAME` and `seed N`, each line has `+DELAY`, in
// milliseconds after the previous action, and one of these:
//   call TYPE KEY MESSAGE JSON   starts a call, and does not wait for its result
//   crash NODE MS                the node is down for up to 8 s; `leader-0` leads shard 0
//   isolate NODE MS              likewise partitioned
//   pause NODE MS                likewise frozen
//   outage MS                    all nodes are down
//   stall SHARD MS               messages to its actors wait up to an hour; calls and timers go on
//   wait N MS                    time passes until MS before a pending timer, to race with it
//   upgrade MS                   starts a rolling upgrade, with this pause between nodes
//   kill-worker MS               kills the oldest worker that is not paused; a new one starts up to
//                                8 s later
//   pause-worker MS              freezes the oldest running worker for up to 16 s; another starts
//   effect-late TYPE MS          the stub runs up to an hour late
//   effect-slow TYPE MS          the stub runs, and its result arrives up to an hour late
//   effect-error TYPE N          up to 12 attempts fail without running the stub
//   effect-lost TYPE N           up to 12 attempts run the stub, but report a failure
//   effect-repeat TYPE MS        the stub runs again up to an hour later, with the same key, unless
//                                the effect has at_most_once
//   effect-reject TYPE           an effect without an attempt fails permanently; needs may_fail
// An effect with at_most_once is not retried by default, so effect-error and effect-lost leave its
// outcome unknown. The calls that set up a test's state are not part of a plan.
//
// Keys and names write a space, a '%' or a control character as '%' and two hexadecimal digits. A
// line that starts with '#' is a comment, as which the explorer appends the timeline.
//
// Only plans for workers have kill-worker and pause-worker, and those have no stall or pause. Their
// upgrade starts a worker of the next version beside the old one, and the clocks do not jump for
// MS. Their TYPE is a step's name, or for effect-late and effect-repeat also TYPE.HANDLER.
// Generated plans name those that earlier runs have executed, and delay them by at most 8 s. A call
// must have a type and a message that the test allows.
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
