// loop_actor: runs background work in steps, one at a time: when it is woken, and at the time that
// the previous step asked for. Time is that of the actor system, so the work also runs in virtual
// time. Independent of the work. Thread-safe.
//
//   accepts  flush   from wake()
//            woken   from its timer
//   blocks   if it is detached
//   bound    one flush for any number of wake-ups; a new timer only ahead of all pending ones
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <type_traits>
#include <utility>

namespace caf {
class actor_system;
}  // namespace caf

namespace troupe::actors {

class loop_actor {
 public:
  using time_point = std::chrono::steady_clock::time_point;
  /// Returns when to run again, unless a wake-up comes first. It may run up to 1 ms later.
  using step = std::function<time_point(time_point now)>;
  /// As the result of a step: only a wake-up starts the next.
  static constexpr time_point idle = time_point::max();
  /// An exception that leaves a step is logged, and the next step follows after this pause.
  static constexpr std::chrono::seconds pause_after_exception{1};

  enum class runs : std::uint8_t {
    on_io_threads,  ///< a step must not block
    detached        ///< on a thread of its own, unless the scheduler is stepped by hand
  };

  /// `name` is a literal for logs, and for the thread if it has at most 15 characters.
  loop_actor(const char* name, runs where);
  /// Calls stop_and_wait(). Declare the loop after the fields that its step uses.
  ~loop_actor();
  loop_actor(const loop_actor&) = delete;
  loop_actor& operator=(const loop_actor&) = delete;

  /// The first step follows at once. Does nothing if the loop was started or stopped before. Stop
  /// the loop before `system` is destroyed, which waits for all its actors.
  void start(caf::actor_system& system, step work);
  /// Asks for a step that begins after this call. Does nothing once the loop is stopped.
  void wake() const;
  /// No further step begins, and `work` is destroyed as soon as none is running. Never blocks.
  void stop();
  /// Also waits until `work` is destroyed, unless the step itself is the caller.
  void stop_and_wait();
  /// Lets a long step end early.
  [[nodiscard]] bool is_stopped() const;

 private:
  template <class Mail>
  friend class inbox;
  struct shared;

  static void wake(shared& loop);
  static bool is_stopped(const shared& loop);

  std::shared_ptr<shared> shared_;
};

/// What other threads pass to a loop. `Mail` merges all that arrives between two steps, and its
/// fields set the bound: a flag, a count, a set of groups, one optional request. Copies share the
/// mail, and may outlive the loop.
template <class Mail>
class inbox {
 public:
  explicit inbox(const loop_actor& reader) : reader_(reader.shared_) {}

  /// Calls `change(Mail&)` under a lock, and wakes the loop. Returns false if the loop is stopped,
  /// or if `change` returns false because the mail is full. A take() after the loop has stopped
  /// therefore gets all that was accepted and not handled.
  template <class Change>
  bool post(const Change& change) const {
    std::unique_lock lock(box_->guard);
    if (loop_actor::is_stopped(*reader_)) return false;
    if constexpr (std::is_void_v<std::invoke_result_t<Change, Mail&>>) {
      change(box_->mail);
    } else if (!change(box_->mail)) {
      return false;
    }
    lock.unlock();
    loop_actor::wake(*reader_);
    return true;
  }

  /// Leaves an empty `Mail` behind.
  [[nodiscard]] Mail take() const {
    const std::lock_guard lock(box_->guard);
    return std::exchange(box_->mail, Mail{});
  }

 private:
  struct box {
    std::mutex guard;
    Mail mail{};
  };

  std::shared_ptr<loop_actor::shared> reader_;
  std::shared_ptr<box> box_ = std::make_shared<box>();
};

}  // namespace troupe::actors
