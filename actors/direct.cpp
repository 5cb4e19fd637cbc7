#include "actors/direct.hpp"

#include <chrono>

#include "actors/actor_flags.hpp"
#include "actors/held_thread.hpp"
#include "codec/invariant.hpp"

namespace troupe::actors {
namespace {

constexpr int turns_on_stack_max = 8;
constexpr std::chrono::milliseconds stack_time_max{5};
/// An actor that other threads keep busy must not hold up the sender for long.
constexpr std::size_t direct_messages_max = 10;

thread_local int turns_on_stack = 0;
thread_local std::chrono::steady_clock::time_point stack_deadline;
thread_local bool is_stack_logged = false;

/// The turns on one stack share a time limit. If they block the thread, the log names only the
/// innermost one that took too long.
class turn_on_stack {
 public:
  explicit turn_on_stack(caf::scheduled_actor& actor)
      : clock_(actor.clock()), name_(actor.name()), began_(clock_.now()) {
    if (turns_on_stack++ > 0) return;
    stack_deadline = began_ + stack_time_max;
    is_stack_logged = false;
  }
  turn_on_stack(const turn_on_stack&) = delete;
  turn_on_stack& operator=(const turn_on_stack&) = delete;
  ~turn_on_stack() {  // NOLINT(bugprone-exception-escape): only bad_alloc is possible
    --turns_on_stack;
    const auto took = clock_.now() - began_;
    if (took > held_thread_max && !std::exchange(is_stack_logged, true)) {
      note_held_thread(name_, took);
    }
  }

  [[nodiscard]] bool is_over() const { return clock_.now() >= stack_deadline; }

 private:
  caf::actor_clock& clock_;
  const char* name_;
  std::chrono::steady_clock::time_point began_;
};

caf::mailbox_element_ptr next_message(caf::scheduled_actor& actor) {
  actor.mailbox().fetch_more();
  auto& queues = actor.mailbox().queue().queues();
  auto& urgent = std::get<caf::scheduled_actor::urgent_queue_index>(queues);
  auto& normal = std::get<caf::scheduled_actor::normal_queue_index>(queues);
  return urgent.empty() ? normal.take_front() : urgent.take_front();
}

/// False if the actor has exited. CAF catches an exception of the handler, and ends the actor.
bool handle_next_message(caf::scheduled_actor& actor) {
  using outcome = caf::scheduled_actor::activation_result;
  const auto message = next_message(actor);
  const auto handled = message ? actor.reactivate(*message) : outcome::success;
  if (handled == outcome::skipped) codec::broken_invariant("a direct turn has skipped a message");
  return handled == outcome::success || (handled == outcome::dropped && !actor.finalize());
}

}  // namespace

void allow_direct_turns(caf::scheduled_actor& self) {
  if (!self.getf(caf::abstract_actor::is_detached_flag)) self.setf(allows_direct_turns_flag);
}

bool allows_direct_turns(const caf::resumable& job) {
  return job.subtype() == caf::resumable::scheduled_actor &&
         static_cast<const caf::scheduled_actor&>(job).getf(allows_direct_turns_flag);
}

caf::resumable::resume_result take_plain_turn(caf::resumable& job, std::size_t messages_max) {
  auto& actor = static_cast<caf::scheduled_actor&>(job);
  const turn_on_stack turn(actor);
  actor.context(actor.home_system().dummy_execution_unit());  // its other sends are queued
  for (std::size_t handled = 1;; ++handled) {
    if (!handle_next_message(actor)) return caf::resumable::done;
    if (actor.mailbox().try_block()) return caf::resumable::awaiting_message;
    if (handled == messages_max || turn.is_over()) return caf::resumable::resume_later;
  }
}

/// CAF has added a reference to `woken`, which the scheduler would release after the turn.
void senders_stack::exec_later(caf::resumable* woken) {
  const bool runs_here = has_direct_turns.load(std::memory_order_relaxed) &&
                         turns_on_stack < turns_on_stack_max && allows_direct_turns(*woken);
  if (runs_here && take_plain_turn(*woken, direct_messages_max) != caf::resumable::resume_later) {
    return caf::intrusive_ptr_release(woken);
  }
  system().scheduler().enqueue(woken);
}

}  // namespace troupe::actors
