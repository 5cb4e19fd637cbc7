// processor_call: marks the time that a thread spends inside a user's processor, so that a crash, a
// hang or a request made from there can be attributed to its group. Independent of what the
// processor does.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "actors/applying/fault_log.hpp"
#include "actors/result.hpp"

namespace troupe::actors {

class apply_monitor;

/// Pooled queries run beside the other calls, and never hold up the replica.
enum class activity : std::uint8_t { none, apply, query, hook, pooled_query };

/// "apply", "a query" or "a hook".
std::string_view name_of(activity what);

/// Lives on the stack, around the call.
class processor_call {
 public:
  /// `at` is the command's entry when `what` is apply.
  processor_call(apply_monitor& monitor, activity what, entry_id at = {});
  ~processor_call();
  processor_call(const processor_call&) = delete;
  processor_call& operator=(const processor_call&) = delete;

  /// The call that this thread is in; null outside a processor.
  static processor_call* current();

  [[nodiscard]] apply_monitor& monitor() const { return monitor_; }
  [[nodiscard]] entry_id at() const { return at_; }
  /// For handler_call; null when the handler has returned.
  void set_handler(const handler_site* running) { handler_ = running; }

  /// The processor sends a query, or a proposal that needs no special handling.
  void note_request();
  /// True if a proposal made now must go through defer(). Logs a warning for the first proposal
  /// from apply: every replica makes it, and makes it again when it replays its log.
  [[nodiscard]] bool defers_proposals();
  /// Calls `send` when apply returns. If apply is still running at `deadline` it is waiting for the
  /// result, which no replica can be allowed to depend on: then `fail` is called instead.
  void defer(clock::time_point deadline, std::function<void()> send, completion fail);

  /// Async-signal-safe: names the group and the handler on standard error, and records the crash.
  void report_crash() const noexcept;

 private:
  apply_monitor& monitor_;
  activity what_;
  entry_id at_;
  processor_call* outer_;
  const handler_site* handler_ = nullptr;
  bool has_requested_ = false;
};

/// From now on a fatal signal or exit() inside a processor_call is reported before the process ends
/// as it would have. Handlers that the program installed earlier still run. Idempotent.
void report_processor_crashes();

}  // namespace troupe::actors
