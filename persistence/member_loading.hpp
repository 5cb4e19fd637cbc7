// member_loading: what both stores hold of one group, brought into agreement after a crash. Knows
// nothing of actors and cores.
#pragma once

#include <memory>

#include "persistence/log_store.hpp"
#include "persistence/state_store.hpp"

namespace troupe::persistence {

struct stored_member {
  raft::restored_state restored;
  std::shared_ptr<group_state> data;
  std::uint64_t log_bytes = 0;
  /// The data of the newest configuration entry that has any, unless the state contains that entry.
  raft::bytes unapplied_context{};
};

/// Opens the group in both stores. A snapshot is installed in the state first, and in the log
/// afterwards. So if the state is ahead of the log, or the log has another term at that index, the
/// log is made to start after the state's last entry. Fails with `absent` if the log starts later
/// than that, because entries are missing then.
raft::expected<stored_member, status> load_member(log_store& log, state_store& states,
                                                  raft::group_id group,
                                                  const raft::configuration& initial);

}  // namespace troupe::persistence
