// restore_plan: how groups get the state of a backup, step after step, by how they stand now. One
// node takes the states in: for that time it is the only voter, so that nobody can hold anything
// else; then the others vote again, and have the state from it. Pure: knows neither files nor who
// carries the steps out.
//
//     lead -> stand_alone -> take_state -> bring_back -> none
//
// No group takes its state before all stand alone, and none brings voters back before all have
// their states: whatever interrupts it, going on from what is there leads to the whole.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "codec/membership.hpp"
#include "groups/cluster_view.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"

namespace troupe::groups {

struct restored_group {
  std::string name;
  raft::log_index at;                 ///< the new state's: whoever has applied it has the state
  std::vector<raft::node_id> voters;  ///< before, this node among them
  friend bool operator==(const restored_group&, const restored_group&) = default;
};

struct restore_plan {
  std::string backup;  ///< names the backup
  std::vector<restored_group> groups;
  friend bool operator==(const restore_plan&, const restore_plan&) = default;
};

/// Whether a backup's group `saved` is `group`; a backup may know a group only by its id.
bool is_saved_as(const std::string& group, const std::string& saved);

struct placed_groups {
  std::vector<std::string> groups;    ///< by their names in the cluster
  std::vector<std::string> left_out;  ///< by their names in the backup
};
/// Matches the groups of a backup with those that the node registers. Fails with unknown_group,
/// naming all that have no place, unless those are optional and another one has a place.
raft::expected<placed_groups, error> place_groups(const std::vector<std::string>& saved,
                                                  const std::vector<std::string>& optional,
                                                  const node_status& now);

/// On disk; see docs/backup.md.
std::string encode_plan(const restore_plan& plan);
/// Nothing that was not written by encode_plan().
raft::expected<restore_plan, std::string> decode_plan(std::string_view record);

enum class restore_step : std::uint8_t { lead, stand_alone, take_state, bring_back, none };

restore_step step_of(const restored_group& wanted, const group_status& now);

struct due_step {
  restore_step step = restore_step::none;
  group_status group;
};
/// What the groups that are the furthest behind need next; empty: there are none, or one is being
/// loaded and waited for.
std::vector<due_step> next_steps(const restore_plan& plan, const node_status& now);
bool is_carried_out(const restore_plan& plan, const node_status& now);

/// Everybody but this node loses his vote.
codec::membership_request standing_alone(const group_status& now);
/// Who voted before does so again as soon as he has the state.
codec::membership_request bringing_back(const restore_plan& plan, const group_status& group,
                                        const node_status& now);

}  // namespace troupe::groups
