// run_store: a run's journal during one handler, with the means to start its steps and to record
// their results. Independent of the workflow's code.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "durable/workflow/journal.hpp"
#include "durable/workflow/run_handlers.hpp"

namespace troupe::durable {

/// Such as "effect charge" or "call reserve to stock/nut".
std::string describe_request(const step_request& request);
/// Such as "step 3 (effect charge)".
std::string describe_step(step_number number, const step_request& request);
/// The error for `what`, which does not fit into the run.
std::string run_is_full(const std::string& what);

class run_store {
 public:
  explicit run_store(const run_call& call);

  /// Starts a new step, and appends it. Throws handler_failure beyond a limit.
  void start_step(const step_request& request, std::int64_t due_ms);
  /// Starts an uncertain effect again, with the same key.
  void retry_effect(step_number number, bool keeps_place);
  void cancel_child(const journal_step& child);
  void send_to_run(std::string_view type, std::string_view key, std::string_view handler,
                   const child_message& message);

  /// Never fails: a payload that does not fit goes to a table. Returns whether it did fit.
  bool record_result(step_number number, step_state how, std::string_view payload);
  /// The step's result or error, wherever it is stored.
  [[nodiscard]] std::string_view payload_of(step_number number);
  void erase_spilled_results();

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
  std::uint64_t dispatch(step_number number, const step_request& request);
};

}  // namespace troupe::durable
