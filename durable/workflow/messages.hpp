// messages: the state, built-in messages and results of a workflow's run. They are part of every
// schema that has a workflow, so a change here would force a new version on each such app.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raft/bytes.hpp"
#include "troupe/fields.hpp"

namespace troupe::durable {

/// The values of a run's `phase`, which is empty before the start.
namespace run_phase {
inline constexpr std::string_view running = "running";
inline constexpr std::string_view stuck = "stuck";
inline constexpr std::string_view completed = "completed";
inline constexpr std::string_view failed = "failed";

constexpr bool is_final(std::string_view phase) {
  return phase == completed || phase == failed;
}
}  // namespace run_phase

/// An operator's commands reach a run as these messages to the handler of its timer.
namespace run_order {
inline constexpr std::string_view terminate = "terminate";
inline constexpr std::string_view retry = "retry";
inline constexpr std::string_view erase = "erase";
// From level 5.
inline constexpr std::string_view pause = "pause";
inline constexpr std::string_view pause_with_type = "pause with type";
inline constexpr std::string_view unpause = "unpause";
inline constexpr std::string_view retry_now = "retry now";
/// From the shard itself, to a live run.
inline constexpr std::string_view decline_offers = "decline offers";
/// From level 7. A finished run rejects it, so that a filter does not hit one that has just ended.
inline constexpr std::string_view terminate_unfinished = "terminate unfinished";
}  // namespace run_order

/// A request that a run responds to when it has ended. It is in no schema. From level 5.
inline constexpr std::string_view run_result_name = "troupe_run_result";

// The names of two further steps that are in no schema. From level 7.
/// A call that starts a run without a parent.
inline constexpr std::string_view detach_name = "troupe_run_detach";
/// A child's step that undoes a completed child. Its argument is the number of that child's step.
inline constexpr std::string_view undo_child_name = "troupe_run_undo";

// A version's runs get run_mark::rules_8 if their workflow has this handler, which is never called.
inline constexpr std::string_view live_rules_8_name = "troupe_rules_8";
inline constexpr std::string_view cpp_rules_8_name = "troupe_cancellation_strict";

inline constexpr std::string_view terminated_with_parent = "its parent was terminated";
inline constexpr std::string_view cancelled_error = "the run was cancelled";

struct run_state {
  std::string phase;
  std::uint32_t version = 0;
  std::string error;
  raft::bytes journal;  ///< see journal.hpp
  TROUPE_NAMED_FIELDS(run_state, "troupe_run", "phase", phase, "version", version, "error", error,
                      "journal", journal)
};

struct run_event {
  std::string phase;
  std::string error;
  TROUPE_NAMED_FIELDS(run_event, "troupe_run_event", "phase", phase, "error", error)
};

struct cancel_run {
  TROUPE_NAMED_FIELDS(cancel_run, "troupe_run_cancel")
};
struct resume_run {
  TROUPE_NAMED_FIELDS(resume_run, "troupe_run_resume")
};
struct get_run_status {
  TROUPE_NAMED_FIELDS(get_run_status, "troupe_run_status")
};
/// Returns a step_page. Steps count from 1, and `limit` is at most 100.
struct get_run_steps {
  std::uint32_t from = 1;
  std::uint32_t limit = 100;
  TROUPE_NAMED_FIELDS(get_run_steps, "troupe_run_steps", "from", from, "limit", limit)
};

/// These follow the parent's tag or type in a request to a child, because no field may be added.
namespace start_mark {
inline constexpr char reuses_key = '+';  ///< only in a worker app
// From level 7.
inline constexpr char owned = '!';
inline constexpr char detached = '~';
inline constexpr char undoes = '?';  ///< only in C++: the request is that of undo_child_name
/// Only in a worker app's response: the marks that the child reports follow, in decimal.
inline constexpr char report = '=';
inline constexpr std::string_view all = "+!~?=";
}  // namespace start_mark
inline constexpr std::string_view release_word = "release";
inline constexpr std::string_view settled_word = "settled";
// From level 8; see parent_order.
inline constexpr std::string_view stop_word = "stop";
inline constexpr std::string_view halt_word = "halt";

/// What a parent and its child send each other.
struct child_message {
  std::uint64_t id = 0;       ///< of the request that started the child
  std::string parent_type{};  ///< in a start, followed by any of start_mark
  /// From level 7, in a cancellation it may be the word of another order. In a child's end it is
  /// settled_word, or the marks that the child reports, in decimal.
  std::string parent_key{};
  /// In a cancellation: the child is terminated instead. In a start: a failed child is retried,
  /// or, without an `id`, a finished run with the child's key is replaced.
  bool is_failed = false;
  raft::bytes payload{};  ///< the child's input, result or error
  TROUPE_NAMED_FIELDS(child_message, "troupe_run_child", "id", id, "parent_type", parent_type,
                      "parent_key", parent_key, "is_failed", is_failed, "payload", payload)
};

struct awaited_step {
  std::uint32_t number = 0;
  std::string kind;  ///< call, send, effect, sleep, signal or child
  /// Of the message, effect, signal or child's workflow; "deadline" for the sleep that ends a wait.
  std::string name;
  std::string target;                  ///< "type/key" of a receiver or child
  std::optional<std::int64_t> due_ms;  ///< of a sleep, or of a worker's next attempt
  TROUPE_NAMED_FIELDS(awaited_step, "troupe_run_wait", "number", number, "kind", kind, "name", name,
                      "target", target, "due_ms", due_ms)
};

struct described_step : awaited_step {
  /// pending, completed, failed, uncertain or abandoned. The last is for a sleep or signal that is
  /// no longer awaited, an effect that was stopped before it could run, or a stopped child.
  std::string state;
  std::int64_t started_ms = 0;
  std::optional<std::int64_t> ended_ms;
  std::optional<std::string> arguments;  ///< JSON text
  std::optional<std::string> result;     ///< JSON text
  /// For a pending step: its last failure, which starts with "attempt N", and any limit that it
  /// waits for.
  std::string error;
  bool truncated = false;  ///< the arguments or the result are above 4,096 bytes, and left out
  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method): lists the base's fields too
  TROUPE_NAMED_FIELDS(described_step, "troupe_run_step", "number", number, "kind", kind, "name",
                      name, "target", target, "due_ms", due_ms, "state", state, "started_ms",
                      started_ms, "ended_ms", ended_ms, "arguments", arguments, "result", result,
                      "error", error, "truncated", truncated)
};

struct step_page {
  std::optional<std::string> input;  ///< JSON text
  std::vector<described_step> steps;
  std::optional<std::uint32_t> next;  ///< the next `from`; null on the last page
  TROUPE_NAMED_FIELDS(step_page, "troupe_run_page", "input", input, "steps", steps, "next", next)
};

/// A run's status without its typed result. Times are milliseconds since 1970.
struct run_summary {
  std::string phase;          ///< empty if there is no such run
  std::uint32_t version = 0;  ///< see workflow::version()
  std::string error;          ///< why it has failed, is stuck, or is undoing its steps
  bool cancel_requested = false;
  std::optional<std::int64_t> started_ms;
  std::optional<std::int64_t> ended_ms;
  std::uint32_t steps = 0;
  std::uint32_t queued_signals = 0;
  /// Up to 100 steps of the current wait, or those that a repair of a stuck or failed run repeats.
  std::vector<awaited_step> waiting_for;
  /// It has ended, and it or a child has taken an undo step; see undone_field. It is false if work
  /// was left under an earlier rule.
  bool undone = false;
};

}  // namespace troupe::durable
