// run_store: a C++ run's journal during one handler, with the means to start its steps. Independent
// of the workflow's code.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "durable/workflow/run_engine.hpp"
#include "durable/workflow/run_handlers.hpp"

namespace troupe::durable {

/// The error of a cancelled effect that has had no attempt.
inline constexpr std::string_view cancelled_before_start = "the step was cancelled before it began";

class run_store {
 public:
  explicit run_store(const run_call& call);

  /// Starts a new step, and appends it. At the journal's limit the step may fail instead. Throws
  /// handler_failure if it does not fit at all.
  void start_step(const step_request& request, std::int64_t due_ms, bool is_shielded,
                  bool is_undo_step);
  /// Starts a step again that has not completed. An uncertain effect keeps its key.
  void repeat_step(step_number number, bool keeps_place);
  /// Starts the effect of a step that has got its permit.
  void start_permitted_step(step_number number);
  /// Withdraws a request for a permit, or returns a permit that no step uses.
  void release_permit(std::string_view limit, std::uint64_t request_id);
  /// Whether this handler has started so much that the rest must wait for the next.
  [[nodiscard]] bool has_started_enough() const;
  /// Whether the step's result fits into the journal, with its reserve.
  [[nodiscard]] bool has_room_for_result(std::size_t bytes) const;
  [[nodiscard]] bool is_strict() const { return journal.header().has(run_mark::strict); }
  [[nodiscard]] bool has_rules_8() const { return journal.header().has(run_mark::rules_8); }
  /// Whether the run was cancelled under the rule `stop` or `strict`.
  [[nodiscard]] bool is_stopping() const {
    return journal.cancellation().number != 0 && journal.totals().options == stop_options;
  }
  /// Of a pending step, if it is an effect. An attempt that is running still reports its outcome.
  void stop_retries(step_number number);
  /// Records that a step is cancelled, unless an earlier pass has, and stops it. With rules 8, the
  /// engine stops a child instead.
  void cancel_step(step_number number);
  void cancel_child(const journal_step& child);
  void send_to_run(std::string_view type, std::string_view key, std::string_view handler,
                   const child_message& message);

  /// A number that only this journal has for these arguments.
  [[nodiscard]] std::uint64_t derive(char purpose, std::uint64_t number,
                                     std::string_view text = {}) const;

  const workflow_definition& definition;
  run_state& state;
  context& c;
  context_backend& backend;
  const app_definition& app;
  durable::journal journal;

 private:
  [[nodiscard]] bool fails_at_limit(step_number number, const step_request& request,
                                    bool is_shielded) const;
  // `earlier` is the step, if it is repeated.
  std::uint64_t start_effect(step_number number, const step_request& request,
                             const journal_step& earlier, const effect_permit& permit);
  [[nodiscard]] child_message message_to_child(step_number number, const step_request& request,
                                               const journal_step& earlier);
  std::uint64_t dispatch(step_number number, const step_request& request,
                         const journal_step& earlier = {});

  std::size_t started_bytes_ = 0;
};

}  // namespace troupe::durable
