// own_entries: applies the log entries that Troupe writes for itself: configurations, feature
// levels, foundings and control entries. The processor never sees them. What they say is stored in
// the group's own records, beside the processor's data, so snapshots carry it. Deterministic.
#pragma once

#include <string_view>

#include "actors/messages.hpp"

namespace troupe::actors {

/// The key of the newest configuration entry's context among the group's own records.
inline constexpr std::string_view address_book_key = "book";

inline bool is_own_entry(const raft::entry& e) {
  return !is_command(e.type) && e.type != raft::entry_type::no_op;
}

reply apply_own_entry(persistence::state_batch& own, const raft::entry& e);

/// Tells the group actor what `e` has changed, if anything. Also for an entry that a halted replica
/// passes over, because that replica still takes part in Raft.
void report_own_entry(const member_actor& member, const persistence::group_state& data,
                      const raft::entry& e);

}  // namespace troupe::actors
