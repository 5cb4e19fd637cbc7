// replay: one pass of a workflow's function over its journal. It returns the recorded results,
// starts the steps that are new, and ends at the first wait without a result. Independent of why
// the pass runs.
//
// Starting a step throws nothing, because a destructor may be the caller. A new step that starts
// while an exception unwinds the stack is held until the next other step, the next wait or the end
// of the pass. If the pass ends stuck first, the step is dropped.
//
// A cancellation also wins a wait if it arrived before the last consumed result, because it was
// pending when the wait began. A step is refused, without a number or a record, if the journal had
// fewer steps when the cancellation arrived, unless it is shielded. If a wait has returned an
// uncertain effect, a retry keeps that arrival number, so earlier races keep their winners.
//
// Only the function knows its shields and undo steps, so it decides whether a run that has returned
// or restarted is undone after all. It records a positive decision. Otherwise a journal whose
// cleanup steps had begun earlier would replay with undo steps in their place.
#pragma once

#include <chrono>
#include <cstdint>
#include <exception>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "codec/feature.hpp"
#include "durable/workflow/run_store.hpp"

namespace troupe {
struct step_limit;
}

namespace troupe::durable {

struct pass_result {
  enum class end : std::uint8_t { waiting, completed, failed, stuck, restarted };

  end how = end::waiting;
  std::string text{};  ///< the result, the error or the next input
  std::vector<step_number> awaited{};
  /// The code did not repeat all steps of the journal, and so has changed nothing.
  bool has_diverged = false;
};

/// The explorer sets it for its timeline. A pass then logs this line where it throws a cancellation
/// that no earlier pass has thrown.
inline thread_local bool logs_cancellations = false;
inline constexpr std::string_view cancellation_line = "the function gets its cancellation";

/// Whether a step can change something, and so may need undoing.
bool does_work(const step_request& request);
/// Whether a step has taken effect, or may have.
bool needs_undoing(const journal_step& step);
/// Whether a step has ended with neither a value, a rejection nor a limit that its program has set.
/// With rules 8, the function never sees that outcome, because it might act on a mere outage.
/// Trouble of a step that was already stopped is ignored, and after the run's end is a dead letter.
bool is_trouble(const journal_step& step);

/// The functions behind troupe::workflow and troupe::step.
class replay {
 public:
  explicit replay(run_store& store);

  /// Null unless this thread is inside a workflow's function.
  static workflow* current_workflow();

  /// Call it once. Throws only if this machine is out of memory or file descriptors.
  pass_result run();
  /// After a run() that ended stuck or failed: the steps that have stopped it, and the unread ones
  /// that it has started last. See run_engine::steps_to_repeat().
  [[nodiscard]] std::vector<step_number> steps_to_repair(bool is_retry) const;
  /// Starts those again that can be repeated. Returns whether there were any.
  bool repeat_steps(const std::vector<step_number>& steps, bool is_retry);
  /// Whether a step_uncertain has left the function.
  [[nodiscard]] bool is_uncertain() const { return is_uncertain_; }
  [[nodiscard]] std::int64_t time_reads() const { return time_reads_; }
  [[nodiscard]] std::uint64_t progress() const { return progress_; }
  [[nodiscard]] bool has_thrown_cancelled() const { return has_thrown_cancelled_; }
  /// Empty unless the pass has begun to undo its steps.
  [[nodiscard]] const std::string& error_while_undoing() const { return error_while_undoing_; }
  /// Whether it has started an undo step, or waits for the children of a strict run.
  [[nodiscard]] bool has_begun_undoing() const { return has_begun_undoing_; }
  /// Whether an undo step was rejected, or a child has reported that it has left work.
  [[nodiscard]] bool has_left_work() const;
  /// Whether it or a child has taken an undo step, and none was rejected.
  [[nodiscard]] bool has_undone() const { return has_undone_; }
  /// Whether a failure would take a step of its own that a success would not.
  [[nodiscard]] bool has_undo_steps() const;
  /// Encoded; empty if the function has set none.
  [[nodiscard]] const std::string& progress_value() const { return progress_value_; }
  /// Those that no wait has returned, and cancelled ones that were neither read nor undone.
  [[nodiscard]] std::vector<step_number> unread_steps() const;
  /// With rules 8, in a run that is undone: those that may have taken effect unnoticed, and have no
  /// undo step.
  [[nodiscard]] std::vector<step_number> steps_in_doubt() const;
  /// The children that the function has given up on, unless an earlier pass has recorded that.
  [[nodiscard]] const std::vector<step_number>& stopped_children() const {
    return stopped_children_;
  }
  /// Whether a cancellation has kept a step from starting, and no wait has thrown since.
  [[nodiscard]] bool has_unseen_refusal() const { return has_unseen_refusal_; }

  [[nodiscard]] const std::string& key() const { return store_.backend.key(); }
  [[nodiscard]] std::uint32_t version() const { return store_.state.version; }
  std::int64_t now_ms();
  std::uint64_t random() { return store_.derive('r', random_numbers_++); }
  void log(std::string_view text);
  /// Whether no earlier pass has come this far.
  [[nodiscard]] bool is_beyond_earlier_passes() const;
  void set_progress(const type_info& type, const void* value);

  bool should_restart();
  void enter_shield() { ++shields_; }
  void leave_shield() { --shields_; }

  // These return 0 for a step that does not start, after a cancellation or the end of the pass.
  /// For a call, a send or a child.
  step_number post(step_kind kind, const type_info& actor, std::string_view key,
                   const type_info& type, const void* message);
  step_number detach(const type_info& child, std::string_view key, const type_info& type,
                     const void* input);
  step_number effect(const type_info& type, const void* message, const type_info& result,
                     const step_limit* limit);
  step_number sleep(std::chrono::milliseconds time, std::string_view name = {});
  step_number signal(const type_info& type);
  step_number await_run(const type_info& type, std::string_view key);
  [[noreturn]] void restart(const type_info& type, const void* input);
  /// Registers a call, or an effect if `actor` is null.
  void undo(step_number undone, const type_info* actor, std::string_view key, const type_info& type,
            const void* message, bool is_cleanup);
  void cancel(step_number step);

  /// Returns the step whose result arrived first.
  step_number wait(std::span<const step_number> steps);
  bool wait_for(step_number step, std::chrono::milliseconds time);
  /// After a wait has returned the step. `value` may be null.
  void read(step_number step, const type_info& type, void* value);

 private:
  /// What this pass has done with a step.
  struct step_use {
    std::uint64_t progress = 0;  ///< when it started
    bool is_returned = false;    ///< by a wait
    bool is_shielded = false;
    bool is_read = false;       ///< the function has got its value
    bool is_cancelled = false;  ///< by step::cancel()
    bool has_undo = false;      ///< or a cleanup step
    bool is_awaited = false;    ///< a wait has included it
    // These two are set only with rules 8, after the function's end.
    bool is_given_up = false;
    bool is_undone = false;  ///< its child has undone itself when asked
    /// How many steps had started when it first threw; 0 if it has not.
    std::size_t thrown_at = 0;
  };

  /// A new step of a destructor, which starts only if the exception does not make the run stuck.
  struct held_step {
    step_request request;
    std::int64_t due_ms = 0;
    bool is_shielded = false;
  };

  struct undo_step {
    step_number undone = 0;
    step_request request;
    bool is_cleanup = false;
    bool is_own = true;  ///< otherwise it stands for the undo steps of an owned child
  };

  /// The first of some steps to have a result.
  struct first_result {
    step_number step = 0;
    std::uint32_t place = UINT32_MAX;
    const journal_signal* signal = nullptr;  ///< which the step has not taken yet
  };

  [[nodiscard]] bool is_unwinding() const;
  void require_feature(codec::feature needed, std::string_view what) const;
  void start_held_steps();
  void drop_held_steps();
  void start_new_step(const held_step& step);
  /// Calls `body` unless the pass has ended. Returns 0 then.
  step_number start(const std::function<step_number()>& body);
  step_number repeat_or_start(const step_request& request, std::int64_t due_ms = 0);
  void stop_at_limit(step_number number);
  /// Also of a step that is held.
  [[nodiscard]] const step_request& request_of(step_number number) const;
  /// Copies the parts that do not belong to the app.
  step_request keep(step_request request);
  /// These two check a request, and return it without its arguments.
  [[nodiscard]] step_request message_request(step_kind kind, const type_info& actor,
                                             std::string_view key, const type_info& type) const;
  [[nodiscard]] step_request effect_request(const type_info& type, const type_info& result) const;
  void add_limit(step_request& request, const step_limit& limit);
  [[nodiscard]] first_result first_result_of(std::span<const step_number> steps) const;
  /// Returns 0 if the wait must throw the cancellation.
  step_number choose(std::span<const step_number> steps);
  /// With rules 8. Returns true if the wait must throw the cancellation instead, and ends the pass
  /// if the step has met trouble.
  bool hides_outcome(step_number number);
  void throw_if_failed_wait(step_number number);
  void consume(const arrival& arrived);
  [[noreturn]] void end_pass(pass_result result);
  /// After the end of the pass.
  [[noreturn]] void leave_function();
  pass_result call_workflow();
  /// Runs the function or its undo steps.
  pass_result result_of(const std::function<pass_result()>& code);
  pass_result catch_exceptions(const std::function<pass_result()>& code);

  // In replay_repair.cpp.
  /// The text of the exception that a wait for this step throws.
  [[nodiscard]] std::string error_of(step_number number) const;
  /// For operators: the text and the causes of an exception that note_escaped() has seen.
  [[nodiscard]] std::string with_causes(const std::exception& error) const;
  void note_escaped(const std::exception& error);
  /// Whether the uncaught exception of this call's handler makes the run stuck instead of failed.
  [[nodiscard]] bool awaits_fixed_handler(step_number call) const;
  [[nodiscard]] bool has_stopped_run(step_number number, bool is_retry) const;
  /// Whether the function must not see this outcome, because it might act on a mere outage.
  [[nodiscard]] bool needs_operator(step_number number) const;
  /// Whether the uncertain steps whose errors have left the function can all be undone.
  [[nodiscard]] bool can_undo_escaped() const;
  /// Whether the journal says that a cancellation undoes the run from here, or from earlier.
  [[nodiscard]] bool must_undo() const;
  /// Whether the step's outcome is trouble, and neither the function nor a cancellation has stopped
  /// the step.
  [[nodiscard]] bool blocks_function(step_number number) const;
  /// Makes the run stuck if such an outcome has arrived before this record.
  void stop_at_trouble(std::uint32_t before);
  /// The error of a run that is stuck at this step.
  [[nodiscard]] std::string why_unsuccessful(step_number number) const;
  /// Whether `resume` can repeat the step, in a run with rules 8.
  [[nodiscard]] bool can_resume(step_number number) const;

  // In replay_cancellation.cpp.
  static pass_result cancelled_pass();
  [[nodiscard]] bool refuses_steps() const;
  [[nodiscard]] bool outlasts_cancellation(step_number number) const;
  [[nodiscard]] bool is_interruptible(std::span<const step_number> steps) const;
  [[nodiscard]] bool is_ended_by_cancellation(step_number number) const;
  /// Under the rule `stop`, it first waits for the steps in flight.
  void see_cancellation();
  [[noreturn]] void throw_cancellation();
  /// Carries out the function's calls of step::cancel().
  pass_result cancel_steps(pass_result ended);
  /// Runs the undo and cleanup steps that this end of the function calls for.
  pass_result run_final_steps(pass_result ended);
  pass_result undo_steps(pass_result ended);
  void stop_before_undoing(step_number number);
  /// Returns false if a cancellation has come first. The steps that it has not taken remain.
  bool clean_up(bool may_be_cancelled);
  [[nodiscard]] bool runs_after_success(const undo_step& undo) const;
  /// Whether a cancellation undoes the function, which has returned or restarted. See the earlier
  /// rules in run_engine.hpp.
  [[nodiscard]] bool is_exposed() const;
  /// For such a function that was cancelled. It records a new decision.
  bool is_cancelled_by_now();
  /// Waits for the outcome of a step that does work.
  [[nodiscard]] bool may_have_run(step_number number);
  /// Returns the step's number if it was rejected, otherwise 0.
  step_number run_undo_step(const step_request& request);
  /// Likewise while undoing. Returns the text that a rejection adds to the run's error.
  std::string take_undo_step(const step_request& request);
  void begin_undoing();
  void stop_waiting_effects();

  // In replay_ending.cpp. Each `await_` function ends the pass unless its step has ended.
  pass_result end_by_rules_8(pass_result ended);
  /// Whether the function has waited for this work or cancelled it, and not learned what it did.
  [[nodiscard]] bool is_given_up(step_number number) const;
  /// Whether a run is undone from here, although its function has returned or restarted.
  bool is_undo_demanded();
  /// Also runs the cleanup steps. Returns false if the whole run must be undone instead; the steps
  /// that it has not taken then remain.
  bool undo_given_up_steps();
  pass_result undo_run(pass_result failed);
  /// Whether there is something to undo or to clean up. The step has ended.
  [[nodiscard]] bool is_due(const undo_step& undo) const;
  /// Returns whether it has undone anything, other than by a cleanup step.
  bool take_undo(const undo_step& undo);
  void await_end(step_number number);
  /// The engine ends this sleep when nothing runs that could follow an undo step.
  void await_stillness();
  /// Any other outcome makes the run stuck.
  void await_success(step_number number);

  run_store& store_;
  journal& journal_;
  const std::size_t recorded_steps_;
  const int uncaught_exceptions_;
  std::vector<step_use> uses_;   ///< one for each step that this pass has started or repeated
  std::vector<held_step> held_;  ///< the last ones of uses_
  std::optional<pass_result> result_;
  std::int64_t now_ms_;
  std::int64_t time_reads_ = 0;  ///< since the last step or wait
  step_set escaped_;             ///< their errors have left the function
  bool is_uncertain_ = false;
  std::uint32_t last_consumed_ = 0;  ///< the highest arrival number
  std::uint64_t progress_ = 0;       ///< counts waits and reads
  std::uint64_t random_numbers_ = 0;
  bool has_thrown_cancelled_ = false;
  bool has_begun_undoing_ = false;
  bool has_undone_ = false;
  bool has_rejected_undo_ = false;
  bool has_function_ended_ = false;  ///< only undo and cleanup steps can follow
  std::string progress_value_;
  std::string error_while_undoing_;
  std::vector<undo_step> undos_;       ///< and cleanup steps
  std::size_t shields_ = 0;            ///< the scopes that the function is in
  bool has_unseen_refusal_ = false;    ///< of a step, since the last run_cancelled
  bool has_refused_send_ = false;      ///< it would have thrown, but a destructor may send
  bool is_restart_exposed_ = false;    ///< the function has restarted outside a shield
  std::vector<step_number> troubled_;  ///< with rules 8; see is_trouble()
  std::vector<step_number> stopped_children_;
  step_number failed_final_step_ = 0;  ///< the undo or cleanup step at which the run is stuck
  bool can_escape_ = false;            ///< see escape.hpp
  bool is_throwing_ = false;           ///< a wait has thrown, and no step has started since
  // These end loops that would never wait.
  std::size_t cancellation_errors_ = 0;
  std::size_t refused_steps_ = 0;
  std::size_t ignored_steps_ = 0;
  std::size_t ignored_exits_ = 0;
};

}  // namespace troupe::durable
