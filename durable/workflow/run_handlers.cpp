#include "durable/workflow/run_handlers.hpp"

#include <utility>

#include "durable/api/define_actor.hpp"
#include "durable/workflow/cpp_run.hpp"
#include "durable/workflow/inspection.hpp"

namespace troupe::durable {

namespace {

child_message child_message_in(const run_call& call) {
  return decode_or_fail<child_message>("the message", call.input.message);
}

}  // namespace

encoded_outcome handle_start(const run_call& call) {
  run_store store(call);
  const auto& given = call.input;
  return cpp_run(store).start_with(given.message, {}, given.signal, given.reuses_key);
}

encoded_outcome handle_signal(const run_call& call, std::string_view name) {
  run_store store(call);
  return cpp_run(store).signal(name, call.input.message);
}

encoded_outcome handle_cancel(const run_call& call) {
  run_store store(call);
  return cpp_run(store).cancel();
}

encoded_outcome handle_resume(const run_call& call) {
  run_store store(call);
  return cpp_run(store).resume();
}

encoded_outcome handle_result(const run_call& call) {
  run_store store(call);
  return cpp_run(store).respond(call.input);
}

encoded_outcome handle_wake(const run_call& call) {
  run_store store(call);
  if (call.input.message == run_result_name) {
    return cpp_run(store).await_result(call.input.request_id, {}, any_response_name);
  }
  return cpp_run(store).wake(call.input.message);
}

encoded_outcome handle_start_child(const run_call& call) {
  auto parent = child_message_in(call);
  const auto given_type = parent.parent_type;
  const marked_name type(given_type);
  parent.parent_type = type.name;
  run_store store(call);
  cpp_run run(store);
  if (type.has(start_mark::undoes)) return run.undo_for_parent(parent, call.input.request_id);
  if (parent.id != 0 && !parent.is_failed) return run.answer_parent(parent);
  const bool reuses_key = parent.id == 0 && parent.is_failed;
  if (parent.id != 0 && run.has_parent(parent)) return run.retry_for(call.input.request_id);
  return run.start_with(parent.payload.view(),
                        {call.input.request_id, parent.parent_type, parent.parent_key}, {},
                        reuses_key, type.bond());
}

encoded_outcome handle_cancel_child(const run_call& call) {
  const auto parent = child_message_in(call);
  run_store store(call);
  cpp_run run(store);
  if (!run.is_child_of(parent.id)) return std::string(encoded_nothing);
  return run.obey(order_in(parent.parent_key,
                           parent.is_failed ? parent_order::terminate : parent_order::cancel));
}

encoded_outcome handle_child_ended(const run_call& call) {
  run_store store(call);
  return cpp_run(store).end_child(child_message_in(call));
}

encoded_outcome handle_steps(const run_call& call) {
  run_store store(call);
  return list_steps(store.app.schema, call.definition.name, call.state, store.journal,
                    call.input.message, store.backend.sender() == nullptr,
                    cpp_run(store).can_retry());
}

std::string summarize_run(const run_call& call, run_summary& summary) {
  run_store store(call);
  summary = summary_of(call.state, store.journal, cpp_run(store).steps_to_repeat());
  return std::string(store.journal.result());
}

actor_definition define_run(std::string_view name) {
  actor_definition actor;
  actor.name = name;
  actor.state = &type_of<run_state>;
  actor.event = &type_of<run_event>;
  actor.create = &create_actor<run_state>;
  actor.warnings = [] { return std::vector<std::string>(); };
  actor.indexes = {"phase"};
  actor.is_workflow = true;
  return actor;
}

void add_run_handler(actor_definition& actor, std::string_view name, handler_definition handler) {
  handler.name = name;
  if (handler.result == nullptr) handler.result = &type_of<void>;
  handler.response_name = response_name_of(handler.result());
  actor.handlers.emplace(name, std::move(handler));
}

}  // namespace troupe::durable
