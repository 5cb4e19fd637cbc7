// faults: disturbs a local cluster through its launcher, and prints what followed. Reads the nodes'
// ordinary routes, and signals no process itself.
#pragma once

#include <set>
#include <string>

#include "apps/ctl/local/failover_watch.hpp"

namespace troupe::apps::local {

constexpr std::string_view leader_prefix = "leader:";

/// How long a command waits for leaders, nodes or replicas: --timeout, but at least 30 s.
cluster_client::clock::time_point recovery_deadline(const session& s);

class fault_injector {
 public:
  fault_injector(const session& s, std::string launcher)
      : session_(s), launcher_(std::move(launcher)) {}

  /// `target` is a node's ID or "leader:NAME", and empty for "heal". Returns when each group with a
  /// quorum accepts writes, and each node that the command has brought back is ready.
  outcome apply(const std::string& action, const std::string& target);
  /// The differences between replicas that nodes have reported meanwhile. A node soon repairs one,
  /// so a later check would miss it.
  [[nodiscard]] const std::set<std::string>& differences() const { return differences_; }

 private:
  struct survey {
    group_views groups;
    std::string obstacle;    ///< why an undisturbed node is missing
    bool is_denied = false;  ///< the nodes need an administrator's token
  };

  survey look(const cluster_status& nodes);
  /// Waits for the group, or the app's first shard, to have a leader. Returns the group's name.
  raft::expected<std::string, failure> find_led_group(const std::string& name,
                                                      const cluster_status& nodes, survey& seen);
  /// Returns what it waited for in vain, or empty.
  std::string follow(failover_watch& watch, const cluster_status& before, int victim,
                     cluster_client::clock::time_point start);

  const session& session_;
  std::string launcher_;
  std::set<std::string> differences_;
};

}  // namespace troupe::apps::local
