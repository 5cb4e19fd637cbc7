#include "durable/workflow/run_store.hpp"

#include "codec/checksum.hpp"
#include "durable/encoding/value_reader.hpp"
#include "durable/shard/storage/rows.hpp"
#include "durable/trace_link.hpp"
#include "troupe/context.hpp"

namespace troupe::durable {

namespace {

/// Has the results that do not fit into the journal, by step number.
constexpr std::string_view spilled_table = "troupe_results";

template <class Definition>
const Definition& require_in_program(const Definition* found, std::string_view name) {
  if (found != nullptr) return *found;
  throw handler_failure(error_code::refused,
                        std::string(name) + " is missing from this node's program");
}

}  // namespace

std::string describe_request(const step_request& request) {
  std::string text(name_of(request.kind));
  if (request.kind == step_kind::child) {
    return text.append(" ").append(request.type).append("/") + printable(request.key);
  }
  if (!request.name.empty()) text.append(" ").append(request.name);
  if (request.type.empty()) return text;
  return text.append(" to ").append(request.type).append("/") + printable(request.key);
}

std::string describe_step(step_number number, const step_request& request) {
  return "step " + std::to_string(number) + " (" + describe_request(request) + ")";
}

std::string run_is_full(const std::string& what) {
  return what + " does not fit into the run's " + std::to_string(run_bytes_max) +
         " bytes; use smaller values, or continue with restart()";
}

run_store::run_store(const run_call& call)
    : definition(call.definition),
      state(call.state),
      c(call.c),
      backend(call.c.backend()),
      app(call.c.app_definition()),
      journal(call.state.journal.view()) {}

std::uint64_t run_store::derive(char purpose, std::uint64_t number, std::string_view text) const {
  std::string input(1, purpose);
  for (const auto part : {journal.header().seed_high, journal.header().seed_low, number}) {
    append_number(input, part);
  }
  return codec::checksum64(input, text);
}

// ---- steps -------------------------------------------------------------------------------------

void run_store::start_step(const step_request& request, std::int64_t due_ms) {
  const auto number = static_cast<step_number>(journal.steps().size() + 1);
  if (number > run_steps_max) {
    throw handler_failure(error_code::too_large,
                          describe_step(number, request) + " exceeds the limit of " +
                              std::to_string(run_steps_max) + " steps; continue with restart()");
  }
  if (!journal.has_room(journal.spilled_bytes() + request.name.size() + request.type.size() +
                        request.key.size() + request.arguments.size())) {
    throw handler_failure(error_code::too_large, run_is_full(describe_step(number, request)));
  }
  journal.add_step(request, dispatch(number, request), backend.now_ms(), due_ms);
}

std::uint64_t run_store::dispatch(step_number number, const step_request& request) {
  if (request.kind == step_kind::sleep || request.kind == step_kind::signal) return 0;
  std::string payload(request.arguments);
  if (request.kind == step_kind::effect) {
    // With the request, because a run that is restored from a backup may take another path.
    const auto what = std::string(request.name) + '\0' + payload;
    auto key = hex_of_number(derive('k', number, what)) + hex_of_number(derive('l', number, what));
    return backend.keyed_effect(require_in_program(app.find_effect(request.name), request.name),
                                std::move(payload), std::move(key));
  }
  auto name = request.name;
  if (request.kind == step_kind::child) {
    name = start_child_name;
    payload = encode_value(child_message{.parent_type = std::string(definition.name),
                                         .parent_key = backend.key(),
                                         .payload = raft::bytes(std::move(payload))});
  }
  const auto& to = require_in_program(app.find_actor(request.type), request.type);
  const auto& handler = require_in_program(to.find_handler(name), name);
  if (request.kind != step_kind::send) {
    return backend.request(to, request.key, handler, std::move(payload));
  }
  backend.send(to, request.key, handler, std::move(payload));
  return 0;
}

void run_store::retry_effect(step_number number, bool keeps_place) {
  journal.add_retry(number, dispatch(number, journal.step(number).request), keeps_place);
}

void run_store::cancel_child(const journal_step& child) {
  send_to_run(child.request.type, child.request.key, cancel_child_name, {.id = child.id});
}

void run_store::send_to_run(std::string_view type, std::string_view key, std::string_view handler,
                            const child_message& message) {
  const auto& to = require_in_program(app.find_actor(type), type);
  backend.send(to, key, require_in_program(to.find_handler(handler), handler),
               encode_value(message));
}

// ---- results -----------------------------------------------------------------------------------

bool run_store::record_result(step_number number, step_state how, std::string_view payload) {
  if (payload.size() <= short_value_bytes_max || journal.has_room(payload.size())) {
    journal.add_result(number, how, backend.now_ms(), payload);
    return true;
  }
  backend.put_row(spilled_table, std::to_string(number), std::string(payload));
  journal.add_result(number, how, backend.now_ms(), {}, payload.size());
  return false;
}

std::string_view run_store::payload_of(step_number number) {
  const auto& ended = journal.step(number);
  if (ended.spilled_bytes == 0) return ended.payload;
  return journal.keep(backend.get_row(spilled_table, std::to_string(number)).value_or(""));
}

void run_store::erase_spilled_results() {
  for (step_number number = 1; number <= journal.steps().size(); ++number) {
    if (journal.step(number).spilled_bytes == 0) continue;
    backend.erase_row(spilled_table, std::to_string(number));
  }
}

}  // namespace troupe::durable
