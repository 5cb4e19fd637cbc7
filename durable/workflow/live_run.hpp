// live_run: the engine for a workflow whose function runs in a worker
// (docs/specification/worker-protocol.md#live-runs).
// Independent of leases, which only avoid duplicate work.
//
// A pending effect has a *stage*. Without a limit, it goes straight from `parked` to `ready`.
//
//     parked --> waiting --> ready --> (an attempt) --> pausing --> parked
//
// A child's step is `parked` if its response was purged, until review_step() asks for it again.
//
// Invariants, after each command:
//
//   1. `head` changes with every append and whenever the owner is removed, and an append commits
//      only if its turn had the current one. So after a worker's first append, no record of an
//      earlier owner or of a discarded history can commit.
//   2. A step is in `running` only if it is ready, and the current owner has recorded an attempt.
//   3. A step has a request at its limit's actor exactly if it is waiting or ready. A stuck run has
//      requests only for its running steps, once review_steps() has finished. A paused run has
//      none but for the steps that were ready while an attempt was running. At a rate, the request
//      ends when an attempt begins.
//   4. A step has a timer exactly if it is a pending sleep, or pausing.
//   5. The run is in a queue exactly if a worker has something to do; see queue().
//   6. A terminated run has an owner only while an attempt with `holds_permit` is running.
//   7. After each entry, `offered` is empty: each offer has become an attempt, or has had a `wait`.
//      So a worker may take a turn without that `wait` as the confirmation of its attempt.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "codec/feature.hpp"
#include "durable/workflow/live_backend.hpp"
#include "durable/workflow/live_schema.hpp"
#include "durable/workflow/run_engine.hpp"

namespace troupe::durable {

/// Of a run's sleeps and pauses. It is below the limit of an actor's timers.
inline constexpr std::uint32_t step_timers_max = 9000;

// The errors of the effects that a run's failure has ended, by which `retry` finds them.
inline constexpr std::string_view dropped_before_start = "its run has failed before it began";
inline constexpr std::string_view dropped_before_retry =
    "its run has failed before its next attempt";

/// How far a worker has read a journal.
struct journal_position {
  std::uint32_t records = 0;
  record_place end{};       ///< of the last of them
  std::uint64_t check = 0;  ///< of their last segment, because a restore can replace them
};

/// What a live run keeps beside its records.
struct live_header {
  std::uint64_t head = 0;
  std::uint64_t owner = 0;  ///< the lease of the turn with which it took the run; 0 if none
  std::string worker{};
  std::uint32_t appends = 0;
  std::uint32_t records_before_owner = 0;
  journal_position seen{};
  std::uint64_t owned_until_ms = 0;

  std::uint32_t last_news = 0;  ///< the number of the engine's last record
  bool has_news = false;
  bool needs_own_version = false;
  std::uint32_t earlier_version = 0;  ///< until a worker has replayed after a resume
  std::uint32_t last_resume = 0;      ///< the number of that record
  std::string trace{};                ///< of the run's start
  bool is_cancellation_delivered = false;
  bool is_near_limit = false;
  bool has_reached_limit = false;

  // Of the pending steps.
  std::uint32_t ready = 0;
  std::uint32_t timers = 0;
  std::uint32_t signals = 0;
  std::uint32_t failing = 0;
  step_set running{};
  // The steps that have failed or are uncertain.
  step_set undelivered{};
  step_set unanswered{};  ///< delivered, and no step has started since

  // From level 5.
  std::uint32_t oldest_reader = 0;  ///< older versions lack a field that the journal has
  bool is_held = false;             ///< see held_runs.hpp
  bool is_paused = false;
  bool has_last_append = false;  ///< see live_run::pause_with_type()
  step_set offered{};
  std::uint64_t offered_timeout_ms = 0;  ///< the longest
  bool has_declined = false;  ///< the owner keeps a place for an offer until it has learned that
  std::uint64_t resumed_error = 0;  ///< a hash; see live_run::repeat_caught_steps()
  // The rest is from the worker's last `end`.
  bool can_undo = false;
  bool has_named_steps = false;
  bool are_steps_caught = false;
  step_set named_steps{};
};

class live_run final : public run_engine {
 public:
  /// The arguments must outlive it. After going back, `earlier` is the schema that is active.
  live_run(const actor_address& run, run_state& state, live_backend& backend, journal& recorded,
           const schema* earlier = nullptr);

  /// Any item for which is_for_engine() holds. `input_hash` is that of a start's payload.
  encoded_outcome handle(const work_item& item, std::uint64_t input_hash);
  /// Whether the run has ended, and the item is a start that may take its key.
  [[nodiscard]] bool may_be_replaced_by(const work_item& item) const;
  /// Whether the item was a request that gets its response when the run ends.
  [[nodiscard]] bool responds_later() const { return responds_later_; }
  [[nodiscard]] std::uint32_t earlier_version() const { return live_.earlier_version; }
  /// Such a run gets turns even while it is paused, or it could not report its attempts.
  [[nodiscard]] bool has_attempts_to_report() const;

  // In live_turns.cpp.
  struct next_turn {
    turn read;
    run_facts facts;
  };
  /// Nullopt if the run needs no worker. The turn is for any worker if the run's owner is
  /// `absent_worker`.
  [[nodiscard]] std::optional<next_turn> read_turn(std::string_view absent_worker);
  /// Reports a stale turn, and changes nothing else then.
  encoded_outcome finish_turn(const finished_turn& done);

 private:
  [[nodiscard]] journal_form new_form() const override { return journal_form::indexed; }
  [[nodiscard]] bool declares_rules_8() const override;
  void stick(std::string why) override { give_up(std::move(why), state_.version); }
  void proceed(record_kind arrived, std::string_view signal_name) override;
  void set_paused(bool is_paused) override;
  void pause_with_type() override;
  [[nodiscard]] bool outlasts_termination(step_number number) override;
  [[nodiscard]] std::optional<std::int64_t> next_work_ms() override;
  void do_timed_work() override;
  void set_timer(std::optional<std::int64_t> due_ms) override;
  [[nodiscard]] std::string id_of_child(step_number number) override { return tag_of(number); }
  void send_order(const child_link& child, parent_order order) override;
  [[nodiscard]] bool follows_stop_rule() override;
  [[nodiscard]] bool has_begun(step_number number) override;
  void end_retries(step_number number) override;
  void forget_run() override;
  void stop_step(step_number number) override;
  void end_retry_delay(step_number number) override;
  void review_step(step_number number) override;
  void report_to_parent() override;
  void report_settled() override;
  void before_saving() override;
  void before_destroying() override;

  [[nodiscard]] run_queue queue() const;
  /// For a run that needs a worker of this version.
  [[nodiscard]] run_queue queue_for(std::uint32_t version, bool is_exclusive) const;
  /// The oldest version whose workers may take the run.
  [[nodiscard]] std::uint32_t needed_version() const;
  [[nodiscard]] bool is_owned() const;
  [[nodiscard]] bool is_await(const step_request& request) const {
    return backend_.supports(codec::feature::reading_steps) && awaits_other_run(request);
  }
  void remove_owner();
  [[nodiscard]] bool needs_owner();
  [[nodiscard]] bool has_permits();
  /// Appends a record of the engine.
  void tell(run_record record);
  [[nodiscard]] std::string tag_of(step_number number) const;
  /// 0 unless it names a pending step of this journal.
  [[nodiscard]] step_number pending_step_of(std::string_view tag) const;

  encoded_outcome start_as_child(const work_item& request, std::uint64_t input_hash);
  encoded_outcome report_again(const work_item& request);
  [[nodiscard]] bool has_parent(const actor_address& sender, std::string_view tag) const;
  void start_child(step_number number, bool retries_child);
  encoded_outcome handle_note(const work_item& item);
  encoded_outcome respond(const work_item& response);
  void dispatch(step_number number, bool retries_child = false);
  encoded_outcome retry_for(const work_item& request);
  void set_step_timer(step_number number);
  void ask_for_permit(step_number number);
  void renew_ready_steps();
  void make_ready(step_number number);
  /// For an effect that is parked.
  void arm(step_number number);
  void end_step(run_record result);

  // In live_repair.cpp.
  void continue_run(bool undoes) override;
  bool repeat_failed_steps(const std::vector<step_number>& dropped) override;
  [[nodiscard]] std::vector<step_number> dropped_steps(std::size_t count_max) override;
  void replay_to_undo() override;
  /// Makes it pending again, without starting it.
  void record_repeat(step_number number);
  [[nodiscard]] bool can_undo() const override { return live_.can_undo; }
  [[nodiscard]] std::vector<step_number> steps_to_repair() override;
  void note_named_steps(const run_record& end);
  [[nodiscard]] bool are_caught(const std::vector<step_number>& numbers);
  /// Returns false if the run is stuck with this error instead.
  bool repeat_caught_steps(std::string_view why);
  bool repeat_steps(const std::vector<step_number>& numbers, bool is_retry);
  void replay_again();

  // In live_turns.cpp.
  [[nodiscard]] std::uint64_t check_of(const journal_position& position);
  [[nodiscard]] bool is_in_journal(const journal_position& position);
  /// The run has reached a worker that is too old for it.
  void hold(std::uint32_t worker_version);
  void append(const run_append& sent, std::uint32_t worker_version);
  void append_record(run_record record, std::uint32_t worker_version);
  void note_returned_attempt(const run_record& record);
  void report_undelivered();
  void start_step(run_record record);
  void check_step(const run_record& record);
  [[nodiscard]] std::string reason_to_fail(const run_record& step);
  void record_progress(std::string_view value);
  void begin_undoing(const run_record& record);
  void give_up_children(const run_record& record);
  void record_attempt(run_record record);
  void begin_attempt(run_record record);
  void accept_offer(step_number number);
  encoded_outcome decline_offers();
  void record_failure(run_record record);
  void record_result(const run_record& record);
  void deliver(run_record record);
  void deliver_notice(const run_record& record);
  void require_room() const;
  bool yields_to_cancellation();
  /// Whether the function's return or restart does not count.
  bool is_overruled();
  void check_undo_step(const run_record& record);
  void end(const run_record& record, std::uint32_t worker_version);
  void give_up(std::string why, std::uint32_t worker_version);
  void begin_again(const run_record& record);
  void check_part(std::string_view what, const schema_type* type, std::string_view value) const;

  const actor_address& run_;
  live_backend& shard_;
  const schema* earlier_;
  live_header live_;
  run_change change_;
  bool responds_later_ = false;
  std::uint64_t next_parent_id_ = 0;  ///< while a parent has its failed child retried
};

}  // namespace troupe::durable
