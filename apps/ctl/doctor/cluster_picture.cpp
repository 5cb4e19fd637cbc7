#include "apps/ctl/doctor/cluster_picture.hpp"

#include <algorithm>
#include <utility>

namespace troupe::apps::doctor {
namespace {

constexpr std::uint64_t entries_behind_max = 10'000;

bool has_problem(const nlohmann::json& group, std::initializer_list<const char*> kinds) {
  const auto problems = problems_of(group);
  return std::ranges::any_of(kinds, [&](const char* kind) {
    return std::any_of(problems.begin(), problems.end(),
                       [kind](const auto& problem) { return problem.at("kind") == kind; });
  });
}

bool lists(const nlohmann::json& group, std::uint64_t id, bool is_active) {
  const auto& members = group.at("members");
  return std::any_of(members.begin(), members.end(), [&](const auto& member) {
    return member.at("id") == id && member.at("active") == is_active;
  });
}

/// Whether some leader gets responses from `working` and none from `failing`.
bool works_without(const examination& seen, std::uint64_t working, std::uint64_t failing) {
  return std::ranges::any_of(seen.nodes, [&](const examined_node& node) {
    return std::any_of(node.groups.begin(), node.groups.end(), [&](const auto& group) {
      return group.at("role") == "leader" && lists(group, working, true) &&
             lists(group, failing, false);
    });
  });
}

bool has_majority_without(const nlohmann::json& group, std::uint64_t id) {
  std::size_t voters = 0;
  std::size_t responding = 0;
  for (const auto& member : group.at("members")) {
    if (member.at("voter") != true) continue;
    ++voters;
    if (member.at("id") != id && member.at("active") == true) ++responding;
  }
  return 2 * responding > voters;
}

}  // namespace

nlohmann::json problems_of(const nlohmann::json& group) {
  return group.value("problems", nlohmann::json::array());
}

const nlohmann::json* replica_of(const examined_node& node, const std::string& group) {
  for (const auto& replica : node.groups) {
    if (replica.at("name") == group) return &replica;
  }
  return nullptr;
}

bool has_data(const examined_node& node) {
  return !node.unregistered.empty() ||
         std::any_of(node.groups.begin(), node.groups.end(),
                     [](const auto& group) { return group.value("last", std::uint64_t{0}) > 0; });
}

bool is_removed(const examined_node& node) {
  return std::ranges::any_of(
      node.not_ready, [](const std::string& reason) { return reason.ends_with(": removed"); });
}

bool waits_to_be_added(const examined_node& node) {
  return std::ranges::any_of(node.not_ready, [](const std::string& reason) {
    return reason.find(": waits to be added") != std::string::npos;
  });
}

cluster_picture::cluster_picture(const examination& seen) {
  if (!seen.placement.is_null()) {
    is_placed_ = seen.placement.at("mode") != "disabled";
    for (const auto& group : seen.placement.at("groups")) {
      if (group.at("app").is_string()) shards_.emplace(group.at("name"), group.at("app"));
    }
  }
  find_outsiders(seen);
  for (const auto& node : seen.nodes) {
    const bool is_outside = std::ranges::any_of(outsiders_, [&](const outsider& o) {
      return o.id == node.id && (o.reason != "clone" || o.address == node.address);
    });
    if (!is_outside) nodes_.push_back(&node);
  }
  for (const auto* node : nodes_) {
    for (const auto& group : node->groups) {
      if (group.at("role") == "leader") note_members(group);
    }
  }
}

/// Nodes of different clusters reject each other, so the direction of a rejection does not show
/// which one is the outsider. A leader that works with only one of the two does.
void cluster_picture::find_outsiders(const examination& seen) {
  for (const auto& node : seen.nodes) {
    for (const auto& r : node.rejections) {
      bool is_peer = !r.is_by_peer;
      auto reason = r.reason;
      if (reason != "clone" && works_without(seen, node.id, r.peer)) {
        // A peer that the cluster has not reached yet has no record of this node's data.
        if (r.is_by_peer && reason != "other_cluster") reason = "other";
        is_peer = true;
      } else if (reason != "clone" && works_without(seen, r.peer, node.id)) {
        if (!r.is_by_peer && reason != "other_cluster") reason = "other";
        is_peer = false;
      }
      note_outsider({is_peer ? r.peer : node.id, is_peer ? r.address : node.address,
                     std::move(reason), node_name(node.id) + " reports: " + r.message});
    }
  }
}

/// One entry per process, with the most specific reason that any node gives.
void cluster_picture::note_outsider(outsider found) {
  const auto known = std::ranges::find_if(outsiders_, [&](const outsider& o) {
    const bool has_clone = o.reason == "clone" || found.reason == "clone";
    return o.id == found.id && (!has_clone || o.address == found.address);
  });
  if (known == outsiders_.end()) {
    outsiders_.push_back(std::move(found));
  } else if (known->reason == "other" && found.reason != "other") {
    *known = std::move(found);
  }
}

void cluster_picture::note_members(const nlohmann::json& group) {
  const auto name = group.at("name").get<std::string>();
  const bool is_placed_shard = is_placed_ && group.contains("app");
  if (!is_placed_shard) led_.insert(name);
  for (const auto& member : group.at("members")) {
    // The target of a move; check_placement() reports the move if it is stuck.
    if (is_placed_shard && member.at("voter") != true) continue;
    auto& report = members_[member.at("id").get<std::uint64_t>()];
    report.address = member.at("address").get<std::string>();
    report.groups.insert(name);
    if (member.at("voter") != true && !is_placed_) report.votes_everywhere = false;
    const auto& match = member.at("match");
    if (member.at("active") == false) {
      report.unresponsive.push_back(name);
    } else if (match.is_number() &&
               match.get<std::uint64_t>() + entries_behind_max < group.at("commit")) {
      report.lagging.push_back(name);
    } else if (member.at("voter") == false && !is_placed_) {
      report.learner.push_back(name);
    }
  }
}

const examined_node* cluster_picture::find(std::uint64_t id) const {
  const auto found = std::ranges::find(nodes_, id, &examined_node::id);
  return found == nodes_.end() ? nullptr : *found;
}

bool cluster_picture::is_complete_without(std::uint64_t id) const {
  // The endpoints may include another cluster, whose leaders say nothing about this one's data.
  const auto is_known_to = [](const examined_node* other, const examined_node* leader) {
    return !has_data(*other) || is_removed(*other) ||
           std::any_of(leader->groups.begin(), leader->groups.end(), [&](const auto& group) {
             const auto members = group.value("members", nlohmann::json::array());
             return std::any_of(members.begin(), members.end(), [&](const auto& member) {
               return member.at("id") == other->id && member.at("address") == other->address;
             });
           });
  };
  std::set<std::string> missing;
  std::set<std::string> complete;
  // No examined node may hold a shard at all.
  for (const auto& [name, app] : shards_) missing.insert(name);
  for (const auto* node : nodes_) {
    const bool may_vouch = node->id != id && std::ranges::all_of(nodes_, [&](const auto* other) {
                             return other->id == id || is_known_to(other, node);
                           });
    for (const auto& group : node->groups) {
      if (has_problem(group, {"not_founded"})) continue;
      const bool is_intact = may_vouch && group.at("role") == "leader" &&
                             has_majority_without(group, id) &&
                             !has_problem(group, {"conflict", "diverged", "no_majority"});
      (is_intact ? complete : missing).insert(group.at("name").get<std::string>());
    }
  }
  return !complete.empty() && std::ranges::includes(complete, missing);
}

}  // namespace troupe::apps::doctor
