// effect_pool: the threads on which an app's effect handlers run and may block, and which of them
// are overdue. Independent of what they do, and of which shards this node leads. Thread-safe.
//
// A deposed leader lets its attempts finish, and they keep their slots. node::stop() waits for
// them; troupe::server exits without them after 4 s.
//
//   bound   each job holds one of slots(), and gets a thread at once; threads start on demand
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "actors/blocking_work.hpp"
#include "durable/effects/effect_report.hpp"
#include "durable/effects/effect_slots.hpp"

namespace troupe::durable {

class effect_pool {
 public:
  using clock = std::chrono::steady_clock;

  struct job_facts {
    std::string effect{};  ///< the name of its type
    std::uint32_t shard = 0;
    std::uint64_t id = 0;
    std::chrono::milliseconds timeout{};
    std::string group{};
  };
  struct late_jobs {
    std::uint64_t count = 0;
    job_facts last{};
  };

  [[nodiscard]] const std::shared_ptr<effect_slots>& slots() const { return slots_; }
  /// Does nothing after stop(). Throws std::system_error if a thread cannot be started.
  void run(job_facts facts, std::function<void()> job);
  /// Drops the jobs that have not started, and waits for the others.
  void stop() { threads_.stop(); }

  [[nodiscard]] std::size_t running() const;
  /// One entry for each effect type and shard, without a node.
  [[nodiscard]] std::vector<overdue_effect> overdue(clock::time_point now) const;
  /// By effect type: the jobs that have passed their deadline since the last call, also those that
  /// have returned meanwhile.
  [[nodiscard]] std::map<std::string, late_jobs> take_late_jobs(clock::time_point now);

 private:
  struct running_job {
    job_facts facts;
    clock::time_point started;
    bool is_noted = false;  ///< in late_
  };

  void note_if_late(running_job& job, clock::time_point now);

  const std::shared_ptr<effect_slots> slots_ = std::make_shared<effect_slots>();
  mutable std::mutex mutex_;
  std::list<running_job> running_;
  std::map<std::string, late_jobs> late_;
  actors::blocking_work threads_{SIZE_MAX, SIZE_MAX};  ///< last: its jobs use the others
};

}  // namespace troupe::durable
