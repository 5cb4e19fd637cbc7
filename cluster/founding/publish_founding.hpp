// publish_founding: hands a group's founding to its replica, which does not load without one.
#pragma once

#include <utility>

#include "groups/peers/replica_table.hpp"
#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

/// The registry may be starting the replica on another thread. It lists the replica first, and then
/// has it read `table`. This does the reverse, so at least one side sees what the other wrote.
/// `Table` is a replica_table, except in tests.
template <class Table>
void publish_founding(Table& table, const node_parts& node, raft::group_id id,
                      founding_status status) {
  if (!table.set_founding(id, std::move(status))) return;
  if (const auto entry = node.groups->find(id)) node.wake_in_turn(entry);
}

}  // namespace troupe::groups
