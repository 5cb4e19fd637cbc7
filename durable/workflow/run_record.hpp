// run_record: one entry of a run's journal, and its bytes (run_record.cpp).
// Independent of what a record does to a run.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::codec {
class field_reader;
}

namespace troupe::durable {

/// Counts from 1; 0 means none.
using step_number = std::uint32_t;

// The values of these are stored: never renumber them.
enum class step_kind : std::uint8_t { call, send, effect, sleep, signal, child };
enum class step_state : std::uint8_t { pending, completed, failed, uncertain, abandoned };
enum class run_ending : std::uint8_t { completed, failed, stuck };
enum class failure_cause : std::uint8_t { unstated, error, timeout, lost, not_begun };
enum class record_kind : std::uint8_t {
  step = 1,
  result,
  signal,
  take,
  cancellation,
  repeat,
  // From level 4.
  start,
  end,
  termination,
  options,
  // Only in a worker's run, except for ready, resume and near_limit.
  attempt,
  failure,
  deliver,
  ready,
  wait,
  resume,
  near_limit,
  // Only in an append.
  event,
  restart,
};

namespace record_flag {
inline constexpr std::uint32_t by_worker = 1;
inline constexpr std::uint32_t shielded = 2;
inline constexpr std::uint32_t truncated = 4;  ///< a step's record does not have its arguments
/// The called handler had a bug. With rules 8, any failure of a step that is no rejection.
inline constexpr std::uint32_t threw = 8;
inline constexpr std::uint32_t keeps_place = 16;
inline constexpr std::uint32_t new_key = 32;
inline constexpr std::uint32_t relative = 64;   ///< a sleep's `ms` counts from the commit
inline constexpr std::uint32_t at_limit = 128;  ///< a C++ run's step has failed at the limit
// From level 5.
/// Of a rejection: an earlier attempt has an unknown outcome, so the step needs its undo step.
inline constexpr std::uint32_t may_have_run = 256;
inline constexpr std::uint32_t at_most_once = 512;  ///< of a C++ effect's failure
/// Of an attempt: its worker reports when the code has returned, even if the run is terminated.
inline constexpr std::uint32_t holds_permit = 1024;
/// Of a stuck `end`: a cancellation can undo the run. Of a `resume`: it is that cancellation.
inline constexpr std::uint32_t undoes = 2048;
/// Of `start` in a turn, and never stored: the worker may send the members of level 5.
inline constexpr std::uint32_t level_5 = 4096;
/// Of an `end`: the function has caught the errors of its steps, and then thrown another.
inline constexpr std::uint32_t caught = 8192;
/// Of an attempt: it begins only if its step gets a permit in the same entry.
inline constexpr std::uint32_t offered = 16384;
// From level 6.
/// These two are of `start` in a turn, and never stored.
inline constexpr std::uint32_t level_6 = 1U << 15U;
inline constexpr std::uint32_t has_ended = 1U << 16U;
/// Of `start`: the run's children replace finished runs with their keys, as the run itself may.
/// From level 7, of a signal: if the run ends without reading it, it starts the next run.
inline constexpr std::uint32_t reuses_keys = 1U << 17U;
/// Of a C++ effect's result: it could not be stored.
inline constexpr std::uint32_t unstorable = 1U << 18U;
/// Of a C++ effect's result: it has had no attempt. With rules 8, also of a step that was not sent.
inline constexpr std::uint32_t not_begun = 1U << 19U;
// From level 7.
/// Of a child's result or a worker's `end`: that run has undone its steps.
inline constexpr std::uint32_t undone = 1U << 20U;
/// Of a child's result: the child must be asked to undo itself if this run is undone.
inline constexpr std::uint32_t held = 1U << 21U;
/// Of a worker's `end` or `restart`: the function has undo steps that have not run.
inline constexpr std::uint32_t has_undo = 1U << 22U;
/// Of `start` in a turn: the cluster has level 7. Of an `undo`: the SDK has. Never stored.
inline constexpr std::uint32_t level_7 = 1U << 23U;
/// Of `start` in a turn, and never stored: the run has the rule `strict`, whatever its code says.
inline constexpr std::uint32_t strict = 1U << 24U;
/// Of a C++ effect's result: it has reached a limit on retries that its program has set.
inline constexpr std::uint32_t at_retry_limit = 1U << 25U;
/// Of a child's result or a worker's `end`: see run_mark::left_work.
inline constexpr std::uint32_t left_work = 1U << 26U;
/// Of a strict run's step: it is an undo or cleanup step, which `shielded` alone does not show.
inline constexpr std::uint32_t undo_step = 1U << 27U;
// From level 8.
/// Of `start`: see run_mark::rules_8.
inline constexpr std::uint32_t rules_8 = 1U << 28U;
/// Of a worker's step: the function has ended without this child's result, which it had awaited.
inline constexpr std::uint32_t given_up = 1U << 29U;
/// Of a worker's `end` or `restart`: the cancellation has kept a step from starting.
inline constexpr std::uint32_t refused = 1U << 30U;
/// Of a worker's `resume` with `undoes`: the run is undone even if its function has returned.
inline constexpr std::uint32_t demanded = 1U << 30U;
/// Of a step that names an earlier one: it is a cleanup step, and not an undo step.
inline constexpr std::uint32_t cleans_up = 1U << 24U;
/// These two are of that earlier step, and in no record: such a step has started for it.
inline constexpr std::uint32_t undo_started = 1U << 22U;
inline constexpr std::uint32_t cleanup_started = 1U << 23U;
}  // namespace record_flag

std::string_view name_of(step_kind kind);
std::string_view name_of(step_state state);

/// Each kind uses a few of the fields. The views point into the decoded bytes.
struct run_record {
  record_kind kind = record_kind::step;
  std::uint32_t flags = 0;
  std::int64_t time_ms = 0;
  step_number step = 0;
  std::uint8_t how = 0;  ///< a step_kind, step_state or run_ending, or a failure's cause
  /// A step's ID or its limit's maximum, a signal or notice that is taken, the size of a result
  /// that is stored elsewhere, or an event's attempt.
  std::uint64_t number = 0;
  std::int64_t ms = 0;  ///< a due time, a timeout or a pause
  std::string_view name{};
  std::string_view type{};
  std::string_view key{};  ///< of a receiver, a child or a limit
  std::string_view value{};
  std::string_view check{};  ///< a hash of a step's arguments, or the step_set of an `end`

  [[nodiscard]] bool has(std::uint32_t flag) const { return (flags & flag) != 0; }
};

template <class Enum>
constexpr std::uint8_t as_how(Enum value) {
  return static_cast<std::uint8_t>(value);
}

/// Journals of format 1 have their own layout for the kinds below `start`.
enum class record_layout : std::uint8_t { format_1, format_2 };

std::string encode_record(const run_record& record, record_layout layout = record_layout::format_2);
/// Accepts any bytes, and leaves an error in `in`.
run_record read_record(codec::field_reader& in, record_layout layout = record_layout::format_2);

/// Appends a record to run_page::records.
void add_to_page(std::string& records, std::uint32_t number, run_record record);

}  // namespace troupe::durable
