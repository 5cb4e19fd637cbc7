// run_handlers: the handlers that all workflows share, from bytes to bytes. Independent of the
// workflows' C++ types.
#pragma once

#include <string>
#include <string_view>

#include "durable/app_definition.hpp"
#include "durable/workflow/messages.hpp"

namespace troupe {
class workflow;
}

namespace troupe::durable {

struct workflow_definition {
  std::string_view name;
  type_getter input = nullptr;
  /// Calls the workflow's function. Exceptions pass through.
  encoded_outcome (*run)(workflow& w, std::string_view input) = nullptr;
  type_getter progress = nullptr;  ///< of void if the workflow declares none
};

/// One call of a handler of a run.
struct run_call {
  const workflow_definition& definition;
  run_state& state;
  context& c;
  const handler_input& input;
};

/// A run's only timer: for its next sleep, work that it has left, or its deletion.
inline constexpr std::string_view wake_timer = "wake";

// The internal handlers. The one for results is any_response_name.
inline constexpr std::string_view wake_name = "troupe_wake";
inline constexpr std::string_view start_child_name = "troupe_start_child";
inline constexpr std::string_view cancel_child_name = "troupe_cancel_child";
inline constexpr std::string_view child_ended_name = "troupe_child_ended";
/// These two are never called. Every workflow has both, but a stored schema of 0.6.0 has only the
/// first for the rule `stop`, and neither for `interrupt`. Such a version keeps its rule for as
/// long as it is active, so that all replicas agree, whichever program they run.
inline constexpr std::string_view stop_rule_name = "troupe_cancellation_stop";
inline constexpr std::string_view strict_rule_name = "troupe_cancellation_strict";

encoded_outcome handle_start(const run_call& call);
encoded_outcome handle_signal(const run_call& call, std::string_view name);
encoded_outcome handle_cancel(const run_call& call);
encoded_outcome handle_resume(const run_call& call);
encoded_outcome handle_result(const run_call& call);
encoded_outcome handle_wake(const run_call& call);
encoded_outcome handle_start_child(const run_call& call);
encoded_outcome handle_cancel_child(const run_call& call);
encoded_outcome handle_child_ended(const run_call& call);
encoded_outcome handle_steps(const run_call& call);
/// Returns the encoded result; empty unless the run has completed.
std::string summarize_run(const run_call& call, run_summary& summary);

/// An actor type with a run's state, and no handlers yet.
actor_definition define_run(std::string_view name);
void add_run_handler(actor_definition& actor, std::string_view name, handler_definition handler);

}  // namespace troupe::durable
