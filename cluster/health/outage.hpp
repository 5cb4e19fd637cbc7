// outage: which nodes are or were absent, since when, which groups lacked a leader because of that,
// and for how long; see docs/specification/administration.md#outage. A pure function of the nodes'
// reports, independent of how they are collected and shown. What they do not prove is left empty.
//
// The contacts in each node_history give a timeline of who reached whom, and a change of leader
// counts as a pause only if that timeline explains it. So a node that was paused or has restarted
// cannot blame the others: it is no witness of that time. Each node reports its own steady clock,
// and the request relates them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/health/report.hpp"
#include "groups/tables/node_history.hpp"

namespace troupe::health {

/// A node that has returned or was removed is listed for this long.
inline constexpr std::int64_t outage_shown_ms = 600'000;

struct dated_history {
  groups::history_report report{};
  std::int64_t age_ms = 0;  ///< of the report. It relates the node's clock to the others.
};

struct node_histories {
  std::map<node_id, dated_history> nodes{};  ///< none from a node of 0.6.0
  /// By how much the times that two nodes give for one event may differ.
  std::int64_t tolerance_ms = 0;
};

enum class absence_state : std::uint8_t { unreachable, back, removed };

struct absent_node {
  node_id id;
  absence_state state = absence_state::unreachable;
  std::optional<std::int64_t> lost_ms_ago{};  ///< none if no node remembers a contact with it
  std::optional<std::int64_t> absent_ms{};    ///< only if it is back
};

struct paused_group {
  std::string name;
  bool has_quorum = true;  ///< a majority of its voters is reachable
  // The next three fields are set only once the pause has ended.
  node_id leader{};  ///< the one that ended it
  raft::term term{};
  std::optional<std::int64_t> paused_ms{};  ///< none if no node remembers its start
};

struct outage {
  /// The members that are unreachable, and those that were absent when the last one was lost.
  std::vector<absent_node> nodes{};
  node_set reachable{};       ///< members
  bool has_majority = false;  ///< if not, the other nodes may be serving without these
  /// Those that have no reachable leader now, and then the others by their last pause, longest
  /// first.
  std::vector<paused_group> groups{};
  bool is_complete = false;  ///< `groups` has every group whose pause has ended
  std::optional<std::int64_t> longest_pause_ms{};  ///< none while a pause lasts or is unknown
  // Of the replicas of apps and kinds that the unreachable nodes hold.
  std::uint64_t replicas_rebuilt = 0;
  std::uint64_t replicas_left = 0;
};

/// Take the histories after the survey, so that they have each leader that it shows.
outage find_outage(const survey& seen, const node_histories& histories);

}  // namespace troupe::health
