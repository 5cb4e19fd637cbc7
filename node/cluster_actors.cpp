#include "node/cluster_actors.hpp"

#include "cluster/founding/address_finder.hpp"
#include "cluster/founding/cluster_keeper.hpp"
#include "cluster/founding/roster_keeper.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {

/// The functions refer to `node`, which waits for its registry to exit before it goes.
void add_cluster_actors(node::internals& node) {
  const auto start_peer_table_keeper = [&node](caf::actor_system& system) {
    const auto started =
        spawn_roster_keeper(system, {node.roster_path, node.lineage_path}, node.facts->nodes);
    node.peer_table_keeper.set(started);
    return caf::actor_cast<caf::actor>(started);
  };
  const auto start_cluster_keeper = [&node](caf::actor_system& system) {
    const auto started = spawn_cluster_keeper(system, node, node.foundings_path);
    node.keeper->set(started);
    return caf::actor_cast<caf::actor>(started);
  };
  const auto start_address_finder = [&node](caf::actor_system& system) {
    return caf::actor_cast<caf::actor>(spawn_address_finder(system, node));
  };
  node.shared_actors = {
      {.name = "roster_keeper", .start = start_peer_table_keeper},
      {.name = "cluster_keeper", .start = start_cluster_keeper},
      {.name = "address_finder", .start = start_address_finder, .needs_links = true},
  };

  node.after_nodes_changed = [&node] {
    if (const auto to = node.peer_table_keeper.get()) actors::send(*to, nodes_changed{});
  };
  node.after_group_added = [&node](const group_spec& spec) {
    // The directory founds shards, and the cluster keeper all other groups.
    if (spec.is_shard()) return;
    if (const auto to = node.keeper->get()) actors::send(*to, groups_added{});
  };
}

}  // namespace troupe::groups
