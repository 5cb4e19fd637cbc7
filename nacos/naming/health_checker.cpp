#include "nacos/naming/health_checker.hpp"

#include <mutex>

#include "nacos/naming/health_checker_actor.hpp"
#include "nacos/naming/lasting_actor.hpp"

namespace troupe::naming {

class health_checker::inside {
 public:
  inside(caf::actor_system& system, health_checker_options options)
      : options_(std::move(options)),
        actor_(std::make_shared<lasting_actor<health_checker_actor>>(
            "health checker", [this, &system] {
              const std::lock_guard lock(guard_);
              return spawn_health_checker(system, options_, feed_, shown_);
            })) {
    // The catalogue may live longer than the actors: its watchers hold them weakly.
    auto& services = *options_.services;
    const std::weak_ptr weak = actor_;
    services.watch([weak, feed = feed_, all = &services](const auto& key) {
      // A node that begins to lead looks at all of them anyway.
      if (!all->leads() || !feed->changed.add(key)) return;
      if (const auto actor = weak.lock()) actor->tell(look_again{});
    });
    services.watch_leadership([weak, feed = feed_](bool leads) {
      if (leads) ++feed->leaderships;
      if (const auto actor = weak.lock()) actor->tell(look_again{});
    });
    actor_->start();
  }

  void use(const probe_switches& switches) {
    {
      const std::lock_guard lock(guard_);
      options_.switches = switches;
    }
    actor_->tell(probes_switched{switches});
  }

  void stop() { actor_->stop(); }

  [[nodiscard]] const shown_health_counts& shown() const { return *shown_; }

 private:
  std::mutex guard_;  ///< of the switches in
  health_checker_options options_;
  std::shared_ptr<health_feed> feed_ = std::make_shared<health_feed>();
  std::shared_ptr<shown_health_counts> shown_ = std::make_shared<shown_health_counts>();
  /// The next one asks the catalogue where things stand; nothing is lost but counters.
  std::shared_ptr<lasting_actor<health_checker_actor>> actor_;
};

health_checker::health_checker(caf::actor_system& system, health_checker_options options)
    : inside_(std::make_unique<inside>(system, std::move(options))) {}

health_checker::~health_checker() {
  stop();
}

void health_checker::use(const probe_switches& switches) {
  inside_->use(switches);
}

void health_checker::stop() {
  inside_->stop();
}

health_counts health_checker::counts() const {
  const auto& s = inside_->shown();
  return {s.active, s.instances, s.targets, s.open, s.waiting, s.probes, s.flips, s.flips_failed};
}

}  // namespace troupe::naming
