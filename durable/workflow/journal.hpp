// journal: what a workflow's run has done and received, in the formats that journal_storage.cpp
// describes. Independent of the workflow's code and of the shard.
//
// A journal is a header and a list of records that is only appended to. The header and the newest
// records are in one field of the run's actor, so a short run needs no other row. Older records are
// in *segments*, rows that are written once.
//
// A C++ function is replayed for each result, so its journal is read whole. A worker's journal is
// *indexed*: it also keeps a small row for each step, and a command reads only the steps that it
// concerns.
#pragma once

#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "durable/workflow/step_set.hpp"

namespace troupe::durable {

class context_backend;

enum class journal_form : std::uint8_t {
  single_field,  ///< format 1, of level 3
  segmented,
  indexed,
};

struct journal_limits {
  std::size_t steps_max = 0;
  std::size_t bytes_max = 0;  ///< of the input, the records and the result
};

constexpr journal_limits limits_of(journal_form form) {
  // The rest of an actor's 1 MiB is reserved for the header, the error, and a short result for each
  // pending step, so that storing never fails.
  if (form == journal_form::single_field) return {1000, std::size_t{960} << 10U};
  if (form == journal_form::segmented) return {5000, std::size_t{4} << 20U};
  return {50'000, std::size_t{64} << 20U};
}

/// A status with it must fit into a response.
inline constexpr std::size_t run_result_bytes_max = std::size_t{1000} << 10U;
inline constexpr std::size_t level_4_result_bytes_max = std::size_t{960} << 10U;
/// A value up to this size may use the reserve.
inline constexpr std::size_t short_value_bytes_max = 8;
/// Longer arguments are kept only while their step may be sent again.
inline constexpr std::size_t shown_bytes_max = 4096;

/// The name of the sleep that limits a wait.
inline constexpr std::string_view deadline_name = "deadline";
/// The name of the sleep that precedes the undo steps of a run with held children. It lasts until
/// nothing runs in them.
inline constexpr std::string_view children_wait_name = "children";
/// With rules 8, the name of the sleep that precedes all undo steps; see run_stopping.cpp.
inline constexpr std::string_view stopping_name = "stopping";

/// What a replay must repeat exactly.
struct step_request {
  step_kind kind = step_kind::call;
  std::string_view name{};
  std::string_view type{};  ///< of the receiver or child
  std::string_view key{};   ///< likewise, or of an effect's limit
  std::string_view arguments{};
  std::uint32_t limit = 0;  ///< of a C++ effect: how many may run at once; 0: any
  // A replay need not repeat these; see journal::earlier_step_of().
  step_number earlier_step = 0;
  bool cleans_up = false;
};

/// When something reached the run.
struct arrival {
  std::uint32_t number = 0;  ///< that of its record; 0 if nothing has arrived
  std::int64_t time_ms = 0;
};

struct record_place {
  std::uint32_t segment = 0;  ///< the newest records count as the next segment
  std::uint32_t offset = 0;
};

/// Of a pending effect; in C++ only the first two. The values are stored: never renumber them.
enum class effect_stage : std::uint8_t {
  ready,    ///< it may have an attempt, and holds a permit if it needs one
  waiting,  ///< it has asked for a permit
  pausing,  ///< its timer is set
  parked,   ///< it needs a permit, and has not asked
};

struct journal_step {
  step_request request{};  ///< see journal::arguments_of()
  std::uint32_t flags = 0;
  std::uint64_t id = 0;  ///< of the request or effect
  std::int64_t started_ms = 0;
  std::int64_t due_ms = 0;  ///< of a sleep, or of an effect's next attempt

  step_state state = step_state::pending;
  arrival ended{};

  // Only in a journal that is read whole.
  std::string_view check{};
  std::string_view payload{};     ///< see journal::payload_of()
  std::size_t spilled_bytes = 0;  ///< the size of a payload that is stored outside the journal
  std::size_t cause_bytes = 0;    ///< the end of an error that only operators see
  /// Decides races. It differs from `ended` only after a repeat.
  arrival place{};
  std::uint32_t rejections = 0;  ///< after which it was repeated
  bool was_permitted = false;    ///< it has had a permit, perhaps before a repeat
  bool was_uncertain = false;    ///< before a repeat with the same key
  bool is_cancelled = false;     ///< by step::cancel()

  effect_stage stage = effect_stage::ready;

  // Only in an indexed journal.
  std::uint32_t limit = 0;  ///< how many attempts may run at once; 0: any
  std::uint32_t attempts = 0;
  std::uint32_t failed_attempt = 0;  ///< the last one; 0 if none
  std::uint32_t permit_requests = 0;
  record_place started_at{};
  record_place ended_at{};  ///< or where it last failed

  [[nodiscard]] bool has(std::uint32_t flag) const { return (flags & flag) != 0; }
  [[nodiscard]] bool awaits_permit() const {
    return state == step_state::pending && stage == effect_stage::waiting;
  }
  /// Whether a C++ effect was stopped before its first attempt.
  [[nodiscard]] bool has_never_run() const {
    return state == step_state::uncertain &&
           (has(record_flag::not_begun) || (request.limit != 0 && !was_permitted));
  }
  /// Whether `resume`, or else `retry`, can repeat it. A call with an unknown outcome must not run
  /// twice.
  [[nodiscard]] bool is_repeatable(bool is_retry) const {
    if (is_cancelled) return false;
    if (state == step_state::failed) return is_retry || has(record_flag::threw);
    return state == step_state::uncertain && request.kind == step_kind::effect;
  }
  /// Whether a replay has asked for the same. An effect's limit may differ.
  [[nodiscard]] bool is_repeated_by(const step_request& other) const;
};

struct journal_signal {
  std::string_view name;
  std::string_view payload;  ///< see journal::payload_of()
  arrival arrived;
  std::size_t bytes = 0;
  record_place place{};
  bool is_taken = false;
  std::uint32_t flags = 0;  ///< see journal::flags_of()
};

/// The signals of one name that actors have sent while the journal's queue was full. They are the
/// rows from `first` to below `next` of a table of their own.
struct waiting_signals {
  std::string_view name{};
  std::uint64_t first = 0;
  std::uint64_t next = 0;
  std::uint64_t bytes = 0;
};

/// The run that has started this one as its child.
struct run_parent {
  std::uint64_t id = 0;  ///< of its request; 0 without a parent
  std::string_view type{};
  std::string_view key{};
  std::string_view tag{};  ///< of its request, in a worker app
};

/// What a run keeps across restarts, from level 7. The values are stored: never change them.
namespace run_mark {
inline constexpr std::uint32_t strict = 1;  ///< it has that cancellation rule
inline constexpr std::uint32_t owned = 2;   ///< its parent has it, and may want it undone
/// It has completed, and is kept until its owner releases it or asks for it to be undone.
inline constexpr std::uint32_t held = 4;
/// It is held, and its owner waits to learn that nothing runs in it or below it any more.
inline constexpr std::uint32_t busy = 8;
inline constexpr std::uint32_t undone = 16;    ///< it has ended after undoing its steps
inline constexpr std::uint32_t has_undo = 32;  ///< it has completed with undo steps
inline constexpr std::uint32_t undoing = 64;
inline constexpr std::uint32_t lost_work = 128;  ///< it has cancelled a child or an earlier effect
inline constexpr std::uint32_t must_undo = 256;  ///< the engine has overruled its function's end
inline constexpr std::uint32_t next_run = 512;   ///< it has left a signal that starts the next run
inline constexpr std::uint32_t needs_sdk_7 = 1024;
/// Some of its work, or of a child's, could not be undone. It excludes `undone`.
inline constexpr std::uint32_t left_work = 2048;
/// Its function has restarted, and is replayed once nothing runs in its children.
inline constexpr std::uint32_t awaits_children = 4096;
// From level 8.
/// Its journal is strict, and follows the rules in docs/concepts/workflows.md rather than an
/// earlier rule. A restart decides this anew.
inline constexpr std::uint32_t rules_8 = 8192;
/// Its owner has stopped it. It then undoes itself only when asked, and is `held` until then.
inline constexpr std::uint32_t stopped = 16384;
/// It has failed, and tells its owner once nothing runs in it.
inline constexpr std::uint32_t owes_report = 32768;
/// Its restart has waited for so long that health reports it.
inline constexpr std::uint32_t waits_long = 65536;
/// Only in a report: it has failed by a rejection or a cancellation, and has left no work.
inline constexpr std::uint32_t rejected = 131072;
}  // namespace run_mark

/// The part that changes in place.
struct journal_header {
  std::uint64_t seed_high = 0;  ///< of random numbers and the keys of effects
  std::uint64_t seed_low = 0;
  std::uint64_t first_input_hash = 0;
  std::int64_t started_ms = 0;
  std::int64_t restarted_ms = 0;  ///< the start of this journal
  std::int64_t ended_ms = 0;      ///< or, while its restart waits, when it next reports that
  run_parent parent{};
  // Of a C++ function's last pass.
  std::uint64_t progress = 0;          ///< see replay::log()
  std::vector<step_number> awaited{};  ///< if it is stuck or has failed: replay::steps_to_repair()
  // From format 2.
  step_number review_from = 0;  ///< see run_engine::review_steps(); 0 if it has finished
  bool is_deleted = false;      ///< once that has finished
  std::vector<waiting_signals> waiting{};
  // From format 3.
  std::uint32_t marks = 0;  ///< see run_mark

  /// Whether it has any of these marks.
  [[nodiscard]] bool has(std::uint32_t wanted) const { return (marks & wanted) != 0; }
  void mark(std::uint32_t changed, bool is_set = true) {
    marks = is_set ? marks | changed : marks & ~changed;
  }
};

/// Where a C++ function was stuck, and when it was resumed.
struct resume_point {
  std::size_t steps = 0;
  std::uint64_t progress = 0;
  std::int64_t time_reads = 0;  ///< since its last step or wait
  std::int64_t time_ms = 0;
  bool undoes = false;
};

/// What the records add up to.
struct journal_totals {
  std::uint32_t records = 0;
  step_number steps = 0;
  std::uint64_t bytes = 0;
  arrival cancellation{};
  step_number steps_before_cancellation = 0;
  bool is_terminated = false;
  step_set pending{};
  record_place result_at{};
  // Only in a journal that is read whole.
  std::string_view options{};
  bool has_reached_limit = false;
  /// The progress and the number of steps with which the function first learned of it.
  std::optional<std::pair<std::uint64_t, std::size_t>> near_limit{};
  std::optional<run_record> stuck{};  ///< the last such `end`
  std::vector<resume_point> resumes{};
};

/// Its views point into the stored bytes, which must outlive it, or into its own memory. Its
/// functions throw handler_failure if it is damaged.
class journal {
 public:
  /// `stored` is empty for a new run. Without `rows`, only the header can be used.
  explicit journal(std::string_view stored = {}, context_backend* rows = nullptr);
  journal(journal&&) = default;
  journal& operator=(journal&&) = default;

  /// Replaces all records with this input. The header stays.
  void begin(journal_form form, std::string_view input, std::int64_t now_ms,
             std::uint32_t start_flags = 0);
  /// Writes the rows that are due, and returns the new value of the field.
  [[nodiscard]] std::string save();

  [[nodiscard]] journal_form form() const { return form_; }
  [[nodiscard]] journal_limits limits() const { return limits_of(form_); }
  [[nodiscard]] journal_header& header() { return header_; }
  [[nodiscard]] const journal_header& header() const { return header_; }
  [[nodiscard]] const journal_totals& totals() const { return totals_; }
  [[nodiscard]] const arrival& cancellation() const { return totals_.cancellation; }
  /// Whether a record with that much text stays within the limit.
  [[nodiscard]] bool has_room(std::size_t bytes) const;
  [[nodiscard]] std::size_t spilled_bytes() const { return spilled_bytes_; }
  /// The end of an indexed journal's header, which belongs to live_run.
  [[nodiscard]] std::string_view owner_state() const { return owner_state_; }
  void set_owner_state(std::string state) { owner_state_ = keep(std::move(state)); }

  [[nodiscard]] std::string_view input();
  /// See record_flag::reuses_keys.
  [[nodiscard]] bool reuses_keys();
  /// Empty unless the run has completed.
  [[nodiscard]] std::string_view result();

  [[nodiscard]] const journal_step& step(step_number number);
  /// For the fields of an indexed journal that no record sets.
  [[nodiscard]] journal_step& change_step(step_number number);
  /// Empty if they were long, and the step has completed.
  [[nodiscard]] std::string_view arguments_of(step_number number);
  /// The step's result or error, or the error of a pending effect's last attempt.
  [[nodiscard]] std::string_view payload_of(step_number number);
  /// The step that this one undoes or cleans up, or 0. Only a journal with rules 8 records it.
  [[nodiscard]] step_number earlier_step_of(step_number number);

  /// An indexed journal has only those that no step has taken.
  [[nodiscard]] const std::vector<journal_signal>& signals() const { return signals_; }
  [[nodiscard]] std::string_view payload_of(const journal_signal& signal);
  [[nodiscard]] std::uint32_t flags_of(const journal_signal& signal);
  /// The oldest signal of that name that no step has taken, or null.
  [[nodiscard]] const journal_signal* first_queued(std::string_view name) const;

  /// The caller checks the limits, and that the record refers to a pending step or a queued signal.
  void append(run_record record);
  /// Stores a result outside the records, for one that does not fit.
  void append_spilled(run_record result);

  /// In a journal that is read whole, roll_back() removes the records that follow mark().
  [[nodiscard]] std::size_t mark() const { return chunks_.size(); }
  void roll_back(std::size_t marked);

  /// Of an indexed journal. The last one has the newest records, and may be empty.
  [[nodiscard]] std::string_view segment(std::uint32_t index);
  [[nodiscard]] std::uint32_t last_segment() const { return segments_; }

  /// Returns a copy that lives as long as the journal.
  std::string_view keep(std::string text);

 private:
  // In journal_storage.cpp.
  void load(std::string_view stored);
  void header_fields(auto& f);
  journal_step& load_step(step_number number);
  void write_rows();
  [[nodiscard]] std::string tail() const;
  [[nodiscard]] std::string_view row(char kind, std::uint32_t number);
  void put_row(char kind, std::uint32_t number, std::string value);
  void erase_row(char kind, std::uint32_t number);
  void erase_rows();
  [[nodiscard]] std::string_view spilled_payload(step_number number);

  [[nodiscard]] record_layout layout() const;
  [[nodiscard]] run_record record_at(record_place place);
  void apply_records(std::string_view records);
  void apply(const run_record& record, record_place place);
  void add_step(const run_record& record, record_place place);
  journal_step& end_step(step_number number, step_state how, arrival when);
  void take_signal(step_number number, std::vector<journal_signal>::iterator taken);

  context_backend* rows_;
  journal_form form_ = journal_form::single_field;
  journal_header header_;
  journal_totals totals_;
  std::string_view owner_state_;
  std::string_view input_;
  bool reuses_keys_ = false;  ///< if it is read whole
  std::string_view result_;
  std::vector<journal_step> steps_;                    ///< if it is read whole
  std::map<step_number, journal_step> indexed_steps_;  ///< those that have been used
  step_set unwritten_steps_;                           ///< their rows are missing or outdated
  std::vector<journal_signal> signals_;
  std::size_t taken_prefix_ = 0;  ///< all signals before this one are taken
  std::size_t spilled_bytes_ = 0;
  std::uint64_t argument_bytes_ = 0;  ///< in rows of their own

  std::uint32_t segments_ = 0;
  std::map<std::uint32_t, std::string_view> read_segments_;
  std::vector<std::string_view> chunks_;  ///< of records
  std::size_t written_chunks_ = 0;        ///< the first ones are segments
  std::size_t tail_bytes_ = 0;            ///< in the others
  std::forward_list<std::string> kept_;
};

/// Throws the handler_failure of a journal that cannot be read.
[[noreturn]] void fail_as_damaged(std::string_view what);

}  // namespace troupe::durable
