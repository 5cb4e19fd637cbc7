// The stages that move replicas between healthy nodes.
#include <algorithm>
#include <bitset>
#include <optional>
#include <utility>
#include <vector>

#include "cluster/placement/directory/move_limits.hpp"
#include "cluster/placement/planner/stages.hpp"
#include "cluster/placement/planner/voter_choice.hpp"

namespace troupe::placement {
namespace {

/// What makes a move for load worth its cost.
struct threshold {
  double ratio;  ///< the source has over this many times the load of the target
  /// The target stays below the source's present load by this share of the shard. Without a margin,
  /// two nodes that differ by one shard would trade it whenever sizes fluctuate.
  double margin;
};

/// With a single threshold, balancing would stop right at it, and every fluctuation would start it
/// again.
constexpr threshold to_start{1.10, 0.75};
constexpr threshold to_continue{1.05, 0.25};
constexpr std::uint64_t continues_for_ms = 60'000;

bool is_at_rest(const load_table& table, const group_load& group) {
  return !group.is_planned && group.record->is_converged && group.report != nullptr &&
         std::ranges::none_of(group.voters(),
                              [&](node_id id) { return table.node(id).must_be_vacated(); });
}

/// The same voters if no move improves the spread.
voter_choice spread_shard(load_table& table, const group_load& shard) {
  const auto& source = table.node(choose_source(table, shard, shard.voters()));
  auto staying = without(shard.voters(), source.id());
  const auto crowd = table.in_zone_of(source, staying);
  const auto is_emptier = [&](const node_load& node) {
    return table.in_zone_of(node, staying) < crowd;
  };
  if (std::ranges::none_of(table.nodes(), is_emptier)) return shard.voters();
  const auto target = choose_target(table, shard, staying, move_reason::zone_spread);
  if (!target || !is_emptier(table.node(*target))) return shard.voters();
  return with(std::move(staying), *target);
}

bool shares_a_zone(const load_table& table, const node_list& voters) {
  std::bitset<nodes_max> zones;
  for (const node_id id : voters) zones.set(table.node(id).zone);
  return zones.count() < voters.size();
}

void correct_layout(load_table& table, group_load& group, plan& out) {
  const auto& record = *group.record;
  const auto replicas = table.state().replicas_of(record.app);
  const bool is_resized =
      record.is_placed() && (group.voters().size() != replicas || !record.desired.learners.empty());
  if (record.is_placed() && !is_resized && !shares_a_zone(table, group.voters())) return;

  const auto voters = !record.is_placed() ? spread_voters(table, group)
                      : is_resized
                          ? resized_voters(table, group, replicas, move_reason::voter_count)
                          : spread_shard(table, group);
  if (!voters) {
    out.waits.push_back({voters.error(), record.id, {}});
  } else if (*voters == group.voters() && !is_resized) {
    return;
  } else if (is_cooling_down(record, table.now_ms())) {
    out.waits.push_back({wait_reason::cooldown, record.id, {}});
  } else {
    const bool changes_count = is_resized || voters->size() != group.voters().size();
    table.try_move(group, *voters,
                   changes_count ? move_reason::voter_count : move_reason::zone_spread, out);
  }
}

threshold threshold_of(load_table& table) {
  const auto& moved_at_ms = table.state().load_moved_at_ms;
  const bool is_continuing =
      (moved_at_ms && !has_passed(continues_for_ms, *moved_at_ms, table.now_ms())) ||
      std::ranges::any_of(table.groups(), [](const group_load& group) {
        return group.record->move && group.record->move->reason == move_reason::load;
      });
  return is_continuing ? to_continue : to_start;
}

bool is_worth_moving(double load, const node_load& source, const node_load& target,
                     threshold needed) {
  return source.load_per_weight() > needed.ratio * target.load_per_weight() &&
         source.load_per_weight() > target.load_per_weight((1 + needed.margin) * load);
}

/// The shard's voters after it has left `source`, if that evens out the load and keeps its spread.
std::optional<node_list> lighter_voters(load_table& table, const group_load& shard,
                                        const node_load& source, threshold needed) {
  auto staying = without(shard.voters(), source.id());
  const auto chosen = choose_target(table, shard, staying, move_reason::load);
  if (!chosen) return std::nullopt;
  const auto& target = table.node(*chosen);
  if (table.in_zone_of(target, staying) > table.in_zone_of(source, staying) ||
      !is_worth_moving(shard.load, source, target, needed)) {
    return std::nullopt;
  }
  return with(std::move(staying), *chosen);
}

/// Returns whether the node has a move to make, even if that must wait for a move limit.
bool unload(load_table& table, const node_load& source, threshold needed, plan& out) {
  bool has_work = false;
  bool has_cooldown = false;
  for (auto* shard : source.shards) {
    const bool is_cooling = is_cooling_down(*shard->record, table.now_ms());
    if ((is_cooling && has_cooldown) || !is_at_rest(table, *shard)) continue;
    const auto voters = lighter_voters(table, *shard, source, needed);
    if (!voters) continue;
    if (is_cooling) {
      has_cooldown = true;
      out.waits.push_back({wait_reason::cooldown, shard->record->id, source.id()});
      continue;
    }
    has_work = true;
    if (!table.try_move(*shard, *voters, move_reason::load, out)) break;
  }
  return has_work;
}

}  // namespace

void plan_layout(load_table& table, plan& out) {
  for (auto& group : table.groups()) {
    const auto& record = *group.record;
    if (is_at_rest(table, group)) {
      if (!is_missing_voter(record)) correct_layout(table, group, out);
    } else if (!group.is_planned && !record.move) {
      // Without a wait, the plan would look final although this group has not been examined.
      if (group.report == nullptr) {
        out.waits.push_back({wait_reason::no_leader, record.id, {}});
      } else if (!record.is_converged) {
        out.waits.push_back({wait_reason::move_in_progress, record.id, {}});
      }
    }
  }
}

void plan_load(load_table& table, plan& out) {
  std::vector<const node_load*> nodes;
  for (const auto& node : table.nodes()) {
    if (node.is_available()) nodes.push_back(&node);
  }
  std::ranges::sort(nodes, {}, [](const node_load* node) {
    return std::pair{-node->load_per_weight(), node->id()};
  });
  const auto needed = threshold_of(table);
  bool has_work = false;
  for (const auto* source : nodes) {
    const double load = source->load_per_weight();
    if (load <= needed.ratio * nodes.back()->load_per_weight()) break;
    // Nodes that are still being filled must not pass shards on to each other.
    if (has_work && load < table.mean_load_per_weight()) break;
    if (unload(table, *source, needed, out)) has_work = true;
  }
}

}  // namespace troupe::placement
