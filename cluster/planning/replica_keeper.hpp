// replica_keeper: follows the directory and keeps this node's shard replicas in line with it. Runs
// shard_replicas on a thread of its own, and does the reads and confirmations that it asks for.
// Idle while the directory does not change. Independent of how a replica runs.
//
// Thread-safe; only stop() blocks.
//
//   bound    one queued id per group; one linearizable read at a time, for all shards that need it
//   fails    reads, confirmations and writes that lack space are repeated after a pause; any other
//            disk error stops the node
#pragma once

#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "actors/fatal.hpp"
#include "cluster/planning/shard_replicas.hpp"
#include "groups/directory/cluster_directory.hpp"

namespace troupe::groups {

class replica_keeper {
 public:
  replica_keeper(shard_replicas::parts node, std::shared_ptr<cluster_directory> cluster,
                 actors::fatal_handler fatal);
  ~replica_keeper();
  replica_keeper(const replica_keeper&) = delete;
  replica_keeper& operator=(const replica_keeper&) = delete;

  /// The program has registered another app.
  void app_added();
  [[nodiscard]] std::vector<unaccounted_replica> unaccounted() const;
  /// Waits for the step in progress, and releases the stores. Idempotent.
  void stop();

 private:
  struct inbox;

  void run(shard_replicas& replicas);
  /// False if some steps have to be repeated.
  bool settle(shard_replicas& replicas, const group_ids& due, const group_ids& current);
  void read_directory();
  void confirm(const placement::confirm_deletion& deleted);

  std::shared_ptr<cluster_directory> cluster_;
  actors::fatal_handler fatal_;
  std::shared_ptr<inbox> inbox_;  ///< shared with callbacks, which may outlive this object
  std::shared_ptr<void> subscription_;
  bool is_failing_ = false;  ///< the failure is logged
  std::once_flag stopped_;
  std::thread worker_;
};

}  // namespace troupe::groups
