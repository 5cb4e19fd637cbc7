// recovery: backup, restore and rescue for a program that embeds its nodes. troupectl has a node
// run the same code, with the same files. Independent of HTTP. Link troupe::troupe.
//
// Call a function on any one node. Each blocks until it is done, so it fails with invalid_argument
// on one of the node's own threads. After node::stop() it fails with shutting_down.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "raft/types.hpp"
#include "troupe/error.hpp"

namespace troupe {

class node;

/// Lets the node take part in the functions below, and resumes a restore that it was running when
/// it last stopped. Call it on every node at each start, after adding the processors. A
/// troupe::server does that itself.
error enable_recovery(node& on);

/// Writes all groups to a file, which appears only when it is complete. It has every write that was
/// acknowledged before the call. Each group is consistent by itself, and so are the shards of an
/// app, and the groups that send messages to each other, together. Errors: storage_failed;
/// no_leader; refused if the backup may be missing writes to the groups that the message names, as
/// when one had no leader for `timeout`. That backup has their best replicas and can be restored.
/// It is written to `file` + ".incomplete", so that it replaces no complete one.
error back_up(node& on, const std::string& file,
              std::chrono::milliseconds timeout = std::chrono::seconds{30});

struct restore_options {
  /// Only these groups, apps or kinds, such as "tenant:acme"; empty: all.
  std::vector<std::string> only{};
  bool replace = false;  ///< discard the data that these groups have; otherwise that is an error
  std::chrono::milliseconds timeout = std::chrono::hours{1};
  /// Restores the one group in `only` under this name, such as "tenant:acme-monday", and without
  /// its clients' sessions and unsent messages. It must be of the same kind, or both must be fixed
  /// groups. An app's tenant cannot be renamed.
  std::string as{};
  /// Also takes a server's accounts back to the backup's, which revives the passwords, users and
  /// permissions that have ended since. Otherwise accounts that are newer than those are kept.
  bool accounts = false;
};

/// Gives groups the data of a backup, and creates those that belong to a kind. Other groups stay as
/// they are. Only `replace` discards a write: without it, a group that gets data meanwhile is not
/// restored. Commands wait while their group's state is replaced. Every voter must be running, but
/// a kind's group needs only a majority. Errors: invalid_argument, unknown_group (a processor or
/// kind is not added), refused, storage_failed. After no_leader, the groups that the message names
/// are not restored; repeat the call for them. After change_pending, another restore is running, or
/// this one has taken longer than `timeout` and goes on; repeat the call to wait. After an
/// incomplete backup is restored, refused names the shards that it has no data of.
error restore(node& on, const std::string& file, const restore_options& options = {});

/// A restored app of durable actors is stopped, because the cluster that it was saved from may
/// still run its timers and effects. Call this once that cluster is gone. It starts all shards or
/// tenants, and may be repeated.
error start_app(node& on, const std::string& app);

struct rescue_options {
  /// With placement: keep the groups whose creation was lost with the directory's majority.
  bool adopt = false;
  /// With placement: replace each group without a surviving replica with an empty one.
  bool recreate_empty = false;
  std::chrono::milliseconds timeout = std::chrono::minutes{1};
};

/// Lets the cluster continue after the nodes `lost` have taken a majority with them. **Writes that
/// only they received are lost, even acknowledged ones, and they must never run with their data
/// again.** All other nodes must be running. With placement, it also removes the lost nodes, and
/// resumes placement. Errors: refused, which names the groups that need one of the options;
/// change_pending after `timeout` without progress. It may be repeated after either.
error rescue_cluster(node& on, std::vector<raft::node_id> lost, const rescue_options& options = {});

}  // namespace troupe
