// faults: disturbs a local cluster through its launcher, and prints what followed. That is the
// server's outage, which the console's map shows too. Signals no process itself.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "apps/ctl/local/control.hpp"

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
  struct group_leader {
    std::uint64_t term = 0;
    int node = 0;  ///< 0 unless it is undisturbed
  };
  struct survey {
    std::map<std::string, group_leader> groups;
    std::string obstacle;    ///< why an undisturbed node is missing
    bool is_denied = false;  ///< the nodes need an administrator's token
  };

  survey look(const cluster_status& nodes);
  /// Waits for the group, or the app's first shard, to have a leader. Returns the group's name.
  raft::expected<std::string, failure> find_led_group(const std::string& name,
                                                      const cluster_status& nodes, survey& seen);
  /// Returns what it waited for in vain, or empty. `found` gets the last outage, or null.
  std::string follow(const cluster_status& before, int victim, nlohmann::json& found);

  const session& session_;
  std::string launcher_;
  std::set<std::string> differences_;
};

}  // namespace troupe::apps::local
