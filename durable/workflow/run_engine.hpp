// run_engine: what one command does to a run, in any language: starting, queueing signals,
// cancelling, ending, restarting, retention and operators' commands. A subclass adds the function,
// and how its steps are sent: cpp_run replays it here, and live_run has a worker run it.
//
// Each public function stores the run, unless it rejects the command or changes nothing.
//
// review_steps() is the one place that brings pending steps in line with the run. A command that
// concerns all of them, such as `terminate`, handles 2,000 and leaves the rest to the run's timer.
// `retry-now` and a pause visit all at once, because they write little for each.
//
// A start with `reuse_key` replaces the journal in the same command, as `restart` does, so no
// request can find the key empty. The new seed makes all earlier tags unknown. An effect needs its
// journal, which is why a pending one keeps the key in use.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "durable/app_definition.hpp"
#include "durable/workflow/earlier_children.hpp"
#include "durable/workflow/journal.hpp"
#include "durable/workflow/messages.hpp"

namespace troupe::durable {

// Earlier rules. A journal keeps the rule with which it began, so that it replays as it was
// written, and a parent and its child may differ. A new journal gets rules 8, those of
// docs/concepts/workflows.md, if the cluster is at level 8 and the schema of the active version has
// live_rules_8_name or cpp_rules_8_name. A new handler needs a new version, so no program changes
// its rule unnoticed, and no worker of 0.6.0 gets a run that it cannot replay.
//
// `strict`, of 0.6.0, differs from rules 8:
// - A called handler's exception, a key in use, a missing run, a terminated child and a full
//   journal throw StepFailed. An uncaught one from a handler makes the run stuck only if no step
//   has started since.
// - An uncaught StepUncertain fails the run if its step has an undo or cleanup step.
// - A rejected undo step is added to the run's error, and the other undo steps still run. A
//   rejected cleanup step after success is a dead letter.
// - A child's step may have an undo step, which is skipped if the child has undo steps of its own.
// - Only step.cancel gives up a step.
// - A cancelled child undoes itself at once, and its parent's wait throws StepFailed. Undoing waits
//   for children, and for each step just before its own undo step.
// - A function that has returned without RunCancelled is undone if the cancellation has stopped or
//   refused a step, or if it has something to undo and its last step is not shielded.
//
// `stop` differs from `strict`:
// - A function that catches RunCancelled and returns is undone, but completes with that result.
// - A cancellation reaches only unfinished children, and none through a child that has finished. A
//   completed child is not undone.
// - A restart does not wait for children. They continue, and a cancellation still reaches them.
// - A failure cancels only the children whose step has an undo step.
// - Every uncertain step throws StepUncertain. If nothing catches it, the run is stuck, or in a
//   worker is undone and fails if the step has an undo or cleanup step.
// - In Python, an uncaught StepTimeout or timeout of asyncio undoes and fails the run.
// - A failure ends only the retries of effects with an undo step. Undoing does not wait for the
//   others, because an alert that hangs must not hold up a refund. A later `cancel` ends them.
// - An effect that waits for its first permit when undoing begins or the run fails becomes a dead
//   letter. One that the function starts just before it fails still runs. Undoing also drops a C++
//   effect whose first attempt waits for its type's `concurrency`.
// - In C++, a result that cannot be stored makes the run stuck when the function reads it.
//
// `interrupt` differs from `stop`:
// - `cancel` makes a single wait for a sleep, a signal or a child throw an error that is both a
//   RunCancelled and a StepFailed. Later steps run normally. `restart` forgets a cancellation that
//   was thrown, and keeps any other.
// - `cancel` does not reach the C++ effects from before a restart, nor after a failure the children
//   from before one. It ends a stuck run only at a StepUncertain whose step cannot be repeated.
// - A called handler's unexpected exception fails the run. In C++ it makes the run stuck in an undo
//   or cleanup step, or if no step has started since a `resume`.

/// The `options` record of a run under the cancellation rule `stop`, in any language.
inline constexpr std::string_view stop_options = R"({"cancellation":"stop"})";
/// That of a worker's run under the rule `strict`. A C++ run has stop_options, and both the mark.
inline constexpr std::string_view strict_options = R"({"cancellation":"strict"})";

/// How a run stands to the one that starts it.
enum class child_bond : std::uint8_t { ordinary, owned, detached };
/// What a parent sends to a child.
enum class parent_order : std::uint8_t {
  cancel,
  terminate,
  release,
  // A parent with rules 8 sends these instead of `cancel`. The values are on the wire.
  stop = 3,  ///< cancels an unfinished child, which then waits for its turn to undo itself
  halt = 4,  ///< also a completed one in which something runs
};
/// For child_message::parent_key. Empty for `cancel` and `terminate`.
std::string_view word_of(parent_order order);
parent_order order_in(std::string_view word, parent_order otherwise);

/// How a step has ended.
struct step_outcome {
  step_state how = step_state::completed;
  std::uint32_t flags = 0;
};

/// A parent's tag or type, with what follows it; see start_mark.
struct marked_name {
  explicit marked_name(std::string_view text);

  [[nodiscard]] bool has(char mark) const { return marks.find(mark) != std::string_view::npos; }
  [[nodiscard]] child_bond bond() const;

  std::string_view name;
  std::string_view marks;
};
/// The run_mark that a child has reported in decimal; 0 for any other text.
std::uint32_t marks_in(std::string_view report);

/// Such as "effect charge" or "call reserve to stock/nut".
std::string describe_request(const step_request& request);
/// Such as "step 3 (effect charge)".
std::string describe_step(step_number number, const step_request& request);
/// Such a step changes nothing, so a run may leave it pending or unread.
inline bool awaits_other_run(const step_request& request) {
  return request.kind == step_kind::call && request.name == run_result_name;
}
inline bool detaches_child(const step_request& request) {
  return request.kind == step_kind::call && request.name == detach_name;
}
inline bool undoes_child(const step_request& request) {
  return request.kind == step_kind::child && request.name == undo_child_name;
}
/// The step whose child is undone by a step with these arguments; 0 if they are invalid.
step_number undone_step_in(std::string_view arguments);
/// The error for `what`, which does not fit into the run.
std::string run_is_full(const journal& full, const std::string& what);
/// The error of a child's step if another run has its key.
std::string child_key_in_use(std::string_view type, std::string_view key);
/// For a failed step. Its child may have been deleted since, and a new one would repeat its steps.
bool may_have_started_child(journal& recorded, step_number number);
inline constexpr std::string_view child_is_gone =
    " cannot be retried: it no longer exists as this step's child, or has refused a retry";
inline constexpr std::string_view deleted_before_undo = " was deleted before it could be undone";

class run_engine {
 public:
  run_engine(const run_engine&) = delete;
  run_engine& operator=(const run_engine&) = delete;
  virtual ~run_engine() = default;

  /// Equal inputs have equal hashes. With a signal, a run that exists only gets the signal. With
  /// `reuses_key`, a run that has ended is replaced. A client learns whether a run has begun, below
  /// level 8 only with `reuses_key`.
  encoded_outcome start(std::string_view input, std::uint64_t input_hash, const run_parent& parent,
                        const first_signal& first = {}, bool reuses_key = false,
                        child_bond bond = child_bond::ordinary);
  /// For a request named run_result_name. Unless it is rejected, the engine sends its response.
  encoded_outcome await_result(std::uint64_t request_id, std::string_view tag,
                               std::string_view response_name);
  /// A signal that is still queued at the run's end becomes a dead letter, but stays queued for
  /// `retry`. Those behind a full queue are removed when reported, so a run that can be retried
  /// reports them at the end of its retention. `delete` reports none. Unread signals that came with
  /// `reuses_key` start the next run instead, except a run's own first one, which would start a
  /// failing run again forever.
  encoded_outcome signal(std::string_view name, std::string_view payload, std::uint32_t flags = 0);
  /// A stuck run is replayed, and undone if it would be stuck again before another step has
  /// started. It stays stuck if its last step is shielded, if a shielded effect, call or child is
  /// pending, or if a shielded step has made it stuck. In a failed run, this stops what still runs,
  /// and `retry` then rejects the run.
  encoded_outcome cancel();
  encoded_outcome resume();
  /// For the run's timer, whose message is empty, or for an operator's command; see run_order.
  encoded_outcome wake(std::string_view message);
  encoded_outcome terminate(std::string why);
  /// The caller has checked that the order is from this run's parent.
  encoded_outcome obey(parent_order order);

  [[nodiscard]] bool is_unfinished() const {
    return !state_.phase.empty() && !run_phase::is_final(state_.phase);
  }
  /// What `resume` would repeat if the run is stuck, or `retry` if it has failed. From level 5.
  ///
  /// `resume` can repeat an uncertain effect, a step with trouble (see is_trouble), and an undo or
  /// cleanup step. `retry` can also repeat a rejected step, an effect with a new key. Among those:
  /// 1. If a step's error has left the function, itself or as the explicit cause of another, that
  ///    step is repeated, and none whose error was caught. In C++, equal texts are one error.
  /// 2. Otherwise the function may have caught a step's error and thrown its own. That looks like
  ///    an unrelated bug, so the caught steps are repeated only if a replay is still stuck.
  /// 3. Unread failures of the steps that started last, without a wait between them, are repeated
  ///    too. In a worker, so are those that other branches await.
  ///
  /// Only the first rule repeats a step with `at_most_once`. After a cancellation, a repeated
  /// effect gets an attempt only if it is shielded. A run that stopped before 0.4.0 has not
  /// recorded these steps, so all repeatable ones count, by rule 1 if its error quotes one of
  /// theirs.
  [[nodiscard]] std::vector<step_number> steps_to_repeat();
  /// Whether an operator's `retry` would be accepted.
  [[nodiscard]] bool can_retry();

 protected:
  /// The arguments must outlive it. A subclass's constructor ends with note_timer().
  run_engine(std::string_view type, run_state& state, context_backend& backend, journal& recorded)
      : state_(state), backend_(backend), journal_(recorded), type_(type) {}
  void note_timer() { timer_ms_ = next_wake_ms(); }

  /// Of a journal that begins now.
  [[nodiscard]] virtual journal_form new_form() const = 0;
  /// Whether the version of a journal that begins now has the marker of run_mark::rules_8.
  [[nodiscard]] virtual bool declares_rules_8() const;
  /// Makes the run stuck although its function is only waiting.
  virtual void stick(std::string why) { become_stuck(std::move(why)); }
  /// The record is in the journal, and the function may be waiting for it.
  virtual void proceed(record_kind arrived, std::string_view signal_name) = 0;
  /// Repairs what an operator may have removed, and continues the run if it is stuck.
  /// With `undoes`, it is cancelled, and fails where it would be stuck again.
  virtual void continue_run(bool undoes) = 0;
  /// Whether a cancellation continues this stuck run.
  [[nodiscard]] virtual bool can_undo() const = 0;
  /// The steps that a repair may repeat if they have failed.
  [[nodiscard]] virtual std::vector<step_number> steps_to_repair() = 0;
  /// A paused run could not use a permit, so it withdraws its requests, and later asks again.
  virtual void set_paused(bool is_paused) = 0;
  virtual void pause_with_type() { set_paused(true); }
  /// Whether a step stays pending in a terminated run, because its code still uses a permit.
  [[nodiscard]] virtual bool outlasts_termination(step_number /*number*/) { return false; }
  /// Repeats the steps whose failure has ended the run, and then those that it has dropped. Returns
  /// false if there are none of the first.
  virtual bool repeat_failed_steps(const std::vector<step_number>& dropped) = 0;
  /// The effects that the run's failure has ended before their own retries did.
  [[nodiscard]] virtual std::vector<step_number> dropped_steps(std::size_t count_max) = 0;
  /// Has the function run again, and undo its steps where it has ended.
  virtual void replay_to_undo() = 0;
  /// If this pending effect is between two attempts, the next one becomes due.
  virtual void end_retry_delay(step_number number) = 0;
  /// When the function next needs the run's timer.
  [[nodiscard]] virtual std::optional<std::int64_t> next_work_ms() { return std::nullopt; }
  virtual void do_timed_work() {}
  /// Nullopt cancels the run's timer.
  virtual void set_timer(std::optional<std::int64_t> due_ms) = 0;
  /// See child_link::id.
  [[nodiscard]] virtual std::string id_of_child(step_number number) = 0;
  virtual void send_order(const child_link& child, parent_order order) = 0;
  /// Whether this journal has the cancellation rule `stop` or `strict`.
  [[nodiscard]] virtual bool follows_stop_rule() = 0;
  /// Whether this pending effect may have had an attempt.
  [[nodiscard]] virtual bool has_begun(step_number number) = 0;
  /// Gives a failed run's pending effect no further attempt.
  virtual void end_retries(step_number number) = 0;
  /// Gives up whatever a pending step holds, before it is terminated.
  virtual void stop_step(step_number number) = 0;
  /// Brings a pending step in line with the run's phase.
  virtual void review_step(step_number /*number*/) {}
  /// Likewise for a batch of the effects from before a restart. Returns whether more may remain.
  virtual bool review_earlier_effects() { return false; }
  [[nodiscard]] virtual bool has_earlier_effects() const { return false; }
  /// Before another run takes the key. No effect is pending.
  virtual void forget_run() {}
  virtual void report_to_parent() = 0;
  /// See run_mark::busy.
  virtual void report_settled() = 0;
  virtual void before_saving() {}
  virtual void before_destroying() {}

  static encoded_outcome unchanged() { return std::string(encoded_nothing); }
  /// Such as "run booking/t-17".
  [[nodiscard]] std::string name() const;
  void set_phase(std::string_view phase, std::string why = {});
  void become_stuck(std::string why);
  /// Shows the error of a run that still undoes its steps. Watchers get it with the end.
  void show_error(std::string_view why);
  void complete(std::string_view result);
  void fail(std::string why);
  /// A failed run may continue.
  encoded_outcome retry();
  /// Removes the steps that would run if a cancellation repeated them. The others get no attempt,
  /// and their waits throw the cancellation, so that the function can compensate.
  void keep_stopped_effects(std::vector<step_number>& steps);
  /// Returns false if the run is stuck instead.
  bool restart(std::string_view input, bool keeps_cancellation);
  void stop_child(step_number number, bool terminates);
  /// Whether the run was cancelled after it had failed.
  [[nodiscard]] bool is_cancelled_after_end() const;
  /// Whether this pending effect of a failed run gets no further attempt.
  [[nodiscard]] bool is_given_up(step_number number);
  /// Ends all pending steps, and those of its children.
  void terminate_steps();
  void terminate_step(step_number number);
  /// Visits the pending steps, a batch in each command, so that none takes long.
  void review_steps(step_number from = 1);
  /// Makes a dead letter of a failure whose step was in an earlier journal. From level 5.
  void report_late_failure(std::string_view why, bool is_of_child);
  /// Makes a dead letter of a failure that the function has ended without reading.
  void report_unread(step_number number, std::size_t others = 0);
  encoded_outcome save();
  /// For the end of a step from an earlier journal, for which a finished run may have waited.
  encoded_outcome save_if_marked();

  // In run_ownership.cpp.
  [[nodiscard]] bool is_strict() const { return journal_.header().has(run_mark::strict); }
  /// Whether a strict run stops all that it owns, because it is undone or has failed.
  [[nodiscard]] bool stops_everything() const;
  /// The function has begun to undo its steps.
  void note_undoing();
  /// For a function that has returned or restarted. If a strict run has lost work, it is undone
  /// instead, and this returns true.
  bool undo_if_work_is_lost();
  /// If an owned run would lose something that its parent may want undone, it is stuck or undone
  /// instead, and this returns true.
  bool refuses_restart(bool has_undo_steps);
  /// A restart makes a strict run's work final, so it must not split the work of a child. Returns
  /// true if it has to wait; see run_mark::awaits_children.
  bool postpones_restart();
  [[nodiscard]] bool may_run_function() const {
    return state_.phase == run_phase::running && !journal_.header().has(run_mark::awaits_children);
  }
  /// Whether this pending step is the sleep children_wait_name or stopping_name, and cannot end
  /// yet.
  [[nodiscard]] bool waits_for_children(const journal_step& step) const;
  /// Like end_earlier_child(), but that sleep then learns of it.
  bool note_earlier_child_end(std::string_view id);
  /// What the function has done about its work, as it ends.
  void note_undo_outcome(bool has_undone, bool has_left_work);
  /// Nullopt if the parent gets the run's result.
  [[nodiscard]] std::optional<std::string> reported_error() const;
  /// The marks that go with a run's outcome to its parent.
  [[nodiscard]] std::uint32_t reported_marks() const;
  /// Takes those of a child, and returns the flags of its result. `number` is its pending step, or
  /// 0 if that was in an earlier journal.
  std::uint32_t note_child_end(const child_link& child, std::uint32_t marks, step_number number);
  /// Nothing runs in a held child any more.
  encoded_outcome note_child_settled(const child_link& child, bool is_of_this_journal);
  /// For the request of undo_child_name, which takes the place of the one that started this run.
  encoded_outcome undo_for(std::uint64_t request_id, std::string_view tag);

  // In run_stopping.cpp.
  [[nodiscard]] bool has_rules_8() const { return journal_.header().has(run_mark::rules_8); }
  /// With rules 8, for the response to a call or child. `marks` are those that the response
  /// reports.
  [[nodiscard]] step_outcome outcome_of(step_number number, const error& failure,
                                        std::uint32_t marks) const;
  /// Stops a child whose result the function has ended without. The step must already have
  /// `is_cancelled` or record_flag::given_up. It is safe to repeat.
  void give_up_child(step_number number);
  /// For a function that has returned or restarted: reports what a cancellation has cut short.
  void report_lost_steps(bool has_refused);
  /// Whether the steps that have made the run stuck are one undo or cleanup step, which `resume`
  /// repeats even if it was rejected.
  [[nodiscard]] bool is_final_step(const std::vector<step_number>& steps) const;
  /// Whether the parent has been sent the run's outcome.
  [[nodiscard]] bool has_reported() const;

  run_state& state_;
  context_backend& backend_;
  journal& journal_;

 private:
  [[nodiscard]] encoded_outcome reject_finished() const;
  encoded_outcome start_existing(std::string_view input, std::uint64_t input_hash,
                                 const run_parent& parent, const first_signal& first,
                                 bool reuses_key);
  /// Why a finished run keeps its key for now; empty if it need not.
  [[nodiscard]] std::string_view reason_to_keep_key();
  /// For the signals that a start with `reuses_key` has left in a finished run.
  encoded_outcome start_next_run();
  /// Of a finished run. Its journal goes with begin_journal().
  encoded_outcome give_up_key();
  /// For a start that an actor has sent, and that has begun no run.
  void report_idle_start(std::string_view input);
  void begin_journal(std::string_view input, bool reuses_keys, std::int64_t time_ms);
  void keep_children();
  encoded_outcome cancel_finished();
  [[nodiscard]] bool has_pending(step_kind kind) const;
  /// 0 if there is none. Awaiting another run does not count as a call.
  [[nodiscard]] step_number first_pending(step_kind kind) const;
  /// Whether a finished run has left an effect or child that a command can stop.
  [[nodiscard]] bool has_steps_to_stop();
  void finish();
  void report_to_waiters();
  /// Empty if only the function can still prevent it.
  [[nodiscard]] std::string reason_not_to_retry();
  /// Ends the pause of each effect that is between two attempts. The next one is an ordinary retry,
  /// with the same key. It needs its permit, and waits while the run is paused or a worker's run is
  /// stuck. A finished run rejects this unless it has a pending effect or call.
  encoded_outcome retry_now();
  encoded_outcome erase();
  void stop_remaining_steps();
  encoded_outcome wake_finished();
  [[nodiscard]] std::int64_t retention_end_ms() const;
  /// Whether a finished run is still needed, to run a step or to report its failure.
  [[nodiscard]] bool has_pending_work();
  [[nodiscard]] bool has_signals_to_report();
  [[nodiscard]] std::optional<std::int64_t> next_wake_ms();

  // In run_ownership.cpp.
  [[nodiscard]] bool has_running_children() const;
  /// Names a child for which the restart waits.
  void show_restart_wait();
  void report_long_wait();
  void end_restart_wait();
  void restart_if_idle();
  [[nodiscard]] bool has_running_work() const;
  /// With rules 8, pending calls count too.
  [[nodiscard]] bool is_active() const;
  [[nodiscard]] bool has_lost_work();
  [[nodiscard]] bool may_undo_children() const;
  [[nodiscard]] bool has_work_to_undo();
  void note_left_work();
  void hold_for_owner();
  void end_hold();
  void demand_undo();
  void settle_if_idle();
  /// Visits a batch of the children that have no pending step. Returns whether more may remain.
  bool review_other_children();
  void review_children();

  // In run_stopping.cpp.
  [[nodiscard]] bool is_stopping_step(const journal_step& step) const;
  /// Whether nothing runs any more in the work that is about to be undone.
  [[nodiscard]] bool has_stopped() const;
  [[nodiscard]] bool awaits_turn() const;
  /// 0 if no child has left work.
  [[nodiscard]] step_number child_with_left_work() const;
  void review_stopping();
  void halt_child(const child_link& child);
  encoded_outcome stop_for_owner(bool reopens);
  /// Its owner will not ask it to undo itself, so it does that now.
  void release_stopped();
  void report_if_owed();

  std::string_view type_;
  std::optional<std::int64_t> timer_ms_;  ///< when the stored timer is due
  raft::bytes replaced_field_;            ///< the journal still points into it
};

}  // namespace troupe::durable
