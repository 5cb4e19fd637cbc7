// The parts of a replay that stop a cancelled function, and run its undo steps.
#include <algorithm>
#include <array>
#include <ranges>
#include <utility>

#include "durable/effects/retry_stop.hpp"
#include "durable/workflow/replay.hpp"
#include "troupe/workflow.hpp"

namespace troupe::durable {

namespace {

/// A function that catches this many does not mean to stop.
constexpr std::size_t cancellation_errors_max = 100;

bool does_work(step_kind kind) {
  return kind == step_kind::call || kind == step_kind::effect || kind == step_kind::child;
}

}  // namespace

pass_result replay::cancelled_pass() {
  return {.how = pass_result::end::failed, .text = run_cancelled().what()};
}

// ---- cancellation ------------------------------------------------------------------------------

/// The steps that were recorded before the cancellation are the same in each pass.
bool replay::refuses_steps() const {
  return store_.is_stopping() && shields_ == 0 &&
         uses_.size() >= journal_.totals().steps_before_cancellation;
}

bool replay::outlasts_cancellation(step_number number) const {
  if (number == 0) return false;
  const auto& use = uses_[number - 1];
  if (shields_ != 0 || use.is_shielded || use.is_returned) return true;
  const auto kind = journal_.step(number).request.kind;
  return does_work(kind) && (kind != step_kind::child || store_.is_stopping());
}

bool replay::is_interruptible(std::span<const step_number> steps) const {
  return !has_thrown_cancelled_ &&
         std::ranges::none_of(steps, [&](auto number) { return outlasts_cancellation(number); });
}

bool replay::is_ended_by_cancellation(step_number number) const {
  const auto& recorded = journal_.step(number);
  return store_.is_stopping() && !uses_[number - 1].is_shielded &&
         recorded.state == step_state::uncertain &&
         recorded.ended.number > journal_.cancellation().number;
}

void replay::see_cancellation() {
  if (store_.is_stopping()) {
    std::vector<step_number> in_flight;
    for (const auto number : journal_.totals().pending.first(SIZE_MAX)) {
      if (number > uses_.size() || uses_[number - 1].is_shielded) continue;
      if (does_work(journal_.step(number).request.kind)) in_flight.push_back(number);
    }
    if (!in_flight.empty()) end_pass({.awaited = std::move(in_flight)});
  }
  has_thrown_cancelled_ = true;
  has_unseen_refusal_ = false;
  consume(journal_.cancellation());
}

void replay::throw_cancellation() {
  is_throwing_ = true;
  if (logs_cancellations) log(cancellation_line);
  if (!store_.is_stopping()) throw cancelled();
  if (++cancellation_errors_ > cancellation_errors_max) end_pass(cancelled_pass());
  throw run_cancelled();
}

// ---- undo steps --------------------------------------------------------------------------------

/// No forward step may begin once undoing has.
void replay::stop_waiting_effects() {
  if (uses_.size() < recorded_steps_ || !store_.backend.has_level_5()) return;
  for (const auto number : journal_.totals().pending.first(SIZE_MAX)) {
    const auto& step = journal_.step(number);
    if (step.awaits_permit()) {
      store_.stop_retries(number);
    } else if (step.request.kind == step_kind::effect) {
      store_.backend.effect({.name = std::string(retry_stop_name)},
                            std::to_string(step.id).append(only_if_queued));
    }
  }
}

pass_result replay::undo_steps(pass_result ended) {
  const auto why = ended.how == pass_result::end::failed ? ended.text : cancelled_pass().text;
  std::string failures;
  shields_ = 1;
  // A destructor's step may not have started.
  std::erase_if(undos_, [&](const undo_step& undo) { return undo.undone > uses_.size(); });
  // All at once, so that none starts while the later ones are undone.
  for (const auto& undo : undos_) {
    if (uses_.size() >= recorded_steps_ && journal_.totals().pending.contains(undo.undone)) {
      store_.stop_retries(undo.undone);
    }
  }
  bool has_begun = false;
  for (const auto& undo : undos_ | std::views::reverse) {
    const auto& undone = journal_.step(undo.undone);
    if (!does_work(undone.request.kind) && !uses_[undo.undone - 1].is_returned) continue;
    wait(std::array{undo.undone});
    // It may be pending again after `resume`.
    if (undone.state == step_state::pending) end_pass({.awaited = {undo.undone}});
    const bool is_rejected =
        undone.state == step_state::failed && !undone.has(record_flag::may_have_run);
    if (is_rejected || undone.has_never_run()) continue;
    if (!std::exchange(has_begun, true)) stop_waiting_effects();
    const auto number = start([&] { return repeat_or_start(undo.request); });
    wait(std::array{number});
    try {
      read(number, type_of<void>(), nullptr);
    } catch (const step_failed& e) {
      if (journal_.step(number).has(record_flag::threw)) throw;
      escaped_.insert(number);
      failures += "; " + describe_step(number, undo.request) + " failed: " + e.what();
    }
  }
  if (failures.empty()) return ended;
  return {.how = pass_result::end::failed, .text = why + failures};
}

}  // namespace troupe::durable
