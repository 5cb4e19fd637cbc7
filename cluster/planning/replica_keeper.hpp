// replica_keeper: follows the directory and keeps this node's shard replicas in line with it. Runs
// shard_replicas in a detached loop, and does the reads and confirmations that it asks for.
// Idle while the directory does not change. Independent of how a replica runs.
//
// Thread-safe; only stop() blocks.
//
//   bound    one queued id per group; one linearizable read at a time, for all shards that need it;
//            1,024 callers of after_step()
//   fails    reads, confirmations and writes that lack space are repeated after a pause; any other
//            disk error stops the node
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "actors/fatal.hpp"
#include "actors/loop_actor.hpp"
#include "actors/result.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/planning/shard_replicas.hpp"

namespace troupe::groups {

struct replica_events {
  bool is_all_due = false;
  group_ids due;
  std::optional<bool> has_read;  ///< whether the read that was in flight has succeeded
  group_ids confirmed;           ///< with any result
  std::vector<actors::promise_ptr> waiting;
};

class replica_keeper {
 public:
  /// `lease` is how long a leader may serve reads without asking this node; zero without leases.
  replica_keeper(caf::actor_system& system, shard_replicas::parts node,
                 std::shared_ptr<cluster_directory> cluster, actors::fatal_handler fatal,
                 std::chrono::milliseconds lease = {});

  /// The program has registered another app.
  void app_added();
  /// Calls `done` on the keeper's thread, after a step that begins after this call. Errors:
  /// overloaded, shutting_down.
  void after_step(completion done);
  [[nodiscard]] std::vector<unaccounted_replica> unaccounted() const;
  [[nodiscard]] std::vector<failed_start> failed_starts() const;
  /// Why replicas have had to wait for over 10 s to be started; empty if they have not.
  [[nodiscard]] std::string delay() const;
  /// Waits for the step in progress, and releases the stores. Idempotent.
  void stop();

 private:
  using time_point = actors::loop_actor::time_point;

  time_point step(shard_replicas& replicas, time_point now);
  /// False if some steps have to be repeated.
  bool settle(shard_replicas& replicas, const group_ids& due, const group_ids& current);
  void read_directory();
  void confirm(const placement::confirm_deletion& deleted);
  [[nodiscard]] bool awaits_lease(raft::group_id id);
  [[nodiscard]] group_ids expire_leases(time_point now);

  std::shared_ptr<cluster_directory> cluster_;
  std::weak_ptr<replica_host> host_;
  actors::fatal_handler fatal_;
  const std::chrono::milliseconds lease_;
  std::shared_ptr<void> subscription_;

  // Only the loop uses these.
  bool is_all_due_ = true;
  group_ids to_read_;  ///< they wait for the next linearizable read
  group_ids reading_;
  group_ids confirming_;
  group_ids to_retry_;
  /// Of removed groups: until when a leader may rely on the replica that this node has stopped.
  std::map<raft::group_id, time_point> leased_until_;
  group_ids lease_ended_;  ///< in this step
  time_point retry_at_ = actors::loop_actor::idle;

  mutable std::mutex guard_;  ///< of the next three fields
  std::vector<unaccounted_replica> unaccounted_;
  std::optional<time_point> busy_since_;  ///< through steps that have to be repeated
  std::string failure_;                   ///< of the last step

  actors::loop_actor loop_{"replica_keeper", actors::loop_actor::runs::detached};
  actors::inbox<replica_events> inbox_{loop_};
};

}  // namespace troupe::groups
