// restored_data: what a restore finds in a group: data that only `replace` may discard, or the
// state from an earlier attempt. Independent of backup files. All functions block.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "backup/restore_plan.hpp"
#include "backup/state_copies.hpp"

namespace troupe::groups {

/// A cluster record of the restore that a group's state began with.
struct restore_record {
  raft::log_index at;  ///< none if there is no record
  std::string origin;  ///< see restore_plan::origin

  [[nodiscard]] bool is_from(const std::string& wanted) const {
    return !wanted.empty() && origin == wanted;
  }
};

/// On disk, as the own record `restored`: the index in decimal, a space and the origin, such as
/// "1799139105912000 backup 3fa2c1d09b7e4410".
std::string encode_restore_record(const restore_record& record);
restore_record decode_restore_record(std::string_view value);

/// Of this node's replica. Error: storage_failed.
raft::expected<restore_record, error> restore_record_of(const state_copies& states,
                                                        raft::group_id group);

/// Errors: refused if this node's replica has data other than cluster records; no_leader if it is
/// faulty, so that its log may have some.
error check_replica_is_empty(node& on, const state_copies& states, raft::group_id group,
                             const std::string& name);

/// Whether the committed state of each group that this node has is still that of `plan`. Errors:
/// refused if it is not; no_leader or storage_failed if that cannot be read now.
error check_is_current(node& on, const state_copies& states, const restore_plan& plan);

/// Checks the committed state, by waiting until this node's replicas have applied it. Accepts the
/// groups that are restored from `origin` already. Errors: refused, as above; no_leader if that
/// state cannot be read now. A kind's group without a leader passes, and fails alone later.
error check_groups_are_empty(node& on, const state_copies& states,
                             const std::vector<std::string>& groups, const std::string& origin);

}  // namespace troupe::groups
