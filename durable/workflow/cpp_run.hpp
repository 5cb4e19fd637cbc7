// cpp_run: the engine for a workflow in C++, whose function is replayed inside the command.
// Independent of the workflow's types.
//
// A run that has started on 0.2.0 keeps journal_form::single_field and its limits until it
// restarts. A step's result that does not fit is kept, and after `resume` the code can read it and
// then return or restart. A call whose handler threw fails such a run, and a shielded child makes
// it stuck. Its rejected steps are never undone, and a repair ignores `at_most_once`.
//
// A handler that receives a result must not fail, or the result would become a dead letter. So it
// catches every exception of the workflow, and a result that does not fit goes to the actor's table
// `troupe_results`. A pass that has started 256 KiB of steps ends, and the run's timer continues
// it. In C++ an effect's row holds its permit, because an effect may outlive its journal.
//
// `resume` sends `troupe_start_child` with its request's ID to each pending child. That starts
// nothing: a finished child sends its outcome again, and any other run than the child, or none,
// sends an error.
#pragma once

#include "durable/workflow/replay.hpp"
#include "durable/workflow/run_engine.hpp"

namespace troupe::durable {

class cpp_run final : public run_engine {
 public:
  explicit cpp_run(run_store& store);

  [[nodiscard]] bool is_child_of(std::uint64_t id) const {
    return !state_.phase.empty() && journal_.header().parent.id == id;
  }
  [[nodiscard]] bool has_parent(const child_message& parent) const;
  encoded_outcome start_with(std::string_view input, const run_parent& parent,
                             const first_signal& first, bool reuses_key,
                             child_bond bond = child_bond::ordinary);
  /// For the request of undo_child_name.
  encoded_outcome undo_for_parent(const child_message& parent, std::uint64_t request_id);
  /// The parent has repeated its step with this request, so it has not acted on the failure.
  encoded_outcome retry_for(std::uint64_t request_id);
  /// The response to a call, an effect or the start of a child.
  encoded_outcome respond(const handler_input& response);
  /// For a parent that was resumed. An unfinished child will report its end anyway.
  encoded_outcome answer_parent(const child_message& parent);
  /// A limit also grants a permit in this way.
  encoded_outcome end_child(const child_message& ended);

 private:
  [[nodiscard]] journal_form new_form() const override;
  void proceed(record_kind arrived, std::string_view signal_name) override;
  void continue_run(bool undoes) override;
  [[nodiscard]] bool can_undo() const override;
  [[nodiscard]] std::vector<step_number> steps_to_repair() override;
  void set_paused(bool is_paused) override;
  bool repeat_failed_steps(const std::vector<step_number>& dropped) override;
  [[nodiscard]] std::vector<step_number> dropped_steps(std::size_t count_max) override;
  void replay_to_undo() override;
  [[nodiscard]] std::optional<std::int64_t> next_work_ms() override;
  void do_timed_work() override;
  void set_timer(std::optional<std::int64_t> due_ms) override;
  [[nodiscard]] std::string id_of_child(step_number number) override;
  void send_order(const child_link& child, parent_order order) override;
  [[nodiscard]] bool follows_stop_rule() override;
  [[nodiscard]] bool has_begun(step_number number) override;
  void end_retries(step_number number) override;
  void stop_step(step_number number) override;
  void end_retry_delay(step_number number) override;
  void review_step(step_number number) override;
  bool review_earlier_effects() override;
  [[nodiscard]] bool has_earlier_effects() const override;
  void report_to_parent() override;
  void report_settled() override;

  /// The pending step with this ID, or 0.
  [[nodiscard]] step_number find_pending(std::uint64_t id);
  encoded_outcome end_step(step_number number, step_state how, std::string_view payload,
                           std::uint32_t flags = 0, std::size_t cause_bytes = 0);
  encoded_outcome take_permit(const child_message& grant);
  /// Whether a cancellation allows the step no further attempt.
  [[nodiscard]] bool is_stopped(step_number number);
  /// Whether the active version has stop_rule_name or strict_rule_name.
  [[nodiscard]] bool declares(std::string_view rule_name) const;
  /// Why the cluster's level does not allow the declared rule; empty if it does.
  [[nodiscard]] std::string problem_of_rule() const;
  void record_options();
  void begin_again(std::string_view input, bool keeps_cancellation);
  /// For steps that the function has not waited for.
  void report_failures(const std::vector<step_number>& unread);
  void report_cancelled(step_number unread);
  void conclude(const replay& pass, pass_result result);
  void ask_pending_children();
  [[nodiscard]] bool has_step(std::uint64_t id);
  /// After a pass that has ended stuck or failed.
  void prepare_repair(const replay& pass, bool has_diverged);
  /// Appends a record without text from level 5, unless the journal is full.
  void note(const run_record& record);
  [[nodiscard]] std::uint32_t flags_of_failure(step_number number, const handler_input& response);

  run_store& store_;
  std::uint64_t next_parent_id_ = 0;  ///< during retry_for()
};

}  // namespace troupe::durable
