#include "durable/workflow/inspection.hpp"

#include <algorithm>
#include <utility>

#include "durable/api/define_actor.hpp"
#include "durable/encoding/json.hpp"
#include "durable/workflow/run_engine.hpp"
#include "durable/workflow/schema_lookup.hpp"

namespace troupe::durable {

// A field that is added to a schema forces a new version on every app with a workflow. So those
// with the prefix `troupe_` are in none, like undone_field. An actor or run stores the response
// that it gets, and its SDK may reject unknown fields, so only clients get them.
// HTTP shows them without the prefix, after the header `Prefer: explain-run`, and only where they
// apply. The steps of a run with an earlier rule have none, because its journal does not connect
// them.

struct explained_step : described_step {
  std::string work;  ///< see step_lister::work_of()
  // An undo or cleanup step has the number of the step that it reverses in one of these.
  std::uint32_t undoes = 0;
  std::uint32_t cleans_up = 0;
  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method): lists the base's fields too
  TROUPE_NAMED_FIELDS(explained_step, "troupe_explained_step", "number", number, "kind", kind,
                      "name", name, "target", target, "due_ms", due_ms, "state", state,
                      "started_ms", started_ms, "ended_ms", ended_ms, "arguments", arguments,
                      "result", result, "error", error, "truncated", truncated, "troupe_work", work,
                      "troupe_undoes", undoes, "troupe_cleans_up", cleans_up)
};

struct explained_page {
  std::optional<std::string> input;
  std::vector<explained_step> steps;
  std::optional<std::uint32_t> next;
  std::string parent;      ///< "type/key"; only for callers who may see exceptions
  std::string error_from;  ///< likewise, of the other run whose error this one has
  bool can_retry = false;
  TROUPE_NAMED_FIELDS(explained_page, "troupe_explained_page", "input", input, "steps", steps,
                      "next", next, "troupe_parent", parent, "troupe_error_from", error_from,
                      "troupe_can_retry", can_retry)
};

namespace {

/// A page must fit into a response.
constexpr std::uint32_t shown_steps_max = 100;
constexpr std::size_t examined_steps_max = 1000;  ///< for a status, or the source of an error

std::string run_address_text(std::string_view type, std::string_view key) {
  return std::string(type).append("/").append(key);
}

awaited_step identify_step(step_number number, const journal_step& recorded) {
  const auto& request = recorded.request;
  awaited_step shown;
  shown.number = number;
  shown.kind = name_of(request.kind);
  shown.name = request.name;
  if (undoes_child(request)) shown.name = "undo";
  if (detaches_child(request)) shown.name = "start";
  if (!request.type.empty()) shown.target = run_address_text(request.type, request.key);
  const bool is_pausing =
      recorded.state == step_state::pending && recorded.stage == effect_stage::pausing;
  if (request.kind == step_kind::sleep || is_pausing) shown.due_ms = recorded.due_ms;
  return shown;
}

/// For a pending signal: when the deadline ended that was started right after it, if nothing is
/// known to await it again.
arrival end_of_wait(journal& recorded, step_number number) {
  if (recorded.step(number).request.kind != step_kind::signal ||
      number == recorded.totals().steps ||
      std::ranges::count(recorded.header().awaited, number) != 0) {
    return {};
  }
  const auto& next = recorded.step(number + 1);
  const bool is_deadline =
      next.request.kind == step_kind::sleep && next.request.name == deadline_name;
  return is_deadline ? next.ended : arrival{};
}

/// A step throws the error of a child or an awaited run unchanged, so equal texts are one error.
/// Empty if the run's error is its own.
std::string source_of_run_error(const run_state& state, journal& recorded) {
  const bool is_cancelled = state.error == cancelled_error && recorded.cancellation().number != 0;
  if (state.error.empty() || is_cancelled || recorded.totals().is_terminated) return {};
  const auto last = recorded.totals().steps;
  for (auto number = last; number != 0 && last - number < examined_steps_max; --number) {
    const auto& step = recorded.step(number);
    if (step.state != step_state::failed ||
        (!awaits_other_run(step.request) && !may_have_started_child(recorded, number))) {
      continue;
    }
    const auto text = recorded.payload_of(number);
    const auto summary = text.substr(0, text.find('\n'));
    if (!summary.empty() && state.error.starts_with(summary)) {
      return run_address_text(step.request.type, step.request.key);
    }
  }
  return {};
}

class step_lister {
 public:
  step_lister(const schema& described, std::string_view type, const run_state& state,
              journal& recorded)
      : schema_(described), type_(type), state_(state), journal_(recorded) {}

  std::optional<std::string> input() {
    const auto* const start = handler_in(schema_, type_, "start");
    bool is_truncated = false;
    if (start == nullptr || state_.phase.empty()) return std::nullopt;
    return json_text_of(&start->message, journal_.input(), is_truncated);
  }

  explained_step show(step_number number) {
    const auto& recorded = journal_.step(number);
    explained_step shown;
    static_cast<awaited_step&>(shown) = identify_step(number, recorded);
    shown.started_ms = recorded.started_ms;
    auto state = recorded.has_never_run() ? step_state::abandoned : recorded.state;
    auto ended = recorded.ended;
    const auto kind = recorded.request.kind;
    if (state == step_state::pending && (kind == step_kind::sleep || kind == step_kind::signal)) {
      ended = end_of_wait(journal_, number);
      if (ended.number != 0 || run_phase::is_final(state_.phase)) state = step_state::abandoned;
    }
    shown.state = name_of(state);
    // A signal may have arrived before its step started.
    if (ended.number != 0) shown.ended_ms = std::max(ended.time_ms, recorded.started_ms);
    const auto types = types_of(recorded.request);
    shown.truncated = recorded.has(record_flag::truncated);
    if (!shown.truncated) {
      shown.arguments =
          json_text_of(types.arguments, journal_.arguments_of(number), shown.truncated);
    }
    if (state == step_state::pending) {
      shown.error = progress_of(number, recorded);
    } else if (state != step_state::completed) {
      shown.error = journal_.payload_of(number);
    } else if (recorded.spilled_bytes > shown_bytes_max) {
      shown.truncated = true;
    } else {
      shown.result = json_text_of(types.result, journal_.payload_of(number), shown.truncated);
    }
    return shown;
  }

  void explain(explained_step& shown) {
    if (!journal_.header().has(run_mark::rules_8)) return;
    const auto earlier = journal_.earlier_step_of(shown.number);
    if (earlier == 0) {
      shown.work = work_of(shown.number);
    } else if (journal_.step(shown.number).has(record_flag::cleans_up)) {
      shown.cleans_up = earlier;
    } else {
      shown.undoes = earlier;
    }
  }

 private:
  /// Null where the step has no such value.
  struct step_types {
    const schema_type* arguments = nullptr;
    const schema_type* result = nullptr;
  };

  [[nodiscard]] step_types types_of(const step_request& request) const {
    if (request.kind == step_kind::effect) {
      if (journal_.form() == journal_form::indexed) return {&json_text_, &json_text_};
      const auto effect = schema_.effects.find(request.name);
      if (effect == schema_.effects.end()) return {};
      return {&effect->second.request, &effect->second.result};
    }
    if (awaits_other_run(request)) return {nullptr, result_type_of(schema_, request.type)};
    if (undoes_child(request)) return {};
    if (detaches_child(request)) {
      const auto* const start = handler_in(schema_, request.type, "start");
      return {start == nullptr ? nullptr : &start->message, nullptr};
    }
    const bool is_signal = request.kind == step_kind::signal;
    const bool is_child = request.kind == step_kind::child;
    const auto* const handler =
        handler_in(schema_, is_signal ? type_ : request.type, is_child ? "start" : request.name);
    if (handler == nullptr) return {};
    if (is_signal) return {nullptr, &handler->message};
    return {&handler->message, is_child ? result_type_of(schema_, request.type) : &handler->result};
  }

  std::optional<std::string> json_text_of(const schema_type* type, std::string_view bytes,
                                          bool& is_truncated) const {
    if (type == nullptr || bytes.empty() || bytes == encoded_nothing) return std::nullopt;
    if (type == &json_text_ && bytes.size() <= shown_bytes_max) {
      return bytes == "null" ? std::nullopt : std::optional(std::string(bytes));
    }
    if (type != &json_text_) {
      if (auto text = value_to_json(schema_, *type, bytes, shown_bytes_max)) {
        return *text == "null" ? std::nullopt : std::optional(*std::move(text));
      }
    }
    is_truncated = true;
    return std::nullopt;
  }

  /// What has become of a step's work. Empty if it has done none, or if that may still change.
  ///   undone           its undo steps have completed
  ///   undo_unfinished  one of them has started, but has not completed
  ///   cleaned_up       a cleanup step has completed, and no undo step has started
  ///   kept             the run has failed, and nothing has reversed it
  ///   in_child         the child has failed or was asked to undo itself; see its own steps
  std::string_view work_of(step_number number) {
    const auto& step = journal_.step(number);
    // No step follows an undo or cleanup step that has not completed.
    const auto last = journal_.totals().steps;
    const bool is_unfinished = journal_.step(last).state != step_state::completed &&
                               journal_.earlier_step_of(last) == number;
    const bool is_child = step.request.kind == step_kind::child;
    if (step.has(record_flag::undo_started)) {
      if (is_unfinished && !journal_.step(last).has(record_flag::cleans_up)) {
        return "undo_unfinished";
      }
      return is_child ? "in_child" : "undone";
    }
    const bool has_failed = state_.phase == run_phase::failed;
    if (is_child && step.state != step_state::completed) {
      return has_failed && may_have_started_child(journal_, number) ? "in_child" : "";
    }
    if (step.has(record_flag::cleanup_started) && !is_unfinished) return "cleaned_up";
    return has_failed && may_have_worked(step) ? "kept" : "";
  }

  [[nodiscard]] bool may_have_worked(const journal_step& step) const {
    const auto& request = step.request;
    if (request.kind == step_kind::sleep || request.kind == step_kind::signal ||
        awaits_other_run(request)) {
      return false;
    }
    if (request.kind == step_kind::call) {
      const auto* const handler = handler_in(schema_, request.type, request.name);
      if (handler != nullptr && handler->is_query) return false;
    }
    if (step.state == step_state::failed) return step.has(record_flag::may_have_run);
    return step.state != step_state::abandoned && !step.has_never_run();
  }

  /// Why a pending effect has not ended.
  std::string progress_of(step_number number, const journal_step& recorded) {
    std::string text;
    if (recorded.failed_attempt != 0) {
      const auto attempt = "attempt " + std::to_string(recorded.failed_attempt) + ' ';
      text = journal_.payload_of(number);
      // The TypeScript SDK names the attempt itself.
      if (!text.starts_with(attempt)) text.insert(0, attempt + "failed: ");
    }
    if (recorded.stage == effect_stage::waiting) {
      text.append(text.empty() ? "" : "; ").append("it waits for the limit ");
      text += recorded.request.key;
    }
    return text;
  }

  const schema& schema_;
  const std::string_view type_;
  const run_state& state_;
  journal& journal_;
  const schema_type json_text_{};  ///< stands for a worker's own JSON
};

}  // namespace

encoded_outcome list_steps(const schema& described, std::string_view type, const run_state& state,
                           journal& recorded, std::string_view message, bool is_for_client,
                           bool can_retry) {
  const auto wanted = decode_or_fail<get_run_steps>("the message", message);
  if (wanted.from < 1 || wanted.limit < 1 || wanted.limit > shown_steps_max) {
    return raft::unexpected(error{
        error_code::invalid_argument,
        "from is " + std::to_string(wanted.from) + " and limit is " + std::to_string(wanted.limit) +
            "; from must be at least 1, and limit from 1 to " + std::to_string(shown_steps_max),
        {}});
  }
  step_lister lister(described, type, state, recorded);
  explained_page page;
  page.input = lister.input();
  for (auto number = wanted.from; number <= recorded.totals().steps; ++number) {
    if (page.steps.size() == wanted.limit) {
      page.next = number;
      break;
    }
    page.steps.push_back(lister.show(number));
    if (is_for_client) lister.explain(page.steps.back());
  }
  if (is_for_client) {
    const auto& parent = recorded.header().parent;
    if (!parent.type.empty()) page.parent = run_address_text(parent.type, parent.key);
    page.error_from = source_of_run_error(state, recorded);
    page.can_retry = can_retry;
  }
  return encode_or_fail("the response", type_of<explained_page>(), &page);
}

run_summary summary_of(const run_state& state, journal& recorded,
                       std::vector<step_number> repeated) {
  run_summary summary;
  if (state.phase.empty()) return summary;
  const auto& header = recorded.header();
  summary.phase = state.phase;
  summary.version = state.version;
  summary.error = state.error;
  summary.cancel_requested = recorded.cancellation().number != 0;
  summary.started_ms = header.started_ms;
  if (run_phase::is_final(state.phase)) summary.ended_ms = header.ended_ms;
  summary.undone = summary.ended_ms && header.has(run_mark::undone);
  summary.steps = recorded.totals().steps;
  summary.queued_signals = static_cast<std::uint32_t>(
      std::ranges::count(recorded.signals(), false, &journal_signal::is_taken));
  for (const auto& queue : header.waiting) {
    summary.queued_signals += static_cast<std::uint32_t>(queue.next - queue.first);
  }
  auto awaited = std::move(repeated);
  if (state.phase == run_phase::running) {
    // The engine does not know which of them a worker's function awaits.
    const bool awaits_all = recorded.form() == journal_form::indexed;
    awaited = awaits_all ? recorded.totals().pending.first(examined_steps_max) : header.awaited;
  }
  for (const auto number : awaited) {
    if (summary.waiting_for.size() == shown_steps_max) break;
    if (end_of_wait(recorded, number).number != 0) continue;
    summary.waiting_for.push_back(identify_step(number, recorded.step(number)));
  }
  return summary;
}

}  // namespace troupe::durable
