#include "durable/testing/simulated_actors.hpp"

#include <algorithm>
#include <atomic>
#include <caf/scheduler/test_coordinator.hpp>
#include <iostream>
#include <map>
#include <thread>
#include <utility>

#include "durable/testing/simulated_cluster.hpp"
#include "groups/processing/processor_host.hpp"

namespace troupe::durable {

/// CAF's scheduler for tests, which also knows its actors and reports when one is woken.
class simulated_actors::stepped_scheduler final : public caf::scheduler::test_coordinator {
 public:
  stepped_scheduler(caf::actor_system& owner, std::function<void()> woken)
      : test_coordinator(owner), woken_(std::move(woken)), unit_(*this) {}

  /// One message at a time, in the order in which the actors were woken.
  void run_ready() {
    // Actors that never rest must not stop virtual time.
    constexpr int messages_max = 1000;
    is_running_ = true;
    clock().trigger_expired_timeouts();
    for (int handled = 0; handled < messages_max && !jobs.empty(); ++handled) {
      auto* const job = jobs.front();
      jobs.pop_front();
      if (job->resume(&unit_, 1) == caf::resumable::resume_later) {
        jobs.push_back(job);
      } else {
        caf::intrusive_ptr_release(job);
      }
    }
    is_running_ = false;
  }

  void kill_all() {
    is_running_ = true;
    while (!alive_.empty()) {  // the end of one may spawn or wake others
      const auto oldest = alive_.extract(alive_.begin()).mapped().lock();
      if (!oldest) continue;
      auto& killed = dynamic_cast<caf::scheduled_actor&>(*oldest->get());
      killed.context(&unit_);
      killed.quit(caf::exit_reason::kill);
      killed.finalize();
    }
    clock().cancel_all();
    for (auto* const job : std::exchange(jobs, {})) caf::intrusive_ptr_release(job);
    is_running_ = false;
  }

  /// Whether an actor has had a thread of its own.
  [[nodiscard]] bool has_detached() {
    if (system().detached_actors() > 0) has_detached_ = true;
    return has_detached_;
  }
  /// Only CAF's own actors run after this, as their system ends.
  void close() { woken_ = nullptr; }

 protected:
  void enqueue(caf::resumable* job) override {
    // Nothing here is thread-safe, and the simulation is about to fail.
    if (has_detached() && std::this_thread::get_id() != thread_) return;
    jobs.push_back(job);
    if (!woken_) return;
    auto* const actor = dynamic_cast<caf::scheduled_actor*>(job);
    if (actor != nullptr && alive_.try_emplace(actor->id(), actor->ctrl()).second) {
      actor->attach_functor([this, id = actor->id()] { alive_.erase(id); });
    }
    if (!is_running_) woken_();
  }

 private:
  /// An actor keeps a pointer to it after its turn.
  class unit final : public caf::execution_unit {
   public:
    explicit unit(stepped_scheduler& to) : execution_unit(&to.system()), to_(to) {}
    void exec_later(caf::resumable* job) override {
      auto* const actor = dynamic_cast<caf::scheduled_actor*>(job);
      // A test's own actors stay in their system.
      (actor != nullptr ? actor->home_system() : to_.system()).scheduler().enqueue(job);
    }

   private:
    stepped_scheduler& to_;
  };

  std::function<void()> woken_;
  unit unit_;
  std::map<caf::actor_id, caf::weak_actor_ptr> alive_;  ///< those that were ever woken
  bool is_running_ = false;
  std::atomic<bool> has_detached_ = false;
  const std::thread::id thread_ = std::this_thread::get_id();
};

simulated_actors::simulated_actors(simulated_cluster& cluster, std::function<void()> woken)
    : cluster_(cluster) {
  actors::register_messages(config_);
  groups::register_messages(config_);
  config_.set("scheduler.policy", caf::atom("testing"));  // for actors::spawn_blocking()
  config_.module_factories.emplace_back([this, woken = std::move(woken)](caf::actor_system& owner) {
    return scheduler_ = new stepped_scheduler(owner, woken);
  });
  system_ = std::make_unique<caf::actor_system>(config_);
  system_->await_actors_before_shutdown(false);
}

simulated_actors::~simulated_actors() {
  kill();
  scheduler_->close();
}

void simulated_actors::set_clock() {
  scheduler_->clock().current_time = actors::clock::time_point(cluster_.events().now());
}

void simulated_actors::spawn(const kind_definition& defined, const group_context& group,
                             const std::shared_ptr<persistence::group_state>& data) {
  kill();
  set_clock();
  constexpr std::uint32_t queries_max = 65'536;
  pool_ = std::make_shared<groups::query_pool>(*system_, 1, queries_max);
  const auto make = groups::spec_of(defined, group, pool_).make_processor;
  if (make) processor_ = make(*system_, data);
  if (!processor_ || &processor_->home_system() != system_.get()) {
    processor_ = nullptr;
    cluster_.fail("the processor's maker must spawn an actor in the system that it is given");
  }
  processor_->attach_functor([this, name = group.name](const caf::error& why) {
    if (!processor_) return;
    has_exited_ = true;
    const auto reason = why ? system_->render(why) : "it has quit";
    if (std::exchange(last_exit_, reason) == reason) return;
    // Troupe logs nothing in a program without a node.
    std::cerr << "troupe: the processor of " << name
              << " has exited, so its replica restarts: " << reason << '\n';
  });
}

void simulated_actors::kill() {
  const auto kept = std::exchange(processor_, nullptr);
  scheduler_->kill_all();
  // The pool and its worker keep each other alive.
  if (const auto pool = std::exchange(pool_, nullptr)) pool->stop();
  has_exited_ = false;
}

void simulated_actors::apply(actors::apply_batch batch,
                             std::function<void(actors::apply_done)> done) {
  if (!processor_) return;
  system_->spawn(
      [to = processor_, done = std::move(done)](caf::event_based_actor* self,
                                                actors::apply_batch sent) {
        self->request(to, caf::infinite, std::move(sent))
            .then([done](actors::apply_done& reply) { done(std::move(reply)); },
                  [to](const caf::error& /*why*/) { actors::kill(to); });
      },
      std::move(batch));
}

bool simulated_actors::run() {
  set_clock();
  scheduler_->run_ready();
  if (scheduler_->has_detached()) {
    cluster_.fail("a detached actor cannot run in virtual time; use testing::processes");
  }
  if (!has_exited_) return false;
  kill();
  return true;
}

std::chrono::milliseconds simulated_actors::until_due() const {
  constexpr std::chrono::milliseconds soonest{1};
  if (scheduler_->has_job()) return soonest;
  const auto& timers = scheduler_->clock().schedule();
  if (timers.empty()) return std::chrono::milliseconds::max();
  const auto due = timers.begin()->first.time_since_epoch();
  return std::max(std::chrono::ceil<std::chrono::milliseconds>(due - cluster_.events().now()),
                  soonest);
}

}  // namespace troupe::durable
