// failover_watch: decides from the nodes' reports when each group accepts writes again after a
// fault. Independent of requests and clocks.
//
// It writes nothing itself, because no command is harmless for every processor. A new leader
// appends an entry at once, so writes work again when the leader has committed the log that it
// first showed.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "apps/ctl/local/control.hpp"

namespace troupe::apps::local {

struct group_view {
  std::uint64_t term = 0;
  int leader = 0;  ///< 0 unless it is undisturbed
  std::uint64_t commit = 0;
  std::uint64_t last = 0;
  std::vector<int> voters{};
};
using group_views = std::map<std::string, group_view>;

/// Adds an undisturbed node's response to GET /admin/v1/groups. The highest term counts, because a
/// resumed node may still believe that it leads.
void add_views(group_views& all, const nlohmann::json& response, const cluster_status& nodes);

struct group_outcome {
  bool has_quorum = true;
  int leader = 0;
  std::optional<std::chrono::milliseconds> resumed_after{};  ///< since the command
  bool was_writable = true;                                  ///< before the command
};

class failover_watch {
 public:
  /// `victim` is the node that the command has disturbed or restarted, or 0.
  failover_watch(const group_views& before, const cluster_status& nodes_before, int victim);

  void observe(const group_views& now, const cluster_status& nodes,
               std::chrono::milliseconds elapsed);
  /// Stops waiting for removed groups. `now` must be from all undisturbed nodes.
  void forget_missing(const group_views& now);
  /// The groups whose writes have paused.
  [[nodiscard]] const std::map<std::string, group_outcome>& affected() const { return affected_; }
  /// A group that has a quorum but accepts no writes yet, or empty.
  [[nodiscard]] std::string pending() const;

 private:
  group_views writable_;  ///< before the command
  int victim_;
  group_views first_seen_;  ///< of each group's current leader
  std::map<std::string, group_outcome> affected_;
};

}  // namespace troupe::apps::local
