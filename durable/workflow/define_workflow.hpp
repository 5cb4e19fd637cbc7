// define_workflow: turns a workflow type into an actor_definition, and reports mistakes in it at
// compile time. Keep these templates small: the logic is behind run_handlers.hpp.
#pragma once

#include <string_view>
#include <type_traits>

#include "durable/workflow/run_progress.hpp"
#include "durable/workflow/workflow_traits.hpp"

namespace troupe::durable {

template <class W>
encoded_outcome invoke_workflow(workflow& w, std::string_view bytes) {
  auto input = decode_or_fail<run_input_t<W>>("the input", bytes);
  return encode_result_of([&] {
    if constexpr (std::is_invocable_v<decltype(&W::run), workflow&, run_input_t<W>>) {
      return W::run(w, std::move(input));
    } else {
      return W::run(w, input);
    }
  });
}

template <class W, encoded_outcome (*Handle)(const run_call&)>
encoded_outcome invoke_run_handler(void* state, context& c, const handler_input& input) {
  constexpr workflow_definition definition{W::troupe_name(), &type_of<run_input_t<W>>,
                                           &invoke_workflow<W>, &type_of<run_progress_t<W>>};
  return Handle({definition, *static_cast<run_state*>(state), c, input});
}

template <class Signal>
encoded_outcome handle_signal_of(const run_call& call) {
  return handle_signal(call, Signal::troupe_name());
}

template <class W>
encoded_outcome handle_status_of(const run_call& call) {
  run_status<W> status;
  const auto result = summarize_run(call, status);
  if (!result.empty()) {
    decode_or_fail("the result", type_of<decltype(status.result)>(), result, &status.result);
  }
  if constexpr (declares_progress<W>) {
    if (const auto stored = load_progress(call.c.backend()); !stored.empty()) {
      decode_or_fail("the progress", type_of<decltype(status.progress)>(), stored,
                     &status.progress);
    }
  }
  return encode_or_fail("the response", type_of<run_status<W>>(), &status);
}

template <class W, class Message, encoded_outcome (*Handle)(const run_call&)>
void define_public_handler(actor_definition& actor) {
  add_run_handler(actor, handler_name<W, Message>,
                  {.message = &type_of<Message>,
                   .result = &type_of<result_t<W, Message>>,
                   .is_public = true,
                   .is_query = is_run_query<Message>,
                   .invoke = &invoke_run_handler<W, Handle>});
}

template <class W, class Message, encoded_outcome (*Handle)(const run_call&)>
void define_internal_handler(actor_definition& actor, std::string_view name) {
  add_run_handler(actor, name,
                  {.message = &type_of<Message>, .invoke = &invoke_run_handler<W, Handle>});
}

constexpr bool is_reserved_by_runs(std::string_view name) {
  return name == "start" || name == "cancel" || name == "resume" || name == "status" ||
         name == "steps" || name.starts_with("troupe_");
}

template <class W, class Signal>
void define_signal([[maybe_unused]] actor_definition& actor) {
  if constexpr (!has_fields<Signal>) {
    static_assert(never<Signal>, "troupe: add TROUPE_FIELDS(type, fields...) to this signal");
  } else {
    static_assert(!std::is_same_v<Signal, run_input_t<W>>,
                  "troupe: give this signal a struct of its own; the input starts the run");
    static_assert(!is_reserved_by_runs(Signal::troupe_name()),
                  "troupe: rename this signal; start, cancel, resume, status, steps and troupe_* "
                  "are a run's own handlers");
    define_public_handler<W, Signal, &handle_signal_of<Signal>>(actor);
  }
}

template <class W, class... Signals>
void define_signals([[maybe_unused]] actor_definition& actor, list<Signals...> /*listed*/) {
  (define_signal<W, Signals>(actor), ...);
}

template <class W>
actor_definition define_workflow() {
  actor_definition actor;
  if constexpr (!has_fields<W>) {
    static_assert(never<W>, "troupe: add TROUPE_FIELDS(type) to this workflow");
  } else if constexpr (!workflow_type<W>) {
    static_assert(never<W>,
                  "troupe: give the workflow one public function static Result "
                  "run(troupe::workflow&, const Input&), without noexcept");
  } else if constexpr (!std::is_empty_v<W>) {
    static_assert(never<W>, "troupe: move the workflow's members into its input or into run()");
  } else if constexpr (!has_fields<run_input_t<W>>) {
    static_assert(never<W>,
                  "troupe: make the workflow's input a struct with TROUPE_FIELDS(type, fields...)");
  } else if constexpr (!is_instance<typename signals_of<W>::type, list>) {
    static_assert(never<W>, "troupe: declare the signals as `using signals = troupe::list<...>;`");
  } else {
    actor = define_run(W::troupe_name());
    actor.event = &type_of<run_event_t<W>>;
    actor.shard_separator = declared_separator::of<W>();
    define_public_handler<W, run_input_t<W>, &handle_start>(actor);
    define_public_handler<W, cancel_run, &handle_cancel>(actor);
    define_public_handler<W, resume_run, &handle_resume>(actor);
    define_public_handler<W, get_run_status, &handle_status_of<W>>(actor);
    define_public_handler<W, get_run_steps, &handle_steps>(actor);
    define_signals<W>(actor, typename signals_of<W>::type{});
    define_internal_handler<W, void, &handle_result>(actor, any_response_name);
    define_internal_handler<W, void, &handle_wake>(actor, wake_name);
    define_internal_handler<W, child_message, &handle_start_child>(actor, start_child_name);
    define_internal_handler<W, child_message, &handle_cancel_child>(actor, cancel_child_name);
    define_internal_handler<W, child_message, &handle_child_ended>(actor, child_ended_name);
    define_internal_handler<W, void, &handle_wake>(actor, stop_rule_name);
    define_internal_handler<W, void, &handle_wake>(actor, strict_rule_name);
  }
  return actor;
}

}  // namespace troupe::durable
