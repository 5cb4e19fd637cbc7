#include "cluster/directory/directory_wakeups.hpp"

#include "cluster/directory/cluster_directory.hpp"

namespace troupe::groups {
namespace {

/// This does not end the group's quiescence.
void wake_replica(const group_entry& entry) {
  if (const auto member = entry.actor()) actors::send(*member, actors::due{});
}

}  // namespace

std::shared_ptr<void> wake_on_directory_changes(const node_parts& node) {
  if (!node.cluster) return nullptr;
  return node.cluster->subscribe([local = node.groups](const directory_change& change) {
    if (change.is_reloaded || change.has_nodes_or_apps) {
      for (const auto& entry : local->all()) {
        wake_replica(*entry);
        entry->monitor()->mark_changed();  // the replica watch decides on versions
      }
      return;
    }
    for (const auto id : change.groups) {
      if (const auto entry = local->find(id)) wake_replica(*entry);
    }
  });
}

}  // namespace troupe::groups
