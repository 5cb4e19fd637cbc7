// simulation_hooks: lets the explorer observe a simulation and decide when effects and messages
// happen. Independent of plans. A hook runs inside an event, and must not wait for the simulation.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "durable/effects/effect_attempt.hpp"
#include "durable/shard/storage/commit_summary.hpp"
#include "durable/testing/replica_comparison.hpp"

namespace troupe::durable {

class simulated_cluster;

/// An entry that a shard has accepted.
struct committed_entry {
  std::uint32_t shard = 0;
  raft::bytes command{};
  std::string reply{};
  commit_summary summary{};  ///< of this entry alone
  written_rows rows{};
  raft::log_index index{};
  applier by{};
};

class simulation_hooks {
 public:
  virtual ~simulation_hooks() = default;

  /// Once for each entry, when the first replica has applied it.
  virtual void committed(committed_entry entry) = 0;
  /// A later replica has applied an entry differently from the one `first`. Returns lines that say
  /// how, each after a line break.
  virtual std::string diverged(applier first, const committed_entry& later) = 0;
  /// Runs the attempt, and calls `done` once, from a later event.
  virtual void attempt(simulated_cluster& cluster, std::shared_ptr<const app_definition> app,
                       effect_attempt effect, std::function<void(attempt_result)> done) = 0;
  /// How much longer the messages for the actors of this shard must wait.
  [[nodiscard]] virtual std::chrono::milliseconds stall_of(std::uint32_t shard) const = 0;
};

}  // namespace troupe::durable
