// Whether every group keeps a quorum of working replicas without a node.
#include <algorithm>

#include "cluster/health/checks.hpp"
#include "codec/group_name.hpp"
#include "raft/rescue.hpp"

namespace troupe::health {
namespace {

/// As for the promotion of a learner.
constexpr std::uint64_t voter_lag_max = 1'024;

/// One group, from its leader's report, or else from what its leader told the planner.
class group_quorum {
 public:
  group_quorum(const survey& seen, const cluster_picture& cluster, const std::string& name)
      : seen_(seen), cluster_(cluster), name_(name) {
    if (const auto* placed = lookup(cluster.placement().groups, name)) placed_ = *placed;
    for (const auto* node : cluster.nodes()) {
      const auto* replica = lookup(node->replicas, name);
      if (replica == nullptr) continue;
      replicas_.push_back(replica);
      placed_.app = replica->app;
    }
    const auto* leader = cluster.leader_of(name);
    if (leader == nullptr) return;
    placed_.leader = leader->leader;
    placed_.peers = leader->peers;
    placed_.caught_up.clear();
    for (const auto& [id, member] : leader->progress) {
      const bool is_close =
          !member.match.is_none() && member.match + voter_lag_max >= leader->commit;
      if (id == leader->leader || (member.responds && is_close)) placed_.caught_up.push_back(id);
    }
  }

  /// What an operator would remove: the app of a shard, or else the group.
  [[nodiscard]] const std::string& owner() const {
    return placed_.app.empty() ? name_ : placed_.app;
  }

  /// Whether a rollout that removes the group has reached one of its voters.
  [[nodiscard]] bool is_being_removed() const { return !running_without_program().empty(); }

  [[nodiscard]] std::optional<stop_obstacle> obstacle_to(node_id stopped) const {
    if (is_without_program(stopped)) return std::nullopt;
    if (placed_.leader.is_none()) return without_leader(stopped);
    // The leader may switch to the desired voters at any moment, so both sets must survive.
    const raft::configuration desired{placed_.voters, {}, {}, {}};
    for (const auto* peers : {&placed_.peers, &desired}) {
      if (peers->is_voter(stopped) && !survives(*peers, stopped)) {
        return without_quorum(*peers, stopped);
      }
    }
    return std::nullopt;
  }

 private:
  [[nodiscard]] bool is_directory() const { return name_ == codec::directory_group_name; }

  [[nodiscard]] bool is_without_program(node_id id) const {
    if (is_directory()) return false;
    if (const auto* node = cluster_.find(id)) {
      const auto* replica = lookup(node->replicas, name_);
      if (replica != nullptr) return has_problem(*replica, start_problem);
      return !node->apps.contains(placed_.app);
    }
    const auto* app = lookup(cluster_.placement().apps, placed_.app);
    return app != nullptr && std::ranges::count(app->hosts, id) == 0;
  }

  /// According to the directory and the leader, or without a leader to any replica.
  [[nodiscard]] node_set known_voters() const {
    node_set voters(placed_.possible_voters.begin(), placed_.possible_voters.end());
    const auto add = [&voters](const raft::configuration& peers) {
      for (const auto id : peers.members()) {
        if (peers.is_voter(id)) voters.insert(id);
      }
    };
    if (!placed_.leader.is_none()) {
      add(placed_.peers);
      return voters;
    }
    for (const auto* replica : replicas_) add(replica->peers);
    return voters;
  }

  [[nodiscard]] node_set running_without_program() const {
    auto voters = known_voters();
    std::erase_if(voters, [this](node_id id) {
      return cluster_.state_of(id) != node_state::up || !is_without_program(id);
    });
    return voters;
  }

  /// Whether the survey has no report from the node, although it asked for one.
  [[nodiscard]] bool is_unknown(node_id id) const { return seen_.missing.contains(id); }

  [[nodiscard]] service service_of(node_id id) const {
    const auto* placed = lookup(cluster_.placement().nodes, id);
    if (std::ranges::count(placed_.caught_up, id) == 0 || (placed != nullptr && placed->is_down)) {
      return service::none;
    }
    if (const auto* node = cluster_.find(id)) return cluster_.service_of(*node, name_);
    const bool is_excluded = is_unknown(id) || cluster_.is_outsider(id) || is_without_program(id);
    return is_excluded ? service::none : service::works;
  }

  [[nodiscard]] bool reaches(node_id from, node_id to) const {
    const auto* node = cluster_.find(from);
    const auto* link = node == nullptr ? nullptr : lookup(node->links, to);
    return link == nullptr || *link;
  }

  /// Some voter must be linked to a majority. A replica whose processor has a fault counts only if
  /// the stopped one is no better: otherwise a fix could never be deployed.
  [[nodiscard]] bool survives(const raft::configuration& peers, node_id stopped) const {
    const bool may_work =
        cluster_.find(stopped) == nullptr && cluster_.state_of(stopped) == node_state::up;
    const auto needed = may_work ? service::works : std::max(service::votes, service_of(stopped));
    auto left = peers.members();
    std::erase_if(left, [&](node_id id) {
      return id == stopped || !peers.is_voter(id) || service_of(id) < needed;
    });
    return std::ranges::any_of(left, [&](node_id leader) {
      auto absent = peers.members();
      std::erase_if(absent, [&](node_id id) {
        return std::ranges::count(left, id) > 0 && reaches(leader, id) && reaches(id, leader);
      });
      return raft::has_quorum_without(peers, absent);
    });
  }

  [[nodiscard]] stop_obstacle without_quorum(const raft::configuration& peers,
                                             node_id stopped) const {
    stop_obstacle found{name_, stopped, "no_quorum",
                        "without " + node_name(stopped) +
                            ", no majority of the voters is up to date, working and connected"};
    for (const auto id : peers.members()) {
      if (id == stopped || !is_unknown(id) || cluster_.state_of(id) != node_state::up) continue;
      found.reason = "unknown";
      found.message += "; " + node_name(id) + " has not reported";
    }
    found.message += advice_on_removal();
    return found;
  }

  [[nodiscard]] std::optional<stop_obstacle> without_leader(node_id stopped) const {
    const auto is_founded = [](const auto* r) { return !has_problem(*r, "not_founded"); };
    // A processor that no program has any more keeps its record in the directory.
    if (placed_.app.empty() && !is_directory() && std::ranges::none_of(replicas_, is_founded)) {
      return std::nullopt;
    }
    const auto voters = known_voters();
    node_id leader;
    for (const auto* replica : replicas_) {
      if (cluster_.find(replica->leader) == nullptr) leader = std::max(leader, replica->leader);
    }
    // If no replica knows the voters, the node may be one.
    if (!voters.empty() && !voters.contains(stopped)) return std::nullopt;
    if (!leader.is_none()) {
      return stop_obstacle{name_, stopped, "unknown",
                           "its leader, " + node_name(leader) + ", has not reported"};
    }
    return stop_obstacle{name_, stopped, "no_leader",
                         "the group has no leader" + advice_on_removal()};
  }

  [[nodiscard]] std::string advice_on_removal() const {
    const auto without = running_without_program();
    if (without.empty()) return {};
    return "; it does not run on " + node_names(without) +
           ". If you are removing it on purpose, add --ignore " + owner();
  }

  const survey& seen_;
  const cluster_picture& cluster_;
  const std::string& name_;
  placed_group placed_;
  std::vector<const replica_report*> replicas_;
};

/// Nothing copies a group that no node runs, so each replaced disk destroys one replica. A
/// group that still runs somewhere is no obstacle, or a rollout could not be taken back.
void add_unregistered(const cluster_picture& cluster, const node_set& candidates,
                      const std::set<std::string>& ignored, std::vector<stop_obstacle>& out) {
  auto passed = ignored;
  for (const auto id : candidates) {
    const auto* node = cluster.find(id);
    if (node == nullptr) continue;
    for (const auto& [name, stored] : node->unregistered) {
      const auto& owner = stored.app.empty() ? name : stored.app;
      const auto runs = [&group = name](const node_report* other) {
        return other->replicas.contains(group);
      };
      if (std::ranges::any_of(cluster.nodes(), runs) || !passed.insert(owner).second) continue;
      out.push_back({owner, id, "unregistered",
                     node_name(id) +
                         " stores it, but no node runs it, so a new disk would not get a copy. "
                         "Remove it, or add --ignore " +
                         owner});
    }
  }
}

}  // namespace

std::optional<stop_verdict> check_stop(const survey& seen, node_id node,
                                       const std::set<std::string>& ignored) {
  const cluster_picture cluster(seen);
  const auto& placement = cluster.placement();
  node_set all;
  for (const auto& [id, state] : cluster.states()) all.insert(id);
  for (const auto& [id, placed] : placement.nodes) all.insert(id);
  if (cluster.nodes().empty()) {
    return stop_verdict{0, {{{}, node, "unknown", "no member of the cluster has reported"}}};
  }
  if (!node.is_none() && !all.contains(node)) return std::nullopt;

  stop_verdict result{all.size(), {}};
  const auto candidates = node.is_none() ? all : node_set{node};
  for (const auto& name : cluster.all_groups()) {
    const group_quorum group(seen, cluster, name);
    if (ignored.contains(group.owner()) && group.is_being_removed()) continue;
    for (const auto id : candidates) {
      auto obstacle = group.obstacle_to(id);
      if (!obstacle) continue;
      result.obstacles.push_back(*std::move(obstacle));
      break;
    }
  }
  add_unregistered(cluster, candidates, ignored, result.obstacles);
  // Only the nodes that are already too new may restart, so that they can go back.
  for (const auto& [app, runs] : find_unsupported_runs(cluster)) {
    for (const auto id : candidates) {
      if (runs.nodes.contains(id)) continue;
      result.obstacles.push_back({app, id, "workflow_version",
                                  "unfinished workflow runs have version " +
                                      std::to_string(runs.version) + ", which the program of " +
                                      node_names(runs.nodes) + " does not support"});
      break;
    }
  }
  // A stale directory may not know all groups that depend on a node.
  if (!placement.is_current && result.obstacles.empty()) {
    result.obstacles.push_back(
        {std::string(codec::directory_group_name), {}, "no_leader", "the group has no leader"});
  }
  return result;
}

}  // namespace troupe::health
