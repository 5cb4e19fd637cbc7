// growth_table: how much each group has grown while this node's disk fills, and which groups this
// node and the others have stopped for that (growth_rules.hpp). It has rows only for the groups
// that write while free space is scarce. Thread-safe. Independent of clocks, stores and the
// network.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <vector>

#include "actors/growth_rules.hpp"
#include "raft/types.hpp"

namespace troupe::actors {

class growth_table {
 public:
  using time_point = std::chrono::steady_clock::time_point;
  using bytes_by_group = std::map<raft::group_id, std::uint64_t>;

  /// A node repeats its stops more often than this, so those of a node that is gone end.
  static constexpr std::chrono::seconds peer_stop_time{5};

  // ---- for replicas -----------------------------------------------------------------------------
  /// The group has appended commands of `log_bytes`, or put `state_bytes` into its state.
  void count(raft::group_id group, std::uint64_t log_bytes, std::uint64_t state_bytes,
             const persistence::free_space& space, time_point now);
  [[nodiscard]] group_growth of(raft::group_id group, time_point now) const;
  /// It lasts until a review() ends it.
  void stop(raft::group_id group, time_point now);
  /// Commands of a stopped group have passed as deletions.
  void excuse(raft::group_id group, std::uint64_t bytes);
  /// The net growth of a stopped group from its lowest size at any call during this stop. It is at
  /// most what the group has put since, because sizes are estimates.
  [[nodiscard]] std::uint64_t growth_while_expiring(raft::group_id group);
  /// Takes no lock. If it is false, peers_stopping() is empty for every group.
  [[nodiscard]] bool has_peer_stops() const { return has_peer_stops_; }
  /// The other nodes that have stopped the group.
  [[nodiscard]] std::vector<raft::node_id> peers_stopping(raft::group_id group,
                                                          time_point now) const;

  // ---- for the node -----------------------------------------------------------------------------
  /// `listener` is called for each new stop, under the table's lock.
  void on_stop(std::function<void()> listener);
  /// Counted writes may overwrite or be deleted, so this corrects them by the size of each group
  /// that is due for it. `size_of` is called without the lock, and returns none for a group that
  /// has left the node.
  void measure(const std::function<std::optional<std::uint64_t>(raft::group_id)>& size_of,
               time_point now);
  /// Stops and releases groups, and forgets all growth once the disk is no longer low.
  void review(const persistence::free_space& space, time_point now);
  /// The growth of the stopped groups.
  [[nodiscard]] bytes_by_group stopped() const;
  /// The growth of all groups, in whole MiB, so that it changes seldom. The lowest bit is set for a
  /// group that is stopped.
  [[nodiscard]] bytes_by_group grown() const;
  /// Takes over what grown() returned before a restart.
  void restore(const bytes_by_group& grown);
  /// Replaces the stops of that node.
  void note_peer_stops(raft::node_id peer, std::set<raft::group_id> groups, time_point now);

 private:
  struct lowest_point {
    std::uint64_t grown_bytes = 0;
    std::uint64_t put_bytes = 0;
  };
  struct row {
    std::uint64_t put_bytes = 0;  ///< since the disk became low
    /// The part of them that the last measurement has found not to be growth.
    std::uint64_t freed_bytes = 0;
    /// `put_bytes` at the last measurement. Later ones may be missing from the next size.
    std::uint64_t settled_bytes = 0;
    std::optional<std::int64_t> size_before{};  ///< of the state, without `put_bytes`
    time_point measure_at{};
    bool is_open = true;  ///< false for a restored row, until its replica has run

    double recent_bytes = 0;  ///< at `counted_at`
    time_point counted_at{};

    std::optional<time_point> stopped_at{};
    std::uint64_t excused_bytes = 0;
    std::uint64_t grown_when_excused = 0;
    std::optional<lowest_point> expiring_from{};

    [[nodiscard]] std::uint64_t grown_bytes() const { return put_bytes - freed_bytes; }
    [[nodiscard]] double recent_at(time_point now) const;
    [[nodiscard]] group_growth growth_at(time_point now) const;
    void correct(std::uint64_t size);
  };
  struct peer_stops {
    std::set<raft::group_id> groups;
    time_point until;
  };

  /// Requires the lock.
  void stop(row& stopped, time_point now);

  mutable std::mutex guard_;
  std::map<raft::group_id, row> rows_;
  std::map<raft::node_id, peer_stops> peers_;
  std::atomic<bool> has_peer_stops_{false};
  std::function<void()> on_stop_;
};

}  // namespace troupe::actors
