// restored_state: makes a snapshot from a group in a backup and the cluster's own records of that
// group. Independent of members, and of when the snapshot is installed. All functions block.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "backup/restore_plan.hpp"
#include "backup/state_copies.hpp"
#include "codec/backup_format.hpp"
#include "persistence/database/cluster_records.hpp"

namespace troupe::groups {

/// Whether the group's processor has written anything here other than cluster records.
raft::expected<bool, error> has_own_data(const state_copies& states, raft::group_id group);

/// Reads the rest of the group, and returns whether it has channels. The error says why no snapshot
/// could be made of it.
raft::expected<bool, std::string> examine_state(const codec::backup_group& saved,
                                                codec::backup_reader& from);

/// Reads the rest of the group, and returns its data with persistence::dependent_keys.
raft::expected<persistence::rows_by_key, std::string> read_dependent_rows(
    raft::group_id group, codec::backup_reader& from);

/// Whether the group's last restore has kept the cluster's accounts. Error: storage_failed.
raft::expected<bool, error> has_kept_accounts(const state_copies& states, raft::group_id group);

struct wanted_state {
  raft::log_index at;
  raft::term saved_term;
  std::uint32_t level_min = 0;  ///< of the group
  codec::group_level cluster_level = codec::oldest_live_level;
  std::string origin{};    ///< see restore_plan::origin
  bool is_frozen = false;  ///< until a codec::thaw_channels with the number `at`
  /// Called once the snapshot is made, for state_premise::empty_at. Null if data may be discarded.
  std::function<raft::expected<raft::log_index, std::string>()> empty_at{};

  // Only for a group with persistence::dependent_keys.
  persistence::saved_rows dependent{};
  bool replaces_accounts = false;              ///< see restore_plan
  std::function<raft::log_index()> applied{};  ///< by the replica now; none if that is unknown
};

/// Reads the group's records `from` the backup, and passes the snapshot to the replica, which is
/// `now` the only voter. Returns the result of state_copies::replace().
raft::expected<std::weak_ptr<const void>, std::string> install_state(
    const state_copies& states, const group_status& now, const wanted_state& wanted,
    codec::backup_reader& from, const std::function<bool()>& is_stopped);

}  // namespace troupe::groups
