// auditor: watches the commands that the directory accepts, and checks moves and deletions against
// the documented rules. Independent of cluster/placement/directory/move_limits.hpp, whose work it
// checks.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "cluster/placement/directory/apply.hpp"

namespace troupe::placement::testing {

enum class violation : std::uint8_t {
  none,
  deleted_without_order,  ///< or by an order older than the replica
  deleted_member,
  second_start,  ///< another initial configuration, or a node that starts from it twice
  over_limit,
  unsafe_change,  ///< a configuration without a running majority was proposed
  lost_entries,
  plan_rejected,
  not_converged,
  moved_at_rest,
  moved_while_held,
};

class auditor {
 public:
  /// `before`: the group's desired voters before the move.
  [[nodiscard]] bool allows(const directory& state, const entry_stamp& entry,
                            const move_group& move, const node_list& before);
  void move_ended(group_id group) { moves_.erase(group); }
  /// Notes the deletion orders that are new in the group's record.
  void converged(const group_record& group, const entry_stamp& entry);
  /// Whether the directory has ordered this deletion after its entry `created_at`.
  [[nodiscard]] bool is_ordered(group_id group, node_id node, raft::log_index created_at) const;

 private:
  struct running_move {
    bool is_balancing = false;
    node_list targets;
  };

  [[nodiscard]] bool is_within_limit(const running_move& move) const;

  std::map<group_id, running_move> moves_;
  std::map<group_id, std::uint64_t> balanced_at_ms_;
  std::map<std::pair<group_id, node_id>, raft::log_index> ordered_at_;
};

}  // namespace troupe::placement::testing
