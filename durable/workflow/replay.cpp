#include "durable/workflow/replay.hpp"

#include <algorithm>
#include <array>
#include <exception>
#include <utility>

#include "durable/encoding/schema_builder.hpp"
#include "persistence/shortage.hpp"
#include "troupe/workflow.hpp"

namespace troupe::durable {

namespace {

/// Unwinds the workflow's function. No std::exception, so that only `catch (...)` sees it.
struct end_of_pass {};

/// The end of the year 9999, as for any timer.
constexpr std::int64_t sleep_due_max_ms = 253'402'300'799'999;

/// After the end of a pass. More than destructors can start, so only a loop gets this far.
constexpr std::size_t ignored_steps_max = 10 * limits_of(journal_form::segmented).steps_max;

pass_result stuck_pass(std::string why) {
  return {.how = pass_result::end::stuck, .text = std::move(why)};
}

[[noreturn]] void misuse(const std::string& why) {
  throw handler_failure(error_code::refused, why);
}

std::string type_text(const type_info& type) {
  return name_of(schema_type_of(type));
}

std::string divergence(const std::string& difference) {
  return "the code differs from the journal: " + difference +
         "; it must be deterministic, and test version() before it changes a step";
}

}  // namespace

replay::replay(run_store& store)
    : store_(store),
      journal_(store.journal),
      recorded_steps_(journal_.totals().steps),
      uncaught_exceptions_(std::uncaught_exceptions()),
      now_ms_(journal_.header().restarted_ms) {
  uses_.reserve(recorded_steps_ + 2);
}

// ---- the pass ----------------------------------------------------------------------------------

pass_result replay::run() {
  const auto marked = journal_.mark();
  auto returned = call_workflow();
  if (returned.how != pass_result::end::stuck) start_held_steps();
  uses_.resize(std::min(uses_.size(), std::size_t{journal_.totals().steps}));  // without the held steps
  // Whatever the code does after the end of the pass is ignored.
  auto result = result_ ? *std::move(result_) : std::move(returned);
  result.has_diverged = uses_.size() < recorded_steps_;
  if (!result.has_diverged) return result;
  journal_.roll_back(marked);
  if (result.how == pass_result::end::stuck) return result;
  const auto next = static_cast<step_number>(uses_.size() + 1);
  result = stuck_pass(
      divergence("it did not reach " + describe_step(next, journal_.step(next).request)));
  result.has_diverged = true;
  return result;
}

pass_result replay::call_workflow() {
  using end = pass_result::end;
  try {
    workflow w(*this);
    auto returned = store_.definition.run(w, journal_.input());
    if (!returned) return {.how = end::failed, .text = std::move(returned).error().message};
    return {.how = end::completed, .text = *std::move(returned)};
  } catch (const end_of_pass&) {
    return {};
  } catch (const step_failed& e) {
    return {.how = end::failed, .text = e.what()};
  } catch (const step_uncertain& e) {
    return stuck_pass(e.what());
  } catch (const handler_failure& e) {
    return stuck_pass(e.what());
  } catch (const std::exception& e) {
    if (persistence::is_shortage(e)) throw;
    return stuck_pass(std::string("the workflow threw: ") + e.what());
  } catch (...) {
    return stuck_pass("the workflow threw");
  }
}

void replay::end_pass(pass_result result) {
  if (!result_) result_ = std::move(result);
  throw end_of_pass{};
}

// A step that started after the exception may depend on it, so it must be thrown again. Likewise,
// the code may have given up on an unread effect at any wait, and compensated in a later step.
bool replay::retry_steps(bool includes_failed) {
  const auto is_unanswered = [&](step_number number) {
    const auto state = journal_.step(number).state;
    return uses_[number - 1].thrown_at == uses_.size() &&
           (includes_failed || state == step_state::uncertain);
  };
  bool has_unanswered = false;
  for (step_number number = 1; number <= uses_.size(); ++number) {
    has_unanswered = has_unanswered || is_unanswered(number);
  }
  bool has_retried = false;
  for (step_number number = 1; has_unanswered && number <= uses_.size(); ++number) {
    const auto& recorded = journal_.step(number);
    const auto& use = uses_[number - 1];
    const bool is_uncertain_effect =
        recorded.request.kind == step_kind::effect && recorded.state == step_state::uncertain;
    if (!is_uncertain_effect && !(includes_failed && recorded.state == step_state::failed)) continue;
    const bool is_in_last_batch = use.progress == uses_.back().progress;
    if (!(is_unanswered(number) || is_in_last_batch) || !journal_.has_room(0)) continue;
    store_.repeat_step(number, use.is_returned);
    has_retried = true;
  }
  return has_retried;
}

/// An earlier pass has printed the lines up to the wait at which it ended.
void replay::log(std::string_view text) {
  const auto earlier = journal_.header().progress;
  const bool is_first_pass = recorded_steps_ == 0;
  const bool is_new = is_first_pass || progress_ > earlier || uses_.size() > recorded_steps_;
  if (is_new && !result_) store_.backend.log(text);
}

// ---- starting steps ----------------------------------------------------------------------------

bool replay::is_unwinding() const {
  return std::uncaught_exceptions() > uncaught_exceptions_;
}

// A destructor may be calling, and an exception from it would end the process. So the code goes on
// until its next wait.
template <class Start>
step_number replay::start(const Start& body) {
  if (!is_unwinding()) start_held_steps();
  try {
    if (!result_) return body();
  } catch (const handler_failure& e) {
    result_ = stuck_pass(e.what());
  }
  if (is_unwinding() || ++ignored_steps_ <= ignored_steps_max) return 0;
  throw end_of_pass{};
}

void replay::start_held_steps() {
  if (result_) return;
  try {
    for (const auto& one : std::exchange(held_, {})) start_new_step(one.request, one.due_ms);
  } catch (const handler_failure& e) {
    result_ = stuck_pass(e.what());
  }
}

void replay::start_new_step(const step_request& request, std::int64_t due_ms) {
  store_.start_step(request, due_ms);
  const bool is_cancelled = journal_.cancellation().number != 0 && !has_thrown_cancelled_;
  if (request.kind == step_kind::child && is_cancelled) {
    store_.stop_child(journal_.step(journal_.totals().steps));
  }
}

step_number replay::repeat_or_start(const step_request& request, std::int64_t due_ms) {
  const auto number = static_cast<step_number>(uses_.size() + 1);
  if (number > recorded_steps_ && is_unwinding()) {
    auto kept = request;  // its name and type belong to the app
    kept.key = journal_.keep(std::string(request.key));
    kept.arguments = journal_.keep(std::string(request.arguments));
    held_.push_back({kept, due_ms});
  } else if (number > recorded_steps_ && store_.has_started_enough()) {
    result_ = pass_result{};  // the run's timer continues it
    return 0;
  } else if (number > recorded_steps_) {
    start_new_step(request, due_ms);
  } else if (!journal_.step(number).is_repeated_by(request)) {
    const auto& recorded = journal_.step(number).request;
    const auto now = describe_request(request);
    misuse(divergence(describe_step(number, recorded) + (now == describe_request(recorded)
                                                             ? " now has other arguments"
                                                             : " is now " + now)));
  }
  uses_.push_back({.progress = progress_});
  return number;
}

step_number replay::post(step_kind kind, const type_info& actor, std::string_view key,
                         const type_info& type, const void* message) {
  return start([&] {
    const auto* receiver = store_.app.find_actor(actor.name);
    const auto* handler = receiver == nullptr ? nullptr : receiver->find_handler(type);
    if (handler == nullptr) {
      misuse("app " + store_.app.name + " has no type " + type_text(actor) + " that handles " +
             type_text(type) + "; add it to actors<...>() or workflows<...>()");
    }
    require_key("the receiver's key", key);
    const auto arguments = encode_or_fail("the message", type, message);
    const std::string_view name = kind == step_kind::child ? receiver->name : handler->name;
    return repeat_or_start({kind, name, receiver->name, key, arguments});
  });
}

step_number replay::effect(const type_info& type, const void* request, const type_info& result) {
  return start([&] {
    if (uses_.size() >= recorded_steps_) {
      const auto* defined = store_.app.find_effect(type.name);
      if (defined == nullptr || &defined->request() != &type) {
        misuse("app " + store_.app.name + " has no effect " + type_text(type) + "; add effect<" +
               type_text(type) + ">(handler)");
      }
      const auto& returned = defined->result();
      if (result.kind != type_kind::nothing && &returned != &result &&
          type_text(returned) != type_text(result)) {
        misuse("the handler of effect " + type_text(type) + " returns " + type_text(returned) +
               ", but the request's `result` is " + type_text(result) + "; make them the same");
      }
    }
    const auto arguments = encode_or_fail("the effect", type, request);
    return repeat_or_start({.kind = step_kind::effect, .name = type.name, .arguments = arguments});
  });
}

step_number replay::sleep(std::chrono::milliseconds time, std::string_view name) {
  return start([&] {
    const auto ms = std::clamp<std::int64_t>(time.count(), 0, sleep_due_max_ms);
    const auto arguments = encode_value(ms);
    return repeat_or_start({.kind = step_kind::sleep, .name = name, .arguments = arguments},
                           std::min(store_.backend.now_ms() + ms, sleep_due_max_ms));
  });
}

step_number replay::signal(const type_info& type) {
  return start([&] {
    if (uses_.size() >= recorded_steps_) {
      const auto* handler = store_.c.actor_definition().find_handler(type);
      if (handler == nullptr || handler->name != type.name) {
        misuse(std::string(store_.definition.name) + " waits for " + type_text(type) +
               "; add it to `using signals = troupe::list<...>;`");
      }
    }
    return repeat_or_start({.kind = step_kind::signal, .name = type.name});
  });
}

void replay::restart(const type_info& type, const void* input) {
  start([&]() -> step_number {
    const auto& expected = store_.definition.input();
    if (&type != &expected) {
      misuse("restart() got a " + type_text(type) + "; pass the workflow's input, a " +
             type_text(expected));
    }
    end_pass(
        {.how = pass_result::end::restarted, .text = encode_or_fail("the input", type, input)});
  });
  throw end_of_pass{};
}

// ---- waiting -----------------------------------------------------------------------------------

bool replay::is_interruptible(std::span<const step_number> steps) const {
  if (journal_.cancellation().number == 0 || has_thrown_cancelled_) return false;
  return std::ranges::none_of(steps, [&](step_number number) {
    const auto kind = journal_.step(number).request.kind;
    return kind == step_kind::call || kind == step_kind::effect || uses_[number - 1].is_returned;
  });
}

void replay::consume(const arrival& arrived) {
  ++progress_;
  last_consumed_ = std::max(last_consumed_, arrived.number);
  now_ms_ = std::max(now_ms_, arrived.time_ms);
}

// Every pass makes the same choice, because whatever arrives later has a higher number than the
// winner, and a queued signal that lost can only be replaced by a later one.
step_number replay::choose(std::span<const step_number> steps) {
  start_held_steps();
  if (result_) throw end_of_pass{};
  if (steps.empty()) end_pass(stuck_pass("race() got no steps"));
  step_number winner = 0;
  const journal_signal* winning_signal = nullptr;
  std::uint32_t first = UINT32_MAX;
  for (const auto number : steps) {
    const auto& recorded = journal_.step(number);
    const bool needs_signal =
        recorded.request.kind == step_kind::signal && recorded.state == step_state::pending;
    const auto* queued = needs_signal ? journal_.first_queued(recorded.request.name) : nullptr;
    const auto place = queued != nullptr ? queued->arrived.number : recorded.place.number;
    if (place == 0 || place >= first) continue;
    first = place;
    winner = number;
    winning_signal = queued;
  }
  const auto& cancellation = journal_.cancellation();
  if (is_interruptible(steps) && cancellation.number < std::max(first, last_consumed_)) {
    has_thrown_cancelled_ = true;
    consume(cancellation);
    return 0;
  }
  if (winner == 0) {
    std::vector awaited(steps.begin(), steps.end());
    std::ranges::sort(awaited);
    awaited.erase(std::unique(awaited.begin(), awaited.end()), awaited.end());
    end_pass({.awaited = std::move(awaited)});
  }
  if (winning_signal != nullptr) {
    const auto index = static_cast<std::uint64_t>(winning_signal - journal_.signals().data());
    journal_.append({.kind = record_kind::take, .step = winner, .number = index + 1});
  }
  uses_[winner - 1].is_returned = true;
  consume(journal_.step(winner).place);
  return winner;
}

step_number replay::wait(std::span<const step_number> steps) {
  const auto winner = choose(steps);
  if (winner == 0) throw cancelled();
  return winner;
}

bool replay::wait_for(step_number step, std::chrono::milliseconds time) {
  const auto deadline = sleep(time, deadline_name);
  const auto winner = choose(std::array{step, deadline});
  if (journal_.step(deadline).state == step_state::pending) {
    journal_.append({.kind = record_kind::result,
                     .time_ms = store_.backend.now_ms(),
                     .step = deadline,
                     .how = as_how(step_state::abandoned)});
  }
  if (winner == 0) throw cancelled();
  return winner == step;
}

void replay::read(step_number step, const type_info& type, void* value) {
  const auto& recorded = journal_.step(step);
  if (recorded.state == step_state::pending) end_pass({.awaited = {step}});  // it is being retried
  consume(recorded.ended);
  const auto payload = journal_.payload_of(step);
  auto& thrown_at = uses_[step - 1].thrown_at;
  if (recorded.state != step_state::completed && thrown_at == 0) thrown_at = uses_.size();
  if (recorded.state == step_state::failed) throw step_failed(std::string(payload));
  if (recorded.state == step_state::uncertain) {
    throw step_uncertain(describe_step(step, recorded.request) +
                         " has an unknown outcome: " + std::string(payload));
  }
  if (value == nullptr) return;
  const auto failure = decode_value(type, payload, value);
  if (failure.code == error_code::ok) return;
  end_pass(stuck_pass("the result of " + describe_step(step, recorded.request) +
                      " is not a valid " + type_text(type) + ": " + failure.message));
}

}  // namespace troupe::durable
