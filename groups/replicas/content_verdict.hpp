// content_verdict: what follows from the hashes of a group's replicas: whether this one is wrong,
// and which other one needs its state. Independent of how the hashes were collected.
#pragma once

#include <vector>

#include "groups/tables/local_groups.hpp"
#include "raft/configuration.hpp"

namespace troupe::groups {

struct replica {
  group_content content;
  raft::log_index copied_at;  ///< of its group_entry
};

struct other_replica {
  raft::node_id node;
  replica held;
};

/// The replicas with the same applied index as `own` and different data.
std::vector<raft::node_id> differing(const replica& own, const std::vector<other_replica>& others);

struct collected_hashes {
  raft::node_id self{};
  replica own{};
  raft::configuration members{};
  std::vector<other_replica> others{};
  raft::node_id awaiting_data{};  ///< a member that waits for a snapshot; one per comparison

  /// Whether that member has the same applied index and data as this one.
  [[nodiscard]] bool agrees(raft::node_id node) const;
  /// False also if a member has no hash at that index.
  [[nodiscard]] bool are_all_equal() const;
  [[nodiscard]] bool are_voters_equal() const;
};

enum class verdict_on_data : std::uint8_t {
  open,   ///< too few voters have the same applied index, or they disagree
  right,  ///< a majority of the voters has the same data as `own`
  wrong,  ///< a majority of the voters has the same data, and `own` differs
};
/// Majorities are those of an election: learners do not count, and a joint configuration needs two.
///
/// Between voters that differ, one that was copied from another is not independent evidence: a
/// wrong leader that sent its state to one node would have a majority. It counts again once all
/// voters were found equal, most recently at entry `same_at`.
verdict_on_data weigh(const collected_hashes& found, raft::log_index same_at);

/// Records a difference in `entry`, logs it, and starts a repair. `same_at` is as for weigh().
void record_verdict(group_entry& entry, const collected_hashes& found, raft::log_index same_at);

}  // namespace troupe::groups
