#include "http/placement/placement_metrics.hpp"

#include <algorithm>
#include <map>
#include <string>

#include "cluster/health/placement_faults.hpp"
#include "cluster/placement/wording.hpp"
#include "http/metrics/families.hpp"

namespace troupe::http {
namespace {

struct placement_families {
  using family = prometheus::MetricFamily;
  family mode = metrics::gauges("troupe_placement_mode", "1 for the current mode of placement");
  family nodes = metrics::gauges("troupe_placement_node_state", "1 for each node's state");
  family shards = metrics::gauges("troupe_placement_node_shards",
                                  "Groups of apps and kinds placed on the node");
  family moves = metrics::gauges("troupe_placement_moves", "Moves in progress");
  family oldest = metrics::gauges("troupe_placement_oldest_move_seconds",
                                  "Age of the oldest move in progress; 0 if there is none");
  family faulty = metrics::gauges("troupe_placement_faulty_groups", "Groups with this fault");
};

void count_placement(const placement::directory& state, std::uint64_t now_ms,
                     placement_families& out) {
  const health::placement_faults faults(state);
  std::map<raft::node_id, std::uint64_t> shards;
  std::map<std::string_view, std::uint64_t> moves;
  std::map<std::string_view, std::uint64_t> faulty;
  std::uint64_t oldest_ms = 0;
  for (const auto& [id, group] : state.groups) {
    for (const auto member : group.desired.members()) shards[member] += group.is_placed() ? 1 : 0;
    for (const auto fault : faults.of(group)) ++faulty[fault];
    if (group.move) ++moves[name_of(group.move->reason)];
    oldest_ms = std::max(oldest_ms, health::move_age_ms(group, now_ms));
  }

  metrics::add(out.mode, {{"mode", std::string(name_of(state.mode))}}, 1);
  for (const auto& [id, node] : state.nodes) {
    const auto shown = std::string(health::state_of_node(state, node, now_ms));
    metrics::add(out.nodes, {{"node", to_string(id)}, {"state", shown}}, 1);
    metrics::add(out.shards, {{"node", to_string(id)}, {"zone", node.description.zone}},
                 metrics::number(shards[id]));
  }
  for (const auto& [reason, count] : moves) {
    metrics::add(out.moves, {{"reason", std::string(reason)}}, metrics::number(count));
  }
  metrics::add(out.oldest, {}, metrics::number(oldest_ms) / 1'000);
  for (const auto fault : health::placement_fault_names) {
    metrics::add(out.faulty, {{"fault", std::string(fault)}}, metrics::number(faulty[fault]));
  }
}

}  // namespace

void add_placement_metrics(const groups::cluster_directory& directory,
                           std::vector<prometheus::MetricFamily>& all) {
  bool exists = false;
  directory.read([&exists](const placement::directory& state) { exists = !state.nodes.empty(); });
  const bool leads = directory.leading_term().has_value();
  auto leader = metrics::gauges("troupe_directory_leader", "1 when this node leads the directory");
  if (exists) metrics::add(leader, {}, leads ? 1 : 0);
  placement_families found;
  if (exists && leads) count_placement(*directory.snapshot(), directory.now_ms(), found);
  all.insert(all.end(), {leader, found.mode, found.nodes, found.shards, found.moves, found.oldest,
                         found.faulty});
}

}  // namespace troupe::http
