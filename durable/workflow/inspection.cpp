// The queries `status` and `steps` of a run. They read the journal, and never run its code.
#include <algorithm>

#include "durable/api/define_actor.hpp"
#include "durable/encoding/json.hpp"
#include "durable/encoding/schema_builder.hpp"
#include "durable/workflow/replay.hpp"

namespace troupe::durable {

namespace {

// A page must fit into a response.
constexpr std::uint32_t shown_steps_max = 100;
constexpr std::size_t shown_json_bytes_max = 4096;

awaited_step identify_step(step_number number, const journal_step& recorded) {
  const auto& request = recorded.request;
  awaited_step shown;
  shown.number = number;
  shown.kind = name_of(request.kind);
  shown.name = request.name;
  if (!request.type.empty()) shown.target.append(request.type).append("/").append(request.key);
  if (request.kind == step_kind::sleep) shown.due_ms = recorded.due_ms;
  return shown;
}

/// Null where the step has no such value.
struct step_types {
  type_getter arguments = nullptr;
  type_getter result = nullptr;
};

step_types types_of_step(const run_store& store, const step_request& request) {
  if (request.kind == step_kind::effect) {
    const auto* effect = store.app.find_effect(request.name);
    return effect == nullptr ? step_types{} : step_types{effect->request, effect->result};
  }
  const bool is_signal = request.kind == step_kind::signal;
  const auto* actor = store.app.find_actor(is_signal ? store.definition.name : request.type);
  if (actor == nullptr) return {};
  if (request.kind == step_kind::child && actor->is_workflow) {
    const auto& status = actor->find_handler("status")->result().fields;
    const auto result = std::ranges::find(status, "result", &field_info::name);
    return {actor->find_handler("start")->message, result->type};
  }
  const auto* handler = actor->find_handler(request.name);
  if (handler == nullptr) return {};
  return is_signal ? step_types{nullptr, handler->message}
                   : step_types{handler->message, handler->result};
}

std::optional<std::string> json_text_of(const run_store& store, type_getter type,
                                        std::string_view bytes, bool& is_truncated) {
  if (type == nullptr || bytes.empty() || bytes == encoded_nothing) return std::nullopt;
  auto text = value_to_json(store.app.schema, schema_type_of(type()), bytes, shown_json_bytes_max);
  if (text) return *std::move(text);
  is_truncated = true;
  return std::nullopt;
}

/// The end of the deadline that get_for() has started right after this step, if there is one.
arrival end_of_deadline(const journal& recorded, step_number number) {
  if (number == recorded.steps().size()) return {};
  const auto& next = recorded.step(number + 1);
  const bool is_deadline =
      next.request.kind == step_kind::sleep && next.request.name == deadline_name;
  return is_deadline ? next.ended : arrival{};
}

described_step show_step(run_store& store, step_number number) {
  const auto& recorded = store.journal.step(number);
  described_step shown;
  static_cast<awaited_step&>(shown) = identify_step(number, recorded);
  shown.started_ms = recorded.started_ms;
  auto state = recorded.state;
  auto ended = recorded.ended;
  const auto kind = recorded.request.kind;
  const auto& awaited = store.journal.header().awaited;
  if (state == step_state::pending && (kind == step_kind::sleep || kind == step_kind::signal)) {
    if (kind == step_kind::signal && std::ranges::count(awaited, number) == 0) {
      ended = end_of_deadline(store.journal, number);
    }
    if (ended.number != 0 || run_phase::is_final(store.state.phase)) state = step_state::abandoned;
  }
  shown.state = name_of(state);
  // A signal may have arrived before its step started.
  if (ended.number != 0) shown.ended_ms = std::max(ended.time_ms, recorded.started_ms);
  const auto types = types_of_step(store, recorded.request);
  shown.arguments =
      json_text_of(store, types.arguments, recorded.request.arguments, shown.truncated);
  if (state != step_state::completed) {
    shown.error = store.payload_of(number);
  } else if (recorded.spilled_bytes > shown_json_bytes_max) {
    shown.truncated = true;
  } else {
    shown.result = json_text_of(store, types.result, store.payload_of(number), shown.truncated);
  }
  return shown;
}

}  // namespace

encoded_outcome handle_steps(const run_call& call) {
  const auto wanted = decode_or_fail<get_run_steps>("the message", call.input.message);
  if (wanted.from < 1 || wanted.limit < 1 || wanted.limit > shown_steps_max) {
    return raft::unexpected(
        error{error_code::invalid_argument,
              "from is " + std::to_string(wanted.from) + " and limit is " +
                  std::to_string(wanted.limit) + "; from must be at least 1, and limit from 1 to " +
                  std::to_string(shown_steps_max),
              {}});
  }
  run_store store(call);
  step_page page;
  bool is_truncated = false;
  page.input =
      json_text_of(store, call.definition.input, store.journal.header().input, is_truncated);
  for (auto number = wanted.from; number <= store.journal.steps().size(); ++number) {
    if (page.steps.size() == wanted.limit) {
      page.next = number;
      break;
    }
    page.steps.push_back(show_step(store, number));
  }
  return encode_or_fail("the response", type_of<step_page>(), &page);
}

std::string_view summarize_run(const run_state& state, run_summary& summary) {
  if (state.phase.empty()) return {};
  const journal stored(state.journal.view());
  const auto& header = stored.header();
  summary.phase = state.phase;
  summary.version = state.version;
  summary.error = state.error;
  summary.cancel_requested = stored.cancellation().number != 0;
  summary.started_ms = header.started_ms;
  if (run_phase::is_final(state.phase)) summary.ended_ms = header.ended_ms;
  summary.steps = static_cast<std::uint32_t>(stored.steps().size());
  summary.queued_signals = static_cast<std::uint32_t>(
      std::ranges::count(stored.signals(), false, &journal_signal::is_taken));
  for (const auto number : header.awaited) {
    if (summary.waiting_for.size() == shown_steps_max) break;
    summary.waiting_for.push_back(identify_step(number, stored.step(number)));
  }
  return header.result;
}

}  // namespace troupe::durable
