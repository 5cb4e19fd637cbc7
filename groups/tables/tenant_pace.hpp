// tenant_pace: how fast one group may write, so that the node stays responsive for its quiet
// tenants. Turns alone cannot do that: on a saturated node, a quiet tenant's write waits for a
// core, a sync or a socket at each of its twenty steps. So while the node is strained, and one of
// its tenants uses far less than the busiest group, every group gets the same limit. It is as high
// as the strain allows, so it holds back only the groups that use the most. A tenant that is alone
// has no limit, and neither have tenants that are equally busy.
//
// A follower counts its groups as a leader does, and tells the other nodes its limit. Thread-safe,
// and independent of actors and clocks.
//
//   bound    one record for each group that was active in the last seconds, and for each peer
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/thread_load.hpp"
#include "raft/configuration.hpp"

namespace troupe::groups {

/// The work that requests cause, in bytes. Each request also counts a fixed amount.
[[nodiscard]] std::uint64_t cost_of(std::uint64_t requests, std::uint64_t bytes);

class tenant_pace {
 public:
  using time_point = std::chrono::steady_clock::time_point;
  using load_meter = std::function<actors::thread_shares()>;
  /// Tells the other nodes this node's limit. Called several times a second while there is one.
  using announcer = std::function<void(std::uint64_t limit, time_point now)>;

  /// What one replica has used lately.
  class usage {
   public:
    /// The shards of an app are one tenant. Any other group is a tenant by itself.
    usage(std::string group, raft::group_id tenant) : group_(std::move(group)), tenant_(tenant) {}

   private:
    friend class tenant_pace;

    std::string group_;  ///< for the log
    raft::group_id tenant_;
    std::uint64_t cost_ = 0;  ///< in the current period
    double rate_ = 0;         ///< cost per second, smoothed
    double peak_ = 0;         ///< of `rate_`, fading slowly
    time_point listed_at_;
    time_point active_at_;
    bool is_listed_ = false;
  };

  explicit tenant_pace(load_meter load, announcer announce = {})
      : load_(std::move(load)), announce_(std::move(announce)) {}

  /// The replica has appended commands, as a leader or a follower, or has received queries.
  void used(const std::shared_ptr<usage>& replica, std::uint64_t cost, time_point now);
  /// The log writer has written and synced so much at once.
  void synced(std::uint64_t bytes, time_point::duration took);
  /// Another node has announced its limit.
  void heard(raft::node_id node, std::uint64_t limit, time_point now);

  /// The cost per second that a group with these members may add, if there is a limit: the lowest
  /// of this node and of the members' nodes.
  [[nodiscard]] std::optional<double> limit(const raft::configuration& members, time_point now);

 private:
  struct peer_limit {
    double rate = 0;
    time_point until;
  };
  struct extremes {
    double busiest_group = 0;
    double quietest_tenant = 0;
    const usage* busiest = nullptr;
    const usage* quietest = nullptr;  ///< null if no tenant has been active for long enough
  };

  void advance(std::unique_lock<std::mutex>& lock, time_point now);
  [[nodiscard]] extremes update_rates(double seconds, time_point now);
  void update_strain(double seconds, double busiest_group);
  void update_limit(extremes rates, time_point now);

  const load_meter load_;
  const announcer announce_;

  std::mutex guard_;
  std::vector<std::shared_ptr<usage>> active_;
  time_point period_began_;
  time_point::duration large_syncs_{};  ///< in the current period
  double strain_ = 0;                   ///< smoothed; the limit aims at 1
  std::optional<double> limit_;
  time_point limit_ends_;  ///< unless it is still needed
  time_point announces_at_;
  std::map<raft::node_id, peer_limit> peers_;
};

}  // namespace troupe::groups
