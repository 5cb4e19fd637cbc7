// node_history: what this process has witnessed: when it was running, when it was in contact with
// each peer, and when its replicas found a leader. cluster/health/outage.hpp combines the histories
// of all nodes. Independent of links and replicas. Thread-safe.
//
// Times are milliseconds of this node's steady clock. Limits: contacts_max, and leader_changes_max
// for all groups together, so that an idle replica stores none. The oldest is dropped.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "raft/types.hpp"

namespace troupe::groups {

inline constexpr std::size_t contacts_max = 100;
inline constexpr std::size_t leader_changes_max = 20'000;
inline constexpr std::size_t listed_leader_changes_max = 10;
inline constexpr std::uint64_t contact_not_ended = UINT64_MAX;

/// A time in which a peer responded. A node is in contact with itself while it runs, and what it
/// says about any other time is no evidence.
struct node_contact {
  raft::node_id node;
  std::uint64_t from_ms = 0;
  std::uint64_t to_ms = contact_not_ended;
};

/// On the wire: never renumber them.
enum class leader_arrival : std::uint8_t {
  elected,
  handed_over,  ///< only the new leader knows this; the other replicas say `elected`
  returned,     ///< the replica had given up its leader, and found it again in the same term
};

struct leader_change {
  std::string group{};
  raft::term term{};     ///< of the new leader
  raft::node_id from{};  ///< none if the replica has known no leader since it started
  raft::node_id to{};    ///< equals `from` if that leader was elected again, or has returned
  leader_arrival arrival = leader_arrival::elected;
  std::vector<raft::node_id> voters{};
  std::uint64_t lost_ms = 0;  ///< the last contact with `from`
  std::uint64_t found_ms = 0;
  // The next two fields are not sent to other nodes.
  raft::group_id id{};
  std::uint64_t time_ms = 0;  ///< `found_ms` by the system clock

  /// Whether a known leader was followed by one in a later term.
  [[nodiscard]] bool is_succession() const {
    return !from.is_none() && arrival != leader_arrival::returned;
  }
};

struct history_report {
  std::uint64_t now_ms = 0;
  std::vector<node_contact> contacts{};
  std::uint64_t changes_since_ms = 0;  ///< earlier changes may be missing
  std::vector<leader_change> changes{};
};

class node_history {
 public:
  using time_point = std::chrono::steady_clock::time_point;

  static std::uint64_t ms_of(time_point time);

  /// Call it regularly. If the next call comes after `overdue_at`, the process has stood still. It
  /// counts as running again from the call after that, when it has seen which connections closed.
  void pulse(raft::node_id self, time_point now, time_point overdue_at);
  /// Does nothing if the contact is in that state already.
  void set_contact(raft::node_id peer, bool is_up, time_point since);
  void note(leader_change change);

  /// When the last contact that had begun by `time` ended, if it has.
  [[nodiscard]] std::optional<time_point> end_of_contact(raft::node_id peer, time_point time) const;
  /// The latest listed_leader_changes_max successions, newest first.
  [[nodiscard]] std::vector<leader_change> successions_of(raft::group_id group) const;
  [[nodiscard]] history_report report(time_point now) const;

 private:
  void begin_contact(raft::node_id node, time_point since);

  mutable std::mutex guard_;
  raft::node_id self_;  ///< none until the first pulse
  time_point last_pulse_;
  time_point overdue_at_ = time_point::max();
  std::vector<node_contact> contacts_;
  std::uint64_t changes_since_ms_ = 0;
  std::deque<leader_change> changes_;  ///< newest first
};

}  // namespace troupe::groups
