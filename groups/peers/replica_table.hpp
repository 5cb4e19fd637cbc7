// replica_table: what the replicas on this node and the cluster keeper tell each other: how each
// replica may start, which members it has, and whether its log is a copy. Readable and writable
// from every thread; never blocks.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "groups/replica_start.hpp"
#include "persistence/copied_directory.hpp"
#include "raft/types.hpp"

namespace troupe::groups {

/// How far the founding of one group has come.
struct founding_status {
  std::optional<replica_start> start;  ///< none: the replica is not to be loaded yet
  bool is_founded = false;
  /// The nodes that may lack its processor; while there are any, readiness ignores the group.
  std::vector<raft::node_id> without_processor{};
  bool is_shard = false;
  friend bool operator==(const founding_status&, const founding_status&) = default;
};

class replica_table {
 public:
  using clock = std::chrono::steady_clock;

  /// True if that is a change.
  bool set_founding(raft::group_id group, founding_status status);
  [[nodiscard]] founding_status founding_of(raft::group_id group) const;
  /// As last applied here; empty if no replica has had one since the node started.
  [[nodiscard]] raft::configuration configuration_of(raft::group_id group) const;
  /// Increases whenever a founding or a configuration changes.
  [[nodiscard]] std::uint64_t groups_version() const;
  /// A client has tried to write to a group that is not founded.
  void requested(raft::group_id group, clock::time_point now = clock::now());
  [[nodiscard]] std::optional<clock::time_point> requested_since(raft::group_id group) const;
  /// Why groups cannot be founded at present, e.g. "node 3 (host:port)"; empty if unknown.
  void set_founding_waits_for(std::string nodes);
  [[nodiscard]] std::string founding_waits_for() const;

  /// The logs that may be missing entries because the data directory is a copy.
  void set_copied(persistence::copied_logs logs);
  [[nodiscard]] persistence::copied_logs copied() const;
  [[nodiscard]] raft::log_origin origin_of(raft::group_id group) const;
  void clear_copied(raft::group_id group);

 protected:
  /// Returns the group's former members.
  std::vector<raft::node_id> set_configuration(raft::group_id group, raft::configuration peers);
  void forget_replica(raft::group_id group);
  [[nodiscard]] bool is_in_groups(raft::node_id n, bool counts_only_directory) const;

 private:
  mutable std::mutex replicas_guard_;
  std::map<raft::group_id, founding_status> foundings_;
  std::map<raft::group_id, raft::configuration> configurations_;
  std::map<raft::node_id, std::size_t> group_counts_;  ///< without the directory; never 0
  std::uint64_t groups_version_ = 0;
  std::map<raft::group_id, clock::time_point> requested_;
  std::string founding_waits_for_;
  persistence::copied_logs copied_;
};

/// For operators: why a copy gives its groups no leader, and what they can do.
std::string refusal_of_copy(raft::log_origin origin);

}  // namespace troupe::groups
