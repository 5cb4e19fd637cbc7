// One finding per node with a membership problem, with a remedy that works in the diagnosed state.
#include <algorithm>
#include <iterator>

#include "apps/ctl/doctor/cluster_picture.hpp"

namespace troupe::apps::doctor {
namespace {

constexpr const char* no_complete_copy =
    "keep every data directory: the examined nodes have no complete copy without it";

std::string member_command(const char* verb, std::uint64_t id, const std::string& rest = {}) {
  return std::string("troupectl member ") + verb + " " + std::to_string(id) +
         (rest.empty() ? "" : " " + rest);
}

std::string add_command_for(std::uint64_t id, const std::string& address) {
  return member_command("add", id, address + " --promote");
}

/// The command that gives an empty node a vote, whether or not the cluster still lists it.
std::string admit_command(const cluster_picture& cluster, std::uint64_t id,
                          const std::string& address) {
  const auto member = cluster.members().find(id);
  if (member == cluster.members().end()) return add_command_for(id, address);
  if (member->second.votes_everywhere) return member_command("replace", id, address);
  return member_command("remove", id) + "; then: " + add_command_for(id, address);
}

// ---- rejected nodes ----------------------------------------------------------------------------

std::string remedy_for_outsider(const outsider& o, const cluster_picture& cluster) {
  if (o.reason == "clone") {
    return "stop the process at " + o.address +
           ", and do not start it again: systemctl stop troupe";
  }
  if (o.reason == "old_level") return "run the same release on it as on the other nodes";
  const auto member = cluster.members().find(o.id);
  const bool is_member = member != cluster.members().end();
  if (!cluster.is_complete_without(o.id)) {
    return std::string(no_complete_copy) + ". If it has another directory from this cluster, " +
           "start it with that one, and list all nodes in --endpoints";
  }
  const auto address = o.address.empty() && is_member ? member->second.address : o.address;
  const auto admit = admit_command(cluster, o.id, address);
  if (o.reason == "lost_data") {
    return "start it with its previous data directory if that still exists; if not, the other "
           "nodes have all data: " +
           admit;
  }
  const auto leave = is_member ? "; if it does not belong here: " + member_command("remove", o.id)
                               : "; if it does not belong here, stop it";
  if (o.reason == "other") {
    return "check its --cluster, --members and TLS settings, and read its log" + leave;
  }
  return std::string("this cluster has no copy of that node's data. To use the node here, ") +
         restart_empty + ", then: " + admit + leave;
}

std::string fault_of_outsider(const outsider& o) {
  const auto who = node_name(o.id) + (o.address.empty() ? "" : " at " + o.address);
  if (o.reason == "clone") return who + " is a second process with that node's data";
  if (o.reason == "lost_data") return who + " does not have the data that it had as a member";
  if (o.reason == "other_cluster") return who + " belongs to another cluster of the same name";
  if (o.reason == "not_member") return who + " is not a member but keeps connecting";
  return who + " is not connected; " + o.message;
}

/// An older node reports only texts, one of which advises either side to discard its data.
void check_older_rejections(const examined_node& node, findings& out) {
  for (const auto& text : node.conflicts) {
    out.push_back({"refused",
                   node_name(node.id) + " reports: " + text.substr(0, text.find(": start it with")),
                   "keep every data directory, and read the logs of both nodes"});
  }
}

// ---- members -----------------------------------------------------------------------------------

/// Leaves out the groups for which check_processors() explains the member's state.
std::vector<std::string> unexplained(std::vector<std::string> groups, const examined_node* node) {
  if (node == nullptr || node->groups.empty()) return groups;
  std::set<std::string> without_problem;
  for (const auto& replica : node->groups) {
    if (problems_of(replica).empty()) without_problem.insert(replica.at("name").get<std::string>());
  }
  std::erase_if(groups, [&](const std::string& group) { return !without_problem.contains(group); });
  return groups;
}

std::string remedy_for_unresponsive(std::uint64_t id, const cluster_picture& cluster) {
  if (cluster.find(id) != nullptr) {
    return "it is running: check that the other nodes can reach this address";
  }
  if (!cluster.is_complete_without(id)) return std::string("start it, and ") + no_complete_copy;
  return "start it. The other nodes have all data, so its disk can be replaced as in "
         "docs/how-to/change-membership.md; if it is permanently lost: " +
         member_command("remove", id);
}

void check_member(std::uint64_t id, const member_report& report, const cluster_picture& cluster,
                  findings& out) {
  const auto* node = cluster.find(id);
  const auto note = [&](const char* what, const std::vector<std::string>& all, std::string remedy) {
    const auto groups = unexplained(all, node);
    if (groups.empty()) return false;
    out.push_back({"member", node_name(id) + " at " + report.address + what + first_few(groups),
                   std::move(remedy)});
    return true;
  };
  // A node that does not respond cannot be added or promoted.
  if (note(" does not respond to the leader of ", report.unresponsive,
           remedy_for_unresponsive(id, cluster))) {
    return;
  }
  std::vector<std::string> missing;
  std::ranges::set_difference(cluster.led_groups(), report.groups, std::back_inserter(missing));
  const auto add = add_command_for(id, report.address);
  note(" lags in ", report.lagging,
       "check its disk and network if the lag does not shrink: troupectl top");
  note(" is not a voter in ", report.learner, "if it should be: " + add);
  note(" is not a member of ", missing,
       add + "; or, if it was being removed: " + member_command("remove", id));
}

// ---- readiness ---------------------------------------------------------------------------------

bool mentions(const std::vector<std::string>& reasons, std::string_view text) {
  return std::ranges::any_of(
      reasons, [text](const std::string& reason) { return reason.find(text) != reason.npos; });
}

/// The voters of the node's leaderless groups that do not run with their data.
node_set absent_voters(const examined_node& node, const cluster_picture& cluster) {
  node_set absent;
  for (const auto& group : node.groups) {
    if (!group.at("leader").is_null()) continue;
    for (const auto& member : group.at("members")) {
      const auto id = member.at("id").get<std::uint64_t>();
      const auto* other = cluster.find(id);
      if (member.at("voter") == true && (other == nullptr || waits_to_be_added(*other))) {
        absent.insert(id);
      }
    }
  }
  return absent;
}

std::string remedy_for_no_leader(const examined_node& node, const std::vector<std::string>& reasons,
                                 const cluster_picture& cluster) {
  if (cluster.is_complete_without(node.id)) {
    return "the other nodes have leaders: check the network between them and this node";
  }
  const auto absent = absent_voters(node, cluster);
  const auto start = "start " + node_names(absent) + " with their existing data";
  if (mentions(reasons, "(a copy): no leader")) {
    return (absent.empty() ? "every voter is running" : start) +
           ". To go back to earlier data, use troupectl restore on new nodes; to continue with the "
           "copy "
           "and lose later writes: touch DATA-DIR/accept-copy, and restart";
  }
  if (absent.empty()) {
    return "every voter is running: check that they can reach each other's addresses";
  }
  return start +
         ", and list all nodes in --endpoints; only if that data is permanently lost, giving up "
         "the writes that no other node has: troupectl rescue";
}

std::string remedy_for_unready(const examined_node& node, const std::vector<std::string>& reasons,
                               const cluster_picture& cluster) {
  if (is_removed(node) || waits_to_be_added(node)) {
    const bool has_other_name = std::ranges::any_of(cluster.nodes(), [&](const auto* other) {
      return has_data(*other) && other->settings.contains("cluster") &&
             node.settings.contains("cluster") &&
             other->settings.at("cluster") != node.settings.at("cluster");
    });
    if (has_other_name) {
      return "it can be added once its --cluster matches that of the nodes with data";
    }
    if (!cluster.is_complete_without(node.id)) {
      return "it can be added only while all groups have leaders among the --endpoints";
    }
    const auto admit = admit_command(cluster, node.id, node.address);
    if (!is_removed(node)) return "stop it, or: " + admit;
    // A rescue may have removed it, and then its log contradicts the cluster's.
    return std::string("stop it; or, to add it again, ") + restart_empty + ", then: " + admit;
  }
  if (mentions(reasons, ": no leader")) return remedy_for_no_leader(node, reasons, cluster);
  if (mentions(reasons, ": waits for node")) {
    return "start the missing nodes, with the same node ids in --members: systemctl start troupe";
  }
  return "if this persists, read its log: journalctl -u troupe";
}

void check_readiness(const examined_node& node, const cluster_picture& cluster, findings& out) {
  auto reasons = node.not_ready;
  std::erase_if(reasons, [&node](const std::string& reason) {
    const auto* replica = replica_of(node, reason.substr(0, reason.find(": ")));
    const auto is_explained = [&reason](const nlohmann::json& app) {
      return app.at("problem").is_string() &&
             reason.ends_with(app.at("problem").get<std::string>());
    };
    return (replica != nullptr && !problems_of(*replica).empty()) ||
           std::any_of(node.apps.begin(), node.apps.end(), is_explained);
  });
  if (reasons.empty()) return;
  out.push_back({"not ready", node_name(node.id) + ": " + first_few(reasons),
                 remedy_for_unready(node, reasons, cluster)});
}

}  // namespace

void check_membership(const examination& seen, const cluster_picture& cluster, findings& out) {
  node_set explained;
  for (const auto& o : cluster.outsiders()) {
    if (o.reason != "clone") explained.insert(o.id);
    // An empty node needs no new directory, only to be added.
    const auto empty = std::ranges::find_if(seen.nodes, [&](const examined_node& node) {
      return node.id == o.id && o.reason == "not_member" && waits_to_be_added(node);
    });
    if (empty != seen.nodes.end()) {
      check_readiness(*empty, cluster, out);
    } else {
      out.push_back({"refused", fault_of_outsider(o), remedy_for_outsider(o, cluster)});
    }
  }
  for (const auto* node : cluster.nodes()) {
    check_older_rejections(*node, out);
    const auto member = cluster.members().find(node->id);
    const bool is_outside = waits_to_be_added(*node) || is_removed(*node);
    const bool takes_part = member != cluster.members().end() &&
                            member->second.unresponsive.size() < member->second.groups.size();
    // A node that takes part in some groups is half added or half removed: see check_member().
    if (is_outside && takes_part) continue;
    if (is_outside) explained.insert(node->id);
    check_readiness(*node, cluster, out);
  }
  for (const auto& [id, report] : cluster.members()) {
    if (!explained.contains(id)) check_member(id, report, cluster, out);
  }
}

}  // namespace troupe::apps::doctor
