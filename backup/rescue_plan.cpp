#include "backup/rescue_plan.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "cluster/planning/kind_rules.hpp"

namespace troupe::groups {
namespace {

using placement::node_list;

/// Of a joint configuration, the voters of both halves stay voters.
raft::configuration without_lost(const placement::directory& state,
                                 const raft::configuration& peers, const node_list& lost) {
  raft::configuration left;
  for (const auto id : peers.members()) {
    if (placement::has(lost, id) || !state.nodes.contains(id)) continue;
    (peers.is_voter(id) ? left.voters : left.learners).push_back(id);
  }
  return left;
}

/// The planner corrects zones and load later. `turn` spreads several shards meanwhile. If a kind's
/// zones have no node left, the voter is one that the directory rejects with that cause.
node_list voters_of_recreated(const placement::directory& state, const std::string& app,
                              const node_list& reached, std::size_t turn) {
  node_list able;
  for (const auto& [id, node] : state.nodes) {
    if (placement::has(reached, id) && !node.is_draining && node.can_host(state.apps.at(app))) {
      able.push_back(id);
    }
  }
  node_list voters;
  for (std::size_t i = 0; i < able.size() && voters.size() < state.replicas_of(app); ++i) {
    const auto id = able[(turn + i) % able.size()];
    if (!state.is_misplaced(app, id, voters)) voters = placement::with(std::move(voters), id);
  }
  if (voters.empty() && !able.empty()) voters = {able[turn % able.size()]};
  return voters;
}

}  // namespace

cluster_remains find_remains(const placement::directory& state,
                             const std::vector<surviving_replica>& replicas) {
  std::map<raft::group_id, surviving_group> by_id;
  for (const auto& replica : replicas) {
    if (state.removal_of(replica.group, replica.created)) continue;
    if (!replica.peers.contains(replica.node)) continue;
    auto& group = by_id.try_emplace(replica.group, surviving_group{replica}).first->second;
    if (group.best.log_end < replica.log_end) group.best = replica;
    if (replica.is_running) group.nodes = placement::with(std::move(group.nodes), replica.node);
  }
  cluster_remains remains;
  for (const auto& [id, record] : state.groups) {
    if (const auto found = by_id.extract(id)) {
      remains.known.emplace(record.name, std::move(found.mapped()));
    } else if (record.is_placed()) {
      remains.without_survivors.emplace(record.name, record.possible_voters);
    }
  }
  for (const auto& [id, group] : by_id) {
    // A name that the directory has given to another group cannot be adopted.
    if (!state.group_ids.contains(group.best.name) && !group.nodes.empty()) {
      remains.unknown.emplace(group.best.name, group);
    }
  }
  return remains;
}

std::vector<placement::command> commands_after_rescue(
    const placement::directory& state, const cluster_remains& remains, const rescue_choices& chosen,
    const node_list& reached, const std::function<raft::group_id()>& new_id) {
  const std::set<std::string_view> adopted(chosen.adopted.begin(), chosen.adopted.end());
  const std::set<std::string_view> recreated(chosen.recreated.begin(), chosen.recreated.end());
  std::vector<placement::command> commands;
  const auto adopt = [&](const std::string& name, const surviving_replica& best) {
    auto peers = without_lost(state, best.peers, chosen.lost);
    if (peers.voters.empty()) return;
    commands.emplace_back(placement::adopt_group{best.group, name, std::move(peers), best.app});
  };
  for (const auto& [name, group] : remains.known) adopt(name, group.best);
  for (const auto& [name, group] : remains.unknown) {
    if (adopted.contains(name)) adopt(name, group.best);
  }
  for (const auto& [name, nodes] : remains.without_survivors) {
    if (!recreated.contains(name)) continue;
    const auto& old = state.groups.at(state.group_ids.at(name));
    const auto id = state.is_kind(old.app) ? id_for_restore(old.id, new_id()) : new_id();
    commands.emplace_back(placement::recreate_shard{
        old.id, {id, voters_of_recreated(state, old.app, reached, commands.size())}});
  }
  return commands;
}

}  // namespace troupe::groups
