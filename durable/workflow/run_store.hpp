// run_store: a C++ run's journal during one handler, with the means to start its steps. Independent
// of the workflow's code.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "durable/workflow/run_engine.hpp"
#include "durable/workflow/run_handlers.hpp"

namespace troupe::durable {

class run_store {
 public:
  explicit run_store(const run_call& call);

  /// Starts a new step, and appends it. Throws handler_failure beyond a limit.
  void start_step(const step_request& request, std::int64_t due_ms);
  /// Starts a step again that has not completed. An uncertain effect keeps its key.
  void repeat_step(step_number number, bool keeps_place);
  /// Whether this handler has started so much that the rest must wait for the next.
  [[nodiscard]] bool has_started_enough() const;
  void stop_child(const journal_step& child, bool terminates = false);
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
  std::uint64_t dispatch(step_number number, const step_request& request,
                         std::uint32_t rejections = 0);

  std::size_t started_bytes_ = 0;
};

}  // namespace troupe::durable
