// journal: what a workflow's run has done and received, in the format that
// docs/internals/workflows.md describes. Independent of the workflow's code and of the shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::codec {
class field_reader;
class field_writer;
}  // namespace troupe::codec

namespace troupe::durable {

/// Counts from 1; 0 means none.
using step_number = std::uint32_t;

inline constexpr std::size_t run_steps_max = 1000;
/// Of the input, the records and the result. The rest of an actor's 1 MiB is reserved for the
/// header, the error, and a short result for each pending step, so that storing never fails.
inline constexpr std::size_t run_bytes_max = std::size_t{960} << 10U;
/// A value up to this size may use the reserve.
inline constexpr std::size_t short_value_bytes_max = 8;

// The values of these two are stored: never renumber them.
enum class step_kind : std::uint8_t { call, send, effect, sleep, signal, child };
enum class step_state : std::uint8_t { pending, completed, failed, uncertain, abandoned };

std::string_view name_of(step_kind kind);
std::string_view name_of(step_state state);

/// What a replay must repeat exactly.
struct step_request {
  step_kind kind = step_kind::call;
  std::string_view name{};
  std::string_view type{};  ///< of the receiver or child
  std::string_view key{};
  std::string_view arguments{};
  friend bool operator==(const step_request&, const step_request&) = default;
};

/// When something reached the run.
struct arrival {
  std::uint32_t number = 0;  ///< that of its record; 0 if nothing has arrived
  std::int64_t time_ms = 0;
};

struct journal_step {
  step_request request{};
  std::uint64_t id = 0;  ///< of the request or effect
  std::int64_t started_ms = 0;
  std::int64_t due_ms = 0;  ///< of a sleep

  step_state state = step_state::pending;
  std::string_view payload{};     ///< the result or the error
  std::size_t spilled_bytes = 0;  ///< the size of a payload that is stored outside the journal
  arrival ended{};
  /// Decides races. It differs from `ended` only after a retry.
  arrival place{};
};

struct journal_signal {
  std::string_view name;
  std::string_view payload;
  arrival arrived;
  bool is_taken = false;
};

/// The part that changes in place.
struct journal_header {
  std::uint64_t seed_high = 0;  ///< of random() and the keys of effects
  std::uint64_t seed_low = 0;
  std::uint64_t first_input_hash = 0;
  std::int64_t started_ms = 0;
  std::int64_t restarted_ms = 0;  ///< the start of this journal
  std::int64_t ended_ms = 0;
  std::uint64_t parent_id = 0;  ///< see child_message::id; 0 without a parent
  std::string_view parent_type{};
  std::string_view parent_key{};
  std::uint64_t progress = 0;  ///< how far the last pass got; see replay::log()
  std::vector<step_number> awaited{};
  std::string_view input{};
  std::string_view result{};
};

/// Its views point into the stored bytes, which must outlive it, or into its own memory.
class journal {
 public:
  /// `stored` is empty for a new run. Throws handler_failure if it is damaged.
  explicit journal(std::string_view stored = {});
  journal(journal&&) = default;
  journal& operator=(journal&&) = default;

  [[nodiscard]] std::string encode() const;

  [[nodiscard]] journal_header& header() { return header_; }
  [[nodiscard]] const journal_header& header() const { return header_; }
  [[nodiscard]] const std::vector<journal_step>& steps() const { return steps_; }
  [[nodiscard]] const journal_step& step(step_number number) const { return steps_.at(number - 1); }
  [[nodiscard]] const std::vector<journal_signal>& signals() const { return signals_; }
  [[nodiscard]] const arrival& cancellation() const { return cancellation_; }

  /// The pending step with this ID, or 0.
  [[nodiscard]] step_number find_pending(std::uint64_t id) const;
  /// The oldest signal of that name that no step has taken, or null.
  [[nodiscard]] const journal_signal* first_queued(std::string_view name) const;
  /// Whether a record with that much text stays within run_bytes_max.
  [[nodiscard]] bool has_room(std::size_t bytes) const;
  [[nodiscard]] std::size_t spilled_bytes() const { return spilled_bytes_; }

  // Each of these appends a record. The caller checks the limits.
  void add_step(const step_request& request, std::uint64_t id, std::int64_t now_ms,
                std::int64_t due_ms);
  void add_result(step_number number, step_state state, std::int64_t now_ms,
                  std::string_view payload, std::size_t spilled_bytes = 0);
  void add_signal(std::string_view name, std::string_view payload, std::int64_t now_ms);
  void take_signal(step_number number, const journal_signal& taken);
  void add_cancellation(std::int64_t now_ms);
  /// Makes the step pending again.
  void add_retry(step_number number, std::uint64_t id, bool keeps_place);

  /// roll_back() removes the records that were appended after mark().
  [[nodiscard]] std::size_t mark() const { return chunks_.size(); }
  void roll_back(std::size_t marked);

  /// Returns a copy that lives as long as the journal.
  std::string_view keep(std::string text);

 private:
  void append(codec::field_writer record);
  void read_records(std::string_view records);
  void read_record(codec::field_reader& in);

  journal_header header_;
  std::vector<journal_step> steps_;
  std::vector<journal_signal> signals_;
  std::size_t taken_prefix_ = 0;  ///< all signals before this one are taken
  arrival cancellation_;
  std::vector<std::string_view> chunks_;  ///< of records
  std::forward_list<std::string> kept_;
  std::uint32_t records_ = 0;
  std::size_t record_bytes_ = 0;
  std::size_t spilled_bytes_ = 0;
};

}  // namespace troupe::durable
