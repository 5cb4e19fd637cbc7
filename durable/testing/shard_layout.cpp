#include "durable/testing/shard_layout.hpp"

#include <string>
#include <utility>

#include "cluster/placement/planner/planner.hpp"

namespace troupe::durable {

outcome<shard_layout> lay_out_shards(std::uint32_t shard_count, const std::vector<int>& zones,
                                     int replicas) {
  constexpr std::uint64_t disk_bytes = std::uint64_t{1} << 40U;
  const placement::app_record app{"app", shard_count, 1};
  placement::directory state;
  state.mode = placement::placement_mode::running;
  state.replicas = static_cast<std::uint32_t>(replicas);
  placement::cluster_reports reports;
  placement::node_list all;
  for (const int zone : zones) {
    const auto id = all.emplace_back(all.size() + 1);
    auto& node = state.nodes[id];
    node.id = id;
    node.description.storage_id = id.value();
    node.description.zone = std::to_string(zone);
    node.description.supported[app.name] = {1, 1};
    node.description.shard_counts[app.name] = shard_count;
    reports.nodes[id].disk_bytes = disk_bytes;
    reports.nodes[id].free_bytes = disk_bytes;
  }
  if (replicas == 0) return shard_layout(shard_count, all);
  auto placed = placement::place_new_groups(state, reports, app, app.shard_count, 0);
  if (!placed) return reject("the shards cannot be placed on these nodes");
  return *std::move(placed);
}

}  // namespace troupe::durable
