#include "durable/workflow/replay.hpp"

#include <algorithm>
#include <array>
#include <exception>
#include <iterator>
#include <utility>

#include "codec/feature.hpp"
#include "durable/encoding/schema_builder.hpp"
#include "durable/rate_limit.hpp"
#include "durable/workflow/escape.hpp"
#include "durable/workflow/permits.hpp"
#include "durable/workflow/run_progress.hpp"
#include "durable/workflow/schema_lookup.hpp"
#include "persistence/shortage.hpp"
#include "troupe/workflow.hpp"

namespace troupe::durable {

namespace {

/// Unwinds the workflow's function. No std::exception, so that only `catch (...)` sees it.
struct end_of_pass {};

/// The handler of a call had a bug. Code that catches it sees a step_failed.
struct handler_threw : step_failed {
  handler_threw(const std::string& why, step_number number) : step_failed(why), step(number) {}
  step_number step;
};

/// The end of the year 9999, as for any timer.
constexpr std::int64_t sleep_due_max_ms = 253'402'300'799'999;

/// After the end of a pass. More than destructors can start, so only a loop gets this far.
constexpr std::size_t ignored_steps_max = 10 * limits_of(journal_form::segmented).steps_max;
/// Likewise for the exceptions that end a pass. A loop over all steps may swallow one for each.
constexpr std::size_t ignored_exits_max = 4 * limits_of(journal_form::segmented).steps_max;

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

bool is_handling_shortage() {
  try {
    if (const auto current = std::current_exception()) std::rethrow_exception(current);
    return false;
  } catch (const std::exception& e) {
    return persistence::is_shortage(e);
  } catch (...) {
    return false;
  }
}

/// Whether undoing has begun because the run was cancelled while it was stuck. Fixed code may then
/// get further than the function that has stopped there. Only the record of a demand has no time,
/// and that follows a function that has returned.
bool is_undone_since_stuck(const journal& recorded) {
  const auto& header = recorded.header();
  if (!header.has(run_mark::rules_8) || !header.has(run_mark::undoing)) return false;
  const auto has_point = [&](bool is_demand) {
    return std::ranges::any_of(recorded.totals().resumes, [&](const resume_point& point) {
      return point.undoes && (point.time_ms == 0) == is_demand;
    });
  };
  return has_point(false) && !has_point(true);
}

thread_local workflow* workflow_of_thread = nullptr;

struct workflow_scope {
  explicit workflow_scope(workflow& w) : outer(std::exchange(workflow_of_thread, &w)) {}
  workflow_scope(const workflow_scope&) = delete;
  workflow_scope& operator=(const workflow_scope&) = delete;
  ~workflow_scope() { workflow_of_thread = outer; }
  workflow* outer;
};

}  // namespace

workflow* replay::current_workflow() {
  return workflow_of_thread;
}

replay::replay(run_store& store)
    : store_(store),
      journal_(store.journal),
      recorded_steps_(journal_.totals().steps),
      uncaught_exceptions_(std::uncaught_exceptions()),
      now_ms_(journal_.header().restarted_ms) {
  uses_.reserve(recorded_steps_ + 2);
  for (step_number number = 1; store_.has_rules_8() && number <= recorded_steps_; ++number) {
    if (is_trouble(journal_.step(number))) troubled_.push_back(number);
  }
  std::ranges::sort(troubled_, {},
                    [&](step_number number) { return journal_.step(number).ended.number; });
}

// ---- the pass ----------------------------------------------------------------------------------

pass_result replay::run() {
  using end = pass_result::end;
  const auto marked = journal_.mark();
  auto result = call_workflow();
  const bool is_refused = store_.has_rules_8() ? has_refused_send_ : has_unseen_refusal_;
  const bool is_cut = is_refused || (has_thrown_cancelled_ && store_.is_strict());
  if (result.how == end::completed && is_cut) result = cancelled_pass();
  const bool ignores_cancellation =
      result.how == end::stuck || (result.how != end::failed && is_undone_since_stuck(journal_)) ||
      (result.how == end::completed && !has_thrown_cancelled_ && !store_.has_rules_8());
  if (ignores_cancellation && must_undo()) {
    result = cancelled_pass();
    escaped_.clear();
  }
  if (result.how != end::stuck) {
    result = result_of([&] { return run_final_steps(cancel_steps(std::move(result))); });
  }
  result.has_diverged = uses_.size() < recorded_steps_;
  if (!result.has_diverged) return result;
  journal_.roll_back(marked);
  if (result.how == end::stuck) return result;
  const auto next = static_cast<step_number>(uses_.size() + 1);
  result = stuck_pass(
      divergence("it did not reach " + describe_step(next, journal_.step(next).request)));
  result.has_diverged = true;
  return result;
}

pass_result replay::call_workflow() {
  workflow w(*this);
  const workflow_scope scope(w);  // outside the frames that an escape skips
  const auto code = [&]() -> pass_result {
    using end = pass_result::end;
    auto returned = store_.definition.run(w, journal_.input());
    if (!returned) return {.how = end::failed, .text = std::move(returned).error().message};
    return {.how = end::completed, .text = *std::move(returned)};
  };
  // A replica of an earlier release would hang or end instead.
  if (!store_.backend.supports(codec::feature::guarded_replay)) return result_of(code);
  pass_result result;
  can_escape_ = true;
  const auto how = call_with_escape([&] { result = result_of(code); },
                                    [&] { return is_throwing_ && !is_handling_shortage(); });
  can_escape_ = false;
  if (how == function_exit::returned) return result;
  drop_held_steps();
  return stuck_pass(how == function_exit::escaped
                        ? "the workflow catches the exception that ends a wait, in a loop; catch "
                          "std::exception instead of (...)"
                        : "the workflow waits or restarts in a destructor or another noexcept "
                          "function; use undo() or a catch block");
}

pass_result replay::result_of(const std::function<pass_result()>& code) {
  auto returned = catch_exceptions(code);
  if (returned.how != pass_result::end::stuck) start_held_steps();
  drop_held_steps();
  // Whatever the code does after the end of the pass is ignored.
  return std::exchange(result_, std::nullopt).value_or(std::move(returned));
}

void replay::drop_held_steps() {
  held_.clear();
  uses_.resize(std::min(uses_.size(), std::size_t{journal_.totals().steps}));
}

pass_result replay::catch_exceptions(const std::function<pass_result()>& code) {
  using end = pass_result::end;
  try {
    return code();
  } catch (const end_of_pass&) {
    return {};
  } catch (const handler_threw& e) {
    note_escaped(e);
    if (!awaits_fixed_handler(e.step)) return {.how = end::failed, .text = e.what()};
    const auto call = describe_step(e.step, journal_.step(e.step).request);
    return stuck_pass(call + " failed: " + e.what());
  } catch (const step_failed& e) {
    note_escaped(e);
    // Clients and parents compare a failed run's error, so its causes only go to the log.
    if (const auto text = with_causes(e); text != e.what()) log("the workflow failed: " + text);
    return {.how = end::failed, .text = e.what()};
  } catch (const run_cancelled&) {
    return cancelled_pass();
  } catch (const step_uncertain& e) {
    note_escaped(e);
    if (can_undo_escaped()) return {.how = end::failed, .text = e.what()};
    return stuck_pass(with_causes(e));
  } catch (const handler_failure& e) {
    return stuck_pass(e.what());
  } catch (const std::exception& e) {
    if (persistence::is_shortage(e)) throw;
    note_escaped(e);
    return stuck_pass("the workflow threw: " + with_causes(e));
  } catch (...) {
    return stuck_pass("the workflow threw");
  }
}

void replay::end_pass(pass_result result) {
  if (!result_) result_ = std::move(result);
  leave_function();
}

void replay::leave_function() {
  if (can_escape_ && ++ignored_exits_ > ignored_exits_max) escape();
  is_throwing_ = true;
  throw end_of_pass{};
}

std::vector<step_number> replay::unread_steps() const {
  std::vector<step_number> unread;
  for (step_number number = 1; number <= uses_.size(); ++number) {
    const auto& use = uses_[number - 1];
    bool is_handled = use.is_returned;
    if (use.is_given_up) {
      is_handled = use.has_undo || use.is_undone;
    } else if (use.is_cancelled && !store_.has_rules_8()) {
      is_handled = use.is_read || use.thrown_at != 0 || use.has_undo;
    }
    if (!is_handled) unread.push_back(number);
  }
  return unread;
}

bool replay::is_beyond_earlier_passes() const {
  return !result_ && (recorded_steps_ == 0 || progress_ > journal_.header().progress ||
                      uses_.size() > recorded_steps_);
}

/// An earlier pass has printed the lines up to the wait at which it ended.
void replay::log(std::string_view text) {
  if (is_beyond_earlier_passes()) store_.backend.log(text);
}

void replay::require_feature(codec::feature needed, std::string_view what) const {
  if (!store_.backend.supports(needed)) misuse(needs_level_message(needed, what));
}

/// Until the version that declares it is active, other replicas may run code without this call.
void replay::set_progress(const type_info& type, const void* value) {
  const auto& declared = store_.definition.progress();
  const auto* const active =
      status_field_type(store_.backend.active_schema(), store_.definition.name, progress_name);
  if (declared.kind != type_kind::nothing && active == nullptr) return;
  start([&]() -> step_number {
    if (&type != &declared) {
      misuse(
          "set_progress() got a " + type_text(type) +
          "; pass the type T of the workflow's `using progress = troupe::workflow::progress<T>;`");
    }
    require_feature(codec::feature::run_progress, "set_progress()");
    auto encoded = encode_or_fail("the progress", type, value);
    if (encoded.size() > progress_bytes_max) {
      misuse("the progress has " + std::to_string(encoded.size()) + " bytes; it may have at most " +
             std::to_string(progress_bytes_max));
    }
    progress_value_ = std::move(encoded);
    return 0;
  });
}

/// The journal's size differs in each pass, so the first pass that finds it large records where.
bool replay::should_restart() {
  const auto limits = journal_.limits();
  if (uses_.size() >= limits.steps_max / 5 * 4) return true;
  const auto& near_limit = journal_.totals().near_limit;
  if (!near_limit && is_beyond_earlier_passes() &&
      store_.backend.supports(codec::feature::segmented_journals) &&
      !journal_.has_room(limits.bytes_max / 5)) {
    journal_.append({.kind = record_kind::near_limit,
                     .step = static_cast<step_number>(uses_.size()),
                     .number = progress_});
  }
  return near_limit && std::pair(progress_, uses_.size()) >= *near_limit;
}

// ---- starting steps ----------------------------------------------------------------------------

bool replay::is_unwinding() const {
  return std::uncaught_exceptions() > uncaught_exceptions_;
}

// A destructor may be calling, and an exception from it would end the process. So the code goes on
// until its next wait.
step_number replay::start(const std::function<step_number()>& body) {
  if (!is_unwinding()) {
    is_throwing_ = false;
    start_held_steps();
  }
  try {
    if (!result_) return body();
  } catch (const handler_failure& e) {
    result_ = stuck_pass(e.what());
  }
  if (is_unwinding() || ++ignored_steps_ <= ignored_steps_max) return 0;
  leave_function();
}

void replay::start_held_steps() {
  if (result_) return;
  try {
    for (const auto& one : std::exchange(held_, {})) {
      if (result_) return;
      start_new_step(one);
      stop_at_limit(journal_.totals().steps);
    }
  } catch (const handler_failure& e) {
    result_ = stuck_pass(e.what());
  }
}

void replay::start_new_step(const held_step& step) {
  const bool is_child = step.request.kind == step_kind::child;
  if (is_child && step.is_shielded && journal_.form() == journal_form::single_field) {
    misuse("a shielded child needs a run that has started at feature level 4");
  }
  store_.start_step(step.request, step.due_ms, step.is_shielded,
                    has_function_ended_ && store_.is_strict());
  const bool is_cancelled = journal_.cancellation().number != 0 && !has_thrown_cancelled_;
  const auto& started = journal_.step(journal_.totals().steps);
  if (is_child && is_cancelled && !step.is_shielded && started.state == step_state::pending) {
    store_.cancel_child(started);
  }
}

step_request replay::keep(step_request request) {
  request.key = journal_.keep(std::string(request.key));
  request.arguments = journal_.keep(std::string(request.arguments));
  return request;
}

step_number replay::repeat_or_start(const step_request& request, std::int64_t due_ms) {
  if (refuses_steps()) {
    has_unseen_refusal_ = true;
    has_refused_send_ = has_refused_send_ || request.kind == step_kind::send;
    if (++refused_steps_ > ignored_steps_max) result_ = cancelled_pass();
    return 0;
  }
  const auto number = static_cast<step_number>(uses_.size() + 1);
  const bool is_shielded = shields_ != 0;
  // Changed code may get further than the function whose end has begun the undoing.
  if (!has_function_ended_ && store_.has_rules_8() && journal_.header().has(run_mark::undoing) &&
      (number > recorded_steps_ || journal_.step(number).has(record_flag::undo_step))) {
    result_ = cancelled_pass();
    return 0;
  }
  if (number > recorded_steps_ && is_unwinding()) {
    held_.push_back({keep(request), due_ms, is_shielded});
  } else if (number > recorded_steps_ && store_.has_started_enough()) {
    result_ = pass_result{};  // the run's timer continues it
    return 0;
  } else if (number > recorded_steps_) {
    start_new_step({request, due_ms, is_shielded});
  } else if (!journal_.step(number).is_repeated_by(request)) {
    const auto& recorded = journal_.step(number).request;
    const auto now = describe_request(request);
    misuse(divergence(describe_step(number, recorded) + (now == describe_request(recorded)
                                                             ? " now has other arguments"
                                                             : " is now " + now)));
  }
  time_reads_ = 0;
  uses_.push_back({.progress = progress_, .is_shielded = is_shielded});
  if (held_.empty()) stop_at_limit(number);
  return number;
}

/// The function must not go on, or it would use up the reserve that a repair needs.
void replay::stop_at_limit(step_number number) {
  const auto& step = journal_.step(number);
  const bool was_never_sent = step.id == 0;
  if (!store_.has_rules_8() || !was_never_sent || !is_trouble(step)) return;
  if (number > recorded_steps_) troubled_.push_back(number);
  if (blocks_function(number)) result_ = stuck_pass(why_unsuccessful(number));
}

step_request replay::message_request(step_kind kind, const type_info& actor, std::string_view key,
                                     const type_info& type) const {
  const auto* receiver = store_.app.find_actor(actor.name);
  const auto* handler = receiver == nullptr ? nullptr : receiver->find_handler(type);
  if (handler == nullptr) {
    misuse("app " + store_.app.name + " has no type " + type_text(actor) + " that handles " +
           type_text(type) + "; add it to actors<...>() or workflows<...>()");
  }
  require_key("the receiver's key", key);
  return {kind, kind == step_kind::child ? receiver->name : handler->name, receiver->name, key};
}

/// A new version cannot change what a handler returns, except by adding fields. So a recorded
/// result fits the type that reads it if that is the handler's.
step_request replay::effect_request(const type_info& type, const type_info& result) const {
  const step_request request{.kind = step_kind::effect, .name = type.name};
  const bool is_new = uses_.size() >= recorded_steps_;
  if (!is_new && !store_.backend.supports(codec::feature::guarded_replay)) return request;
  const auto* defined = store_.app.find_effect(type.name);
  if (defined == nullptr || (is_new && &defined->request() != &type)) {
    misuse("app " + store_.app.name + " has no effect " + type_text(type) + "; add effect<" +
           type_text(type) + ">(handler)");
  }
  const auto& returned = defined->result();
  if (result.kind != type_kind::nothing && &returned != &result &&
      type_text(returned) != type_text(result)) {
    misuse("the handler of effect " + type_text(type) + " returns " + type_text(returned) +
           ", but the request's `result` is " + type_text(result) + "; make them the same");
  }
  return request;
}

step_number replay::post(step_kind kind, const type_info& actor, std::string_view key,
                         const type_info& type, const void* message) {
  return start([&] {
    auto request = message_request(kind, actor, key, type);
    const auto arguments = encode_or_fail("the message", type, message);
    request.arguments = arguments;
    const auto number = repeat_or_start(request);
    if (number != 0 && kind == step_kind::child && store_.is_strict()) {
      undos_.push_back({.undone = number, .request = {}, .is_own = false});
    }
    return number;
  });
}

step_number replay::detach(const type_info& child, std::string_view key, const type_info& type,
                           const void* input) {
  return start([&] {
    require_feature(codec::feature::strict_runs, "detached_child()");
    auto request = message_request(step_kind::call, child, key, type);
    const auto arguments = encode_or_fail("the input", type, input);
    request.name = detach_name;
    request.arguments = arguments;
    return repeat_or_start(request);
  });
}

step_number replay::await_run(const type_info& type, std::string_view key) {
  return start([&] {
    require_feature(codec::feature::reading_steps, "result_of()");
    auto request = message_request(step_kind::call, type, key, type_of<get_run_status>());
    request.name = run_result_name;
    request.arguments = encoded_defaults;
    return repeat_or_start(request);
  });
}

void replay::add_limit(step_request& request, const step_limit& limit) {
  if (uses_.size() < recorded_steps_) return;
  if (journal_.form() == journal_form::single_field) {
    misuse("a step_limit needs a run that has started at feature level 4");
  }
  if (!store_.backend.active_schema().actors.contains(limit_type)) {
    misuse("app " + store_.app.name + " has no limits; add actors<troupe::step_limits>()");
  }
  if (limit.max < 1 || std::cmp_greater(limit.max, limit_max)) {
    misuse("a limit's max must be from 1 to 1,000,000, not " + std::to_string(limit.max));
  }
  if (limit.name.empty() || limit.name.find('/') != std::string::npos) {
    misuse("a limit needs a name without /");
  }
  const auto period_ms = static_cast<std::uint64_t>(limit.per.count());
  if (period_ms > rate_period_ms_max) {
    misuse("a limit's period must be from 1 ms to 31 days, not " +
           std::to_string(limit.per.count()) + " ms");
  }
  if (period_ms != 0 && limit.name.size() + limit.key.size() > rate_name_bytes_max) {
    misuse("a rate's name and key may have 240 bytes together");
  }
  if (period_ms != 0 && !store_.backend.supports(codec::feature::rates)) {
    misuse(needs_level_message(codec::feature::rates, "a rate"));
  }
  request.key = journal_.keep(key_of_limit(limit.name, limit.key, period_ms));
  request.limit = static_cast<std::uint32_t>(limit.max);
  require_key("a limit's name with its key", request.key);
}

step_number replay::effect(const type_info& type, const void* message, const type_info& result,
                           const step_limit* limit) {
  return start([&] {
    auto request = effect_request(type, result);
    if (limit != nullptr) add_limit(request, *limit);
    const auto arguments = encode_or_fail("the effect", type, message);
    request.arguments = arguments;
    return repeat_or_start(request);
  });
}

const step_request& replay::request_of(step_number number) const {
  const auto started = journal_.totals().steps;
  return number <= started ? journal_.step(number).request : held_[number - started - 1].request;
}

void replay::undo(step_number undone, const type_info* actor, std::string_view key,
                  const type_info& type, const void* message, bool is_cleanup) {
  if (undone == 0) return;
  start([&] {
    if (const auto& step = request_of(undone);
        store_.has_rules_8() && step.kind == step_kind::child && !is_cleanup) {
      misuse(
          describe_step(undone, step) +
          " cannot have an undo step: a child undoes itself; move this undo step into the child");
    }
    auto request = actor == nullptr ? effect_request(type, type_of<void>())
                                    : message_request(step_kind::call, *actor, key, type);
    const auto arguments = encode_or_fail("the undo step", type, message);
    request.arguments = arguments;
    undos_.push_back({undone, keep(request), is_cleanup});
    uses_[undone - 1].has_undo = true;
    return undone;
  });
}

void replay::cancel(step_number step) {
  if (step == 0) return;
  start([&] {
    require_feature(codec::feature::step_cancellation, "a step's cancel()");
    if (journal_.form() == journal_form::single_field) {
      misuse("a step's cancel() needs a run that has started at feature level 4");
    }
    const auto& request = request_of(step);
    if (request.kind != step_kind::effect) {
      misuse(describe_step(step, request) + " cannot be cancelled, because it is not an effect");
    }
    uses_[step - 1].is_cancelled = true;
    return step;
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
    if (refuses_steps()) return 0;
    // Only this journal can start a step without a permit, or report a cancelled one.
    auto waiting = journal_.totals().pending.first(SIZE_MAX);
    std::erase_if(waiting, [&](auto number) {
      const bool is_known = number <= uses_.size();
      // With rules 8, such a step is stopped and awaited after the function's end.
      if (store_.has_rules_8() && is_known && is_given_up(number)) return true;
      const bool is_cancelled = is_known && uses_[number - 1].is_cancelled;
      return !is_cancelled && !journal_.step(number).awaits_permit();
    });
    if (!waiting.empty()) {
      result_ = {.awaited = std::move(waiting)};
      return 0;
    }
    is_restart_exposed_ = shields_ == 0;
    result_ = {.how = pass_result::end::restarted,
               .text = encode_or_fail("the input", type, input)};
    return 0;
  });
  if (result_) leave_function();
  start_held_steps();
  see_cancellation();
  throw_cancellation();
}

// ---- waiting -----------------------------------------------------------------------------------

void replay::consume(const arrival& arrived) {
  ++progress_;
  time_reads_ = 0;
  last_consumed_ = std::max(last_consumed_, arrived.number);
  now_ms_ = std::max(now_ms_, arrived.time_ms);
}

replay::first_result replay::first_result_of(std::span<const step_number> steps) const {
  first_result first;
  for (const auto number : steps) {
    const auto& recorded = journal_.step(number);
    const bool needs_signal =
        recorded.request.kind == step_kind::signal && recorded.state == step_state::pending;
    const auto* queued = needs_signal ? journal_.first_queued(recorded.request.name) : nullptr;
    const auto place = queued != nullptr ? queued->arrived.number : recorded.place.number;
    if (place != 0 && place < first.place) first = {number, place, queued};
  }
  return first;
}

// Every pass makes the same choice, because whatever arrives later has a higher number than the
// winner, and a queued signal that lost can only be replaced by a later one.
step_number replay::choose(std::span<const step_number> steps) {
  start_held_steps();
  if (result_) leave_function();
  if (steps.empty()) end_pass(stuck_pass("race() got no steps"));
  for (const auto number : steps) {
    if (number != 0) uses_[number - 1].is_awaited = true;
  }
  const bool has_refused = std::ranges::count(steps, 0U) != 0;
  auto first = has_refused ? first_result{} : first_result_of(steps);
  const auto cancelled_at = journal_.cancellation().number;
  const bool is_cancelled =
      cancelled_at != 0 && cancelled_at < std::max(first.place, last_consumed_);
  std::vector<step_number> remaining;
  if (is_cancelled && store_.is_stopping()) {
    std::ranges::copy_if(steps, std::back_inserter(remaining),
                         [&](step_number number) { return outlasts_cancellation(number); });
    steps = remaining;
    first = first_result_of(steps);
  }
  if (is_cancelled && (store_.is_stopping() ? steps.empty() : is_interruptible(steps))) {
    see_cancellation();
    return 0;
  }
  stop_at_trouble(std::max(first.place, last_consumed_));
  if (first.step == 0) {
    std::vector awaited(steps.begin(), steps.end());
    std::ranges::sort(awaited);
    awaited.erase(std::unique(awaited.begin(), awaited.end()), awaited.end());
    end_pass({.awaited = std::move(awaited)});
  }
  if (first.signal != nullptr) {
    const auto index = static_cast<std::uint64_t>(first.signal - journal_.signals().data());
    journal_.append({.kind = record_kind::take, .step = first.step, .number = index + 1});
  }
  if (store_.has_rules_8() && hides_outcome(first.step)) return 0;
  uses_[first.step - 1].is_returned = true;
  consume(journal_.step(first.step).place);
  return first.step;
}

/// Not even race() may return such a step, because the function could take that for its success.
bool replay::hides_outcome(step_number number) {
  const auto& step = journal_.step(number);
  // A wait has returned it before a repeat, so the replay must too. read() decides then.
  if (step.place.number != step.ended.number) return false;
  if (is_ended_by_cancellation(number)) {
    see_cancellation();
    uses_[number - 1].is_returned = true;  // so it is no unread failure
    return true;
  }
  // The function has ended these retries itself, and no repair could repeat the step.
  if (uses_[number - 1].is_cancelled && step.state == step_state::uncertain) return false;
  if (is_trouble(step)) end_pass(stuck_pass(why_unsuccessful(number)));
  return false;
}

/// A sleep or signal that has failed at the limit must not look as if it had ended.
void replay::throw_if_failed_wait(step_number number) {
  const auto& recorded = journal_.step(number);
  const auto kind = recorded.request.kind;
  if (kind != step_kind::sleep && kind != step_kind::signal) return;
  if (recorded.state != step_state::failed) return;
  uses_[number - 1].is_returned = true;
  read(number, type_of<void>(), nullptr);
}

step_number replay::wait(std::span<const step_number> steps) {
  const auto winner = choose(steps);
  if (winner == 0) throw_cancellation();
  throw_if_failed_wait(winner);
  return winner;
}

bool replay::wait_for(step_number step, std::chrono::milliseconds time) {
  // A deadline that is refused loses no work.
  const bool has_deadline = !refuses_steps();
  const auto deadline = has_deadline ? sleep(time, deadline_name) : 0;
  const auto winner = choose(std::array{step, deadline});
  if (has_deadline && journal_.step(deadline).state == step_state::pending) {
    journal_.append({.kind = record_kind::result,
                     .time_ms = store_.backend.now_ms(),
                     .step = deadline,
                     .how = as_how(step_state::abandoned)});
  }
  if (winner == 0) throw_cancellation();
  if (has_deadline) throw_if_failed_wait(deadline);
  return winner == step;
}

void replay::read(step_number step, const type_info& type, void* value) {
  const auto& recorded = journal_.step(step);
  const bool is_retried = recorded.state == step_state::pending;
  stop_at_trouble(is_retried ? UINT32_MAX : recorded.ended.number);
  if (is_retried) end_pass({.awaited = {step}});
  consume(recorded.ended);
  if (is_ended_by_cancellation(step)) {
    see_cancellation();
    throw_cancellation();
  }
  const auto payload = journal_.payload_of(step);
  auto& thrown_at = uses_[step - 1].thrown_at;
  if (recorded.state != step_state::completed) {
    is_throwing_ = true;
    if (thrown_at == 0) thrown_at = uses_.size();
  }
  if (needs_operator(step)) {
    escaped_.insert(step);
    is_uncertain_ = true;
    end_pass(stuck_pass(error_of(step)));
  }
  if (recorded.has(record_flag::threw)) throw handler_threw(std::string(payload), step);
  if (recorded.state == step_state::failed) throw step_failed(std::string(payload));
  if (recorded.state == step_state::uncertain) throw step_uncertain(error_of(step));
  uses_[step - 1].is_read = true;
  if (value == nullptr) return;
  const auto failure = decode_value(type, payload, value);
  if (failure.code == error_code::ok) return;
  end_pass(stuck_pass("the result of " + describe_step(step, recorded.request) +
                      " is not a valid " + type_text(type) + ": " + failure.message));
}

}  // namespace troupe::durable
