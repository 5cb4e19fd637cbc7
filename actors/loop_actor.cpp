#include "actors/loop_actor.hpp"

#include <atomic>
#include <condition_variable>
#include <optional>
#include <set>
#include <thread>

#include "actors/contained.hpp"
#include "actors/io_scheduler.hpp"
#include "actors/messages.hpp"
#include "persistence/thread_name.hpp"

namespace troupe::actors {

struct loop_actor::shared {
  using handle = caf::typed_actor<caf::reacts_to<flush>, caf::reacts_to<woken>>;
  struct named {
    const char* name = "loop";
  };
  using pointer = handle::stateful_pointer<named>;

  static handle::behavior_type make(pointer self, const std::shared_ptr<shared>& loop);
  void run_step(pointer self);
  void set_timer(pointer self);

  const char* name = nullptr;
  runs where = runs::on_io_threads;
  std::atomic<bool> is_woken{true};  ///< a step will begin, so wake() need not send anything
  std::atomic<bool> is_stopped{false};

  std::mutex guard;  ///< of the next four fields; never held during a step
  std::condition_variable step_ended;
  std::optional<handle> actor;
  step work;  ///< empty during a step
  std::thread::id stepping;

  // Only the actor uses these.
  time_point due = idle;
  std::set<time_point> timers;  ///< pending; CAF cannot cancel one
};

loop_actor::shared::handle::behavior_type loop_actor::shared::make(
    pointer self, const std::shared_ptr<shared>& loop) {
  self->state.name = loop->name;
  if (self->getf(caf::abstract_actor::is_detached_flag)) persistence::name_this_thread(loop->name);
  return {
      [self, loop](flush) {
        loop->is_woken = false;
        loop->run_step(self);
      },
      [self, loop](woken) {
        const auto now = self->clock().now();
        loop->timers.erase(loop->timers.begin(), loop->timers.upper_bound(now));
        if (now < loop->due) return loop->set_timer(self);
        loop->run_step(self);
      },
  };
}

void loop_actor::shared::run_step(pointer self) {
  std::unique_lock lock(guard);
  if (is_stopped) return;
  auto running = std::exchange(work, nullptr);
  stepping = std::this_thread::get_id();
  lock.unlock();

  const auto now = self->clock().now();
  if (!contained(name, [&] { due = running(now); })) due = now + pause_after_exception;

  lock.lock();
  if (is_stopped) {
    due = idle;
    lock.unlock();
    running = nullptr;  // its captures may own the loop
    lock.lock();
  }
  work = std::move(running);
  stepping = {};
  lock.unlock();
  step_ended.notify_all();
  set_timer(self);
}

void loop_actor::shared::set_timer(pointer self) {
  if (due == idle) return;
  const auto now = self->clock().now();
  if (due <= now) return wake(*this);
  // The tolerance saves a timer per step for work that rounds its times to milliseconds.
  if (!timers.empty() && *timers.begin() - std::chrono::milliseconds{1} <= due) return;
  self->delayed_send(handle(self), due - now, woken{});
  timers.insert(due);
}

loop_actor::loop_actor(const char* name, runs where) : shared_(std::make_shared<shared>()) {
  shared_->name = name;
  shared_->where = where;
}

loop_actor::~loop_actor() {
  stop_and_wait();
}

void loop_actor::start(caf::actor_system& system, step work) {
  const std::lock_guard lock(shared_->guard);
  if (shared_->is_stopped || shared_->actor) return;
  shared_->work = std::move(work);
  // A request from a user's actor may start a loop, which must not become that actor's child.
  const spawns_as kind(actor_kind::internal);
  shared_->actor = shared_->where == runs::detached ? spawn_blocking(system, shared::make, shared_)
                                                    : system.spawn(shared::make, shared_);
  send(*shared_->actor, flush{});
}

void loop_actor::wake(shared& loop) {
  if (loop.is_woken.exchange(true)) return;
  // Under the lock, so that nobody uses the actor system once stop() has returned.
  const std::lock_guard lock(loop.guard);
  if (loop.actor) send(*loop.actor, flush{});
}

void loop_actor::wake() const {
  wake(*shared_);
}

void loop_actor::stop() {
  step ended;  // destroyed last: its captures may own this object
  const std::lock_guard lock(shared_->guard);
  shared_->is_stopped = true;
  ended.swap(shared_->work);
  if (const auto actor = std::exchange(shared_->actor, std::nullopt)) kill(*actor);
}

void loop_actor::stop_and_wait() {
  const auto loop = shared_;
  stop();
  std::unique_lock lock(loop->guard);
  loop->step_ended.wait(lock, [&loop] {
    return loop->stepping == std::thread::id() || loop->stepping == std::this_thread::get_id();
  });
}

bool loop_actor::is_stopped(const shared& loop) {
  return loop.is_stopped;
}

bool loop_actor::is_stopped() const {
  return is_stopped(*shared_);
}

}  // namespace troupe::actors
