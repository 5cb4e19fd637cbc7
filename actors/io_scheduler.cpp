#include "actors/io_scheduler.hpp"

#include <algorithm>
#include <boost/asio/defer.hpp>
#include <boost/asio/post.hpp>
#include <caf/detail/thread_safe_actor_clock.hpp>
#include <caf/scheduler/abstract_coordinator.hpp>
#include <caf/thread_hook.hpp>
#include <deque>
#include <limits>
#include <mutex>
#include <thread>
#include <vector>

#include "actors/actor_flags.hpp"
#include "actors/allowed_cores.hpp"
#include "actors/applying/processor_children.hpp"
#include "actors/applying/processor_threads.hpp"
#include "actors/caf.hpp"
#include "actors/contained.hpp"
#include "actors/direct.hpp"
#include "actors/held_thread.hpp"
#include "actors/own_thread.hpp"
#include "persistence/thread_name.hpp"

namespace troupe::actors {
namespace {

/// Actors that a thread runs before it looks at its sockets again, and for how long.
constexpr std::size_t turns_max = 32;
constexpr std::chrono::milliseconds turns_time_max{2};
/// A turn ends when it has taken so long, though messages are left. It is looked at the clock after
/// every few of them.
constexpr std::chrono::milliseconds turn_time_max{5};
constexpr std::size_t messages_at_once = 10;
/// A woken processor waits this long for others, and then for the end of the current turn.
constexpr std::chrono::microseconds hand_over_delay{200};

thread_local std::optional<actor_kind> spawned_kind;
/// The user's actor whose turn this thread is running.
thread_local const caf::scheduled_actor* running_user_actor = nullptr;

/// Marks the threads of detached actors and of the clock.
class marks_threads final : public caf::thread_hook {
 public:
  explicit marks_threads(boost::asio::io_context& io) : io_(io) {}
  void init(caf::actor_system&) override {}
  void thread_started() override { this_thread_role().owner = &io_; }
  void thread_terminates() override {}

 private:
  boost::asio::io_context& io_;
};

class io_scheduler final : public caf::scheduler::abstract_coordinator {
 public:
  io_scheduler(caf::actor_system& system, boost::asio::io_context& io, std::size_t threads)
      : abstract_coordinator(system),
        io_(io),
        threads_(threads),
        // A processor uses one thread at a time, so with two it cannot hold up the others.
        processors_(std::max<std::size_t>(threads, 2), std::max<std::size_t>(threads, 2),
                    [this](caf::resumable* actor) { return run_processor(*actor); }),
        blocking_(std::numeric_limits<std::size_t>::max(), threads,
                  [this](caf::resumable* actor) { return run_processor(*actor); }) {}

  void start() override {
    timer_ = std::thread([this] {
      persistence::name_this_thread("timer");
      system().thread_started();
      clock_.run_dispatch_loop();
      system().thread_terminates();
    });
    abstract_coordinator::start();
  }

  /// The last actor has ended, and maybe the threads, too.
  void stop() override {
    stop_actors();
    std::deque<caf::resumable*> left;
    {
      std::lock_guard lock(guard_);
      left.swap(ready_);
    }
    for (auto* actor : left) cleanup_and_release(actor);
    for (auto* actor : processors_.stop()) cleanup_and_release(actor);
    for (auto* actor : blocking_.stop()) cleanup_and_release(actor);
    clock_.cancel_dispatch_loop();
    timer_.join();
  }

  void enqueue(caf::resumable* actor) override {
    // CAF gives a woken actor to its sender's scheduler. Others must not hold up these threads.
    if (auto& home = home_of(*actor); &home != &system()) return home.scheduler().enqueue(actor);
    if (is_processor(*actor)) {
      if (static_cast<caf::scheduled_actor*>(actor)->getf(may_block_flag)) {
        return blocking_.add(actor);
      }
      return is_serving() ? woken_processors.push_back(actor) : processors_.add(actor);
    }
    bool one_more = false;
    {
      std::lock_guard lock(guard_);
      ready_.push_back(actor);
      // The thread that runs this comes to the next actor by itself, and soon; for the rest one
      // more is woken.
      const auto taken_soon = serving_ == 0 ? 0 : serving_ - (is_serving() ? 0 : 1);
      one_more = serving_ < threads_ && ready_.size() > taken_soon;
      if (one_more) ++serving_;
    }
    if (!one_more) return;
    if (gathering && woken_in_handler == nullptr && io_.get_executor().running_in_this_thread()) {
      woken_in_handler = this;
    } else {
      serve_later();
    }
  }

  caf::detail::thread_safe_actor_clock& clock() noexcept override { return clock_; }

  static void begin_gathering() { gathering = true; }
  static void serve_gathered() {
    gathering = false;
    if (auto* scheduler = std::exchange(woken_in_handler, nullptr)) scheduler->serve();
  }

 private:
  /// Where an actor that is being run puts those that it wakes. An actor keeps a pointer to it
  /// after its turn, and a promise uses that from any thread, so it lives as long as the scheduler.
  class unit final : public caf::execution_unit {
   public:
    explicit unit(io_scheduler& to) : execution_unit(&to.system()), to_(to) {}
    void exec_later(caf::resumable* actor) override { to_.enqueue(actor); }

   private:
    io_scheduler& to_;
  };

  [[nodiscard]] bool is_serving() const { return serving_now == this; }

  caf::actor_system& home_of(caf::resumable& job) {
    const auto kind = job.subtype();
    const bool is_actor =
        kind == caf::resumable::scheduled_actor || kind == caf::resumable::io_actor;
    return is_actor ? static_cast<caf::scheduled_actor&>(job).home_system() : system();
  }

  bool is_processor(caf::resumable& job) {
    if (job.subtype() != caf::resumable::scheduled_actor) return false;
    auto& actor = static_cast<caf::scheduled_actor&>(job);
    if (!actor.getf(caf::abstract_actor::is_initialized_flag | is_processor_flag)) mark(actor);
    return actor.getf(is_processor_flag);
  }

  /// An actor is marked when it is first queued, which spawn() does on the caller's thread.
  void mark(caf::scheduled_actor& actor) {
    if (spawned_kind == actor_kind::processor_host) {
      actor.setf(is_processor_flag);
    } else if (spawned_kind == actor_kind::user_processor) {
      actor.setf(is_processor_flag | is_user_actor_flag);
      children_.add_processor(actor);
    } else if (!spawned_kind && is_child_of_running_actor(actor)) {
      actor.setf(is_processor_flag | is_user_actor_flag);
      children_.add_child(running_user_actor->id(), actor);
    }
  }

  /// With lazy_init, an actor is first queued by a message, so it may be older than the sender.
  static bool is_child_of_running_actor(const caf::scheduled_actor& actor) {
    const auto* parent = running_user_actor;
    return parent != nullptr && &parent->home_system() == &actor.home_system() &&
           parent->id() < actor.id();
  }

  void serve_later() {
    const auto handler = [this] { serve(); };
    // What is deferred others see only once this handler returns: while it goes on they are told.
    if (gathering || is_serving()) return boost::asio::post(io_, handler);
    boost::asio::defer(io_, handler);
  }

  /// Actors catch what they throw. Whatever else fails here would leave a thread counted as serving
  /// that does not, and actors that never run: then the process had better end.
  void serve() noexcept {
    serving_now = this;
    this_thread_role().runs_actors = true;
    std::size_t turns = 0;
    const auto start = std::chrono::steady_clock::now();
    auto hand_over_at = start + hand_over_delay;
    auto* actor = next();
    for (; actor != nullptr; actor = next()) {
      run(*actor);
      const auto now = std::chrono::steady_clock::now();
      if (now >= hand_over_at) hand_over();
      if (woken_processors.empty()) hand_over_at = now + hand_over_delay;
      if (++turns == turns_max || now >= start + turns_time_max) break;
    }
    serving_now = nullptr;
    this_thread_role().runs_actors = false;
    hand_over();
    if (actor != nullptr) serve_later();
  }

  void hand_over() {
    if (!woken_processors.empty()) processors_.add(woken_processors);
    woken_processors.clear();
  }

  /// Null: nothing is left to run, and the caller no longer counts as serving.
  caf::resumable* next() {
    std::lock_guard lock(guard_);
    if (ready_.empty()) {
      --serving_;
      return nullptr;
    }
    auto* first = ready_.front();
    ready_.pop_front();
    return first;
  }

  caf::resumable::resume_result take_turn(caf::resumable& actor) {
    if (actor.subtype() == caf::resumable::scheduled_actor) {
      const auto& running = static_cast<caf::scheduled_actor&>(actor);
      if (running.getf(is_user_actor_flag)) running_user_actor = &running;
    }
    const auto end = std::chrono::steady_clock::now() + turn_time_max;
    for (std::size_t handled = messages_at_once;; handled += messages_at_once) {
      const auto then = actor.resume(&unit_, messages_at_once);
      if (then != caf::resumable::resume_later || handled >= max_throughput_ ||
          std::chrono::steady_clock::now() >= end) {
        running_user_actor = nullptr;
        return then;
      }
    }
  }

  static std::string_view name_of(const caf::resumable& actor) {
    const auto* known = dynamic_cast<const caf::local_actor*>(&actor);
    return known != nullptr ? known->name() : "an actor";
  }

  /// True: it has more messages.
  bool run_processor(caf::resumable& actor) {
    this_thread_role().owner = &io_;
    const auto& running = static_cast<caf::scheduled_actor&>(actor);
    const auto place = [&] {
      return std::pair(running.getf(is_processor_flag), running.getf(may_block_flag));
    };
    const auto before = place();
    if (take_turn(actor) != caf::resumable::resume_later) {
      caf::intrusive_ptr_release(&actor);
      return false;
    }
    if (place() == before) return true;
    enqueue(&actor);
    return false;
  }

  void run(caf::resumable& actor) {
    const auto then = [&] {
      if (allows_direct_turns(actor)) return take_plain_turn(actor, max_throughput_);
      const held_thread watched([&] { return name_of(actor); });
      return take_turn(actor);
    }();
    switch (then) {
      case caf::resumable::resume_later:
        return enqueue(&actor);
      case caf::resumable::done:
      case caf::resumable::awaiting_message:
      case caf::resumable::shutdown_execution_unit:
        return caf::intrusive_ptr_release(&actor);
    }
  }

  static thread_local const io_scheduler* serving_now;
  /// Handed over together, which saves a thread switch for each.
  static thread_local std::vector<processor_threads::job> woken_processors;
  static thread_local bool gathering;                  ///< this thread is within a serves_woken
  static thread_local io_scheduler* woken_in_handler;  ///< counts us as serving already

  boost::asio::io_context& io_;
  const std::size_t threads_;
  unit unit_{*this};
  processor_children children_;  ///< outlives the actors that the clock holds
  caf::detail::thread_safe_actor_clock clock_;
  std::thread timer_;
  processor_threads processors_;
  processor_threads blocking_;  ///< a thread for each turn in progress

  std::mutex guard_;
  std::deque<caf::resumable*> ready_;  ///< each holds a reference
  std::size_t serving_ = 0;            ///< threads that run actors or are about to
};

thread_local const io_scheduler* io_scheduler::serving_now = nullptr;

thread_local std::vector<processor_threads::job> io_scheduler::woken_processors;
thread_local bool io_scheduler::gathering = false;
thread_local io_scheduler* io_scheduler::woken_in_handler = nullptr;

}  // namespace

spawns_as::spawns_as(actor_kind kind) : before_(std::exchange(spawned_kind, kind)) {}

spawns_as::~spawns_as() {
  spawned_kind = before_;
}

void move_to_blocking_threads(caf::scheduled_actor& self) {
  self.setf(may_block_flag);
}

void move_to_io_threads(caf::scheduled_actor& self) {
  self.unsetf(is_processor_flag);
}

serves_woken::serves_woken() {
  io_scheduler::begin_gathering();
}

serves_woken::~serves_woken() {
  io_scheduler::serve_gathered();
}

void run_handlers(boost::asio::io_context& io) {
  while (!contained("a socket or timer handler", [&io] { io.run(); })) {
  }
}

void finish_handlers(boost::asio::io_context& io) {
  // The limit is for a program whose own handlers on `io` never end.
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(1);
  io.restart();
  for (bool is_done = false; !is_done && std::chrono::steady_clock::now() < end;) {
    contained("a socket or timer handler", [&] { is_done = io.poll_one() == 0; });
  }
  io.stop();
}

std::size_t threads_or_default(std::size_t wanted) {
  return wanted > 0 ? wanted : std::max(std::size_t{1}, allowed_cores() / 2);
}

void run_on(caf::actor_system_config& config, boost::asio::io_context& io, std::size_t threads) {
  configure(config, threads);
  config.add_thread_hook<marks_threads>(io);
  config.module_factories.push_back([&io, threads](caf::actor_system& system) {
    return static_cast<caf::actor_system::module*>(new io_scheduler(system, io, threads));
  });
}

}  // namespace troupe::actors
