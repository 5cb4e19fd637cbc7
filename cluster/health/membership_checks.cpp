// One finding per node with a membership problem, with a remedy that works in the diagnosed state.
#include <algorithm>
#include <iterator>

#include "cluster/health/checks.hpp"
#include "codec/group_name.hpp"
#include "codec/status_texts.hpp"

namespace troupe::health {
namespace {

constexpr const char* no_complete_copy =
    "keep every data directory: the examined nodes have no complete copy without it";

/// Continues the last option with the commands that give an empty node a vote, whether or not the
/// cluster still lists it.
remedy& admit(remedy& fix, std::string_view words, const cluster_picture& cluster, node_id id,
              const std::string& address) {
  const step add{action::add_member, id, {}, address};
  const auto* member = lookup(cluster.members(), id);
  if (member == nullptr) return fix.then(words, add);
  if (member->votes_everywhere) return fix.then(words, {action::replace_member, id, {}, address});
  return fix.then(words, {action::remove_member, id}).then("; then: ", add);
}

// ---- rejected nodes ----------------------------------------------------------------------------

remedy remedy_for_outsider(const outsider& o, const cluster_picture& cluster) {
  const auto* member = lookup(cluster.members(), o.id);
  const auto address = o.address.empty() && member != nullptr ? member->address : o.address;
  const step stop{action::stop_node, o.id, {}, address};
  const step empty{action::restart_empty, o.id};
  remedy fix;
  if (o.is_second_process) {
    return fix.offer(
        "stop the process at " + address + ", and do not start it again: systemctl stop troupe",
        stop);
  }
  if (o.reason == "given_up") {
    fix.offer("stop it; its data may include later writes. ", stop);
    fix.offer(std::string("To use the node again, ") + restart_empty, empty);
    return admit(fix, ", then on the rescued cluster: ", cluster, o.id, address);
  }
  if (o.reason == "old_level") {
    return fix.offer("run the same release on it as on the other nodes",
                     {action::fix_program, o.id});
  }
  if (o.reason == "disputed") {
    return fix.ctl(
        "keep every data directory. If that node was rescued, the others are a second cluster and "
        "must stop; to find out, list all nodes in TROUPE_ENDPOINTS and run: ",
        {"doctor"});
  }
  if (!cluster.is_complete_without(o.id)) {
    return fix.say(no_complete_copy)
        .offer(". If it has another directory from this cluster, start it with that one",
               {action::start_node, o.id})
        .say(", and list all nodes in --endpoints");
  }
  if (o.reason == "lost_data") {
    fix.offer("start it with its previous data directory if that still exists",
              {action::start_node, o.id});
    fix.options.emplace_back();
    return admit(fix, "; if not, the other nodes have all data: ", cluster, o.id, address);
  }
  if (o.reason == "other") {
    fix.say("check its --cluster, --members and TLS settings, and read its log");
  } else {
    fix.say("this cluster has no copy of that node's data. To use the node here, ");
    admit(fix.offer(restart_empty, empty), ", then: ", cluster, o.id, address);
  }
  return member == nullptr
             ? fix.offer("; if it does not belong here, stop it", stop)
             : fix.offer("; if it does not belong here: ", {action::remove_member, o.id});
}

std::string fault_of_outsider(const outsider& o, const survey& seen) {
  const auto who = node_name(o.id) + (o.address.empty() ? "" : " at " + o.address);
  if (o.reason == "given_up") {
    const bool has_stopped = std::ranges::any_of(
        seen.nodes, [&o](const auto& node) { return node.id == o.id && is_fenced(node); });
    return who + " was given up by a rescue, and " +
           (has_stopped ? "has stopped serving" : "may accept writes as a second cluster");
  }
  if (o.reason == "clone") return who + " is a second process with that node's data; " + o.message;
  if (o.reason == "lost_data") return who + " does not have the data that it had as a member";
  if (o.reason == "other_cluster") return who + " belongs to another cluster of the same name";
  if (o.reason == "not_member") return who + " is not a member but keeps connecting";
  if (o.reason == "disputed") return who + " disagrees about the members; " + o.message;
  return who + " is not connected; " + o.message;
}

// ---- members -----------------------------------------------------------------------------------

/// Leaves out the groups for which check_processors() explains the member's state.
std::vector<std::string> unexplained(std::vector<std::string> groups, const node_report* node) {
  if (node == nullptr || node->replicas.empty()) return groups;
  std::erase_if(groups, [node](const std::string& group) {
    const auto* replica = lookup(node->replicas, group);
    return replica == nullptr || replica->is_impaired();
  });
  return groups;
}

remedy remedy_for_unresponsive(node_id id, const cluster_picture& cluster) {
  remedy fix;
  if (cluster.state_of(id) == node_state::up) {
    return fix.offer("it is running: check that the other nodes can reach this address",
                     {action::fix_network, id});
  }
  for (const auto* other : cluster.nodes()) {
    if (address_of(*other, other->id) != cluster.members().at(id).address) continue;
    return fix.offer("it was added with the address of " + node_name(other->id) + ": ",
                     {action::remove_member, id});
  }
  fix.offer("start " + node_name(id), {action::start_node, id});
  if (!cluster.is_complete_without(id)) return fix.say(", and ").say(no_complete_copy);
  return fix.offer(
      ". The other nodes have all data, so its disk can be replaced as in "
      "docs/how-to/nodes.md; if it is permanently lost: ",
      {action::remove_member, id});
}

void check_member(node_id id, const member_report& report, const cluster_picture& cluster,
                  findings& out) {
  const auto kind =
      cluster.state_of(id) == node_state::down ? kind_named("node_down") : kind_named("member");
  const auto note = [&](const char* what, const std::vector<std::string>& all, const remedy& fix) {
    const auto groups = unexplained(all, cluster.find(id));
    if (groups.empty()) return false;
    out.push_back(
        {kind, node_name(id) + " at " + report.address + what + first_few(groups), fix, id});
    return true;
  };
  // A node that does not respond cannot be added or promoted.
  if (!report.unresponsive.empty() &&
      note(" does not respond to the leader of ", report.unresponsive,
           remedy_for_unresponsive(id, cluster))) {
    return;
  }
  std::vector<std::string> missing;
  std::ranges::set_difference(cluster.led_groups(), report.groups, std::back_inserter(missing));
  const step add{action::add_member, id, {}, report.address};
  note(" lags in ", report.lagging,
       remedy().ctl("check its disk and network if the lag does not shrink: ", {"top"}));
  note(" is not a voter in ", report.learner, remedy().offer("if it should be: ", add));
  note(" is not a member of ", missing,
       remedy().offer("", add).offer("; or, if it was being removed: ",
                                     {action::remove_member, id}));
}

// ---- readiness ---------------------------------------------------------------------------------

/// The voters of the node's leaderless groups that do not run with their data, as far as is known.
node_set absent_voters(const node_report& node, const std::vector<std::string>& reasons,
                       const cluster_picture& cluster) {
  node_set voters;
  // No report includes the directory's replica.
  const std::string group(codec::directory_group_name);
  const auto* directory = lookup(cluster.placement().groups, group);
  if (directory != nullptr && std::ranges::contains(reasons, group, subject_of)) {
    voters.insert(directory->possible_voters.begin(), directory->possible_voters.end());
  }
  for (const auto& [name, replica] : node.replicas) {
    if (!replica.leader.is_none()) continue;
    voters.insert(replica.peers.voters.begin(), replica.peers.voters.end());
    voters.insert(replica.peers.outgoing.begin(), replica.peers.outgoing.end());
  }
  std::erase_if(voters, [&cluster](node_id id) {
    const auto* other = cluster.find(id);
    return other == nullptr ? cluster.state_of(id) == node_state::up : !waits_to_be_added(*other);
  });
  return voters;
}

remedy remedy_for_no_leader(const node_report& node, const std::vector<std::string>& reasons,
                            const cluster_picture& cluster) {
  remedy fix;
  const step network{action::fix_network, node.id};
  if (cluster.is_complete_without(node.id)) {
    return fix.offer("the other nodes have leaders: check the network between them and this node",
                     network);
  }
  const auto absent = absent_voters(node, reasons, cluster);
  if (absent.empty()) {
    fix.say("every voter is running");
  } else {
    fix.offer("start " + node_names(absent) + " with their existing data", action::start_node,
              absent);
  }
  if (mentions(reasons, codec::copy_without_leader_mark)) {
    return fix.say(
        ". To go back to earlier data, restore a backup on new nodes; to continue with the copy "
        "and "
        "lose later writes, create the file accept-copy in its data directory, and restart");
  }
  if (absent.empty()) {
    return fix.offer(": check that they can reach each other's addresses", network);
  }
  return fix.offer(", or check the network if they are running", network)
      .offer(
          "; only if that data is permanently lost, giving up the writes that no other node has: ",
          {action::rescue});
}

remedy remedy_for_unready(const node_report& node, const std::vector<std::string>& reasons,
                          const cluster_picture& cluster) {
  if (is_removed(node) || waits_to_be_added(node)) {
    const bool has_other_name = std::ranges::any_of(cluster.nodes(), [&](const auto* other) {
      return has_data(*other) && other->settings.contains("cluster") &&
             node.settings.contains("cluster") &&
             other->settings.at("cluster") != node.settings.at("cluster");
    });
    if (has_other_name) {
      return remedy("it can be added once its --cluster matches that of the nodes with data");
    }
    if (!cluster.is_complete_without(node.id)) {
      return remedy("it can be added only while all groups have leaders among the --endpoints");
    }
    const auto address = address_of(node, node.id);
    remedy fix;
    fix.offer("stop it", {action::stop_node, node.id, {}, address});
    if (!is_removed(node)) {
      fix.options.emplace_back();
      return admit(fix, ", or: ", cluster, node.id, address);
    }
    // A rescue may have removed it, and then its log contradicts the cluster's.
    fix.say("; or, to add it again, ").offer(restart_empty, {action::restart_empty, node.id});
    return admit(fix, ", then: ", cluster, node.id, address);
  }
  if (mentions(reasons, codec::no_leader_mark)) return remedy_for_no_leader(node, reasons, cluster);
  if (mentions(reasons, codec::waits_for_node_mark)) {
    return remedy(
        "start the missing nodes, with the same node ids in --members: systemctl start troupe");
  }
  return remedy("if this persists, read its log: journalctl -u troupe");
}

/// Every leadership transfer leaves its group without a leader for a moment, and nodes start such
/// transfers by themselves.
bool is_election(const node_report& node, const std::string& reason) {
  if (!reason.ends_with(codec::no_leader_mark)) return false;
  const auto group = subject_of(reason);
  if (group == codec::directory_group_name) return node.has_directory_leader;
  const auto* replica = lookup(node.replicas, group);
  return replica != nullptr && (replica->is_electing || !replica->leader.is_none());
}

void check_readiness(const node_report& node, const cluster_picture& cluster, findings& out) {
  auto reasons = node.not_ready;
  // These have findings that say more.
  std::erase_if(reasons, [&node](const std::string& reason) {
    if (is_about_disk(reason)) return true;
    const auto* replica = lookup(node.replicas, subject_of(reason));
    if (replica == nullptr) return false;
    const auto* app = lookup(node.apps, replica->app);
    return (app != nullptr && app->has_schema_conflict && reason.ends_with(app->problem)) ||
           replica->is_impaired();
  });
  // A kind's further groups are only counted, and share the cause of those that are listed.
  const auto listed = reasons;
  std::erase_if(reasons, [&](const std::string& reason) {
    const auto prefix = subject_of(reason) + ':';
    const auto is_open = [&](const std::string& why) {
      return why != reason && why.starts_with(prefix) && !is_election(node, why);
    };
    return reason.ends_with(" more are not ready") && std::ranges::none_of(listed, is_open);
  });
  if (reasons.empty()) return;
  auto evidence = node_name(node.id) + ": " + first_few(reasons);
  if (std::ranges::all_of(reasons, [&](const auto& why) { return is_election(node, why); })) {
    out.push_back({kind_named("election"), std::move(evidence), remedy("wait a second"), node.id});
    return;
  }
  out.push_back({kind_named("not_ready"), std::move(evidence),
                 remedy_for_unready(node, reasons, cluster), node.id});
}

}  // namespace

void check_membership(const survey& seen, const cluster_picture& cluster, findings& out) {
  node_set explained;
  for (const auto& o : cluster.outsiders()) {
    if (!o.is_second_process) explained.insert(o.id);
    // An empty node needs no new directory, only to be added.
    const auto empty = std::ranges::find_if(seen.nodes, [&](const node_report& node) {
      return node.id == o.id && o.reason == "not_member" && waits_to_be_added(node);
    });
    if (empty != seen.nodes.end()) {
      check_readiness(*empty, cluster, out);
    } else {
      out.push_back({o.reason == "given_up" ? kind_named("given_up") : kind_named("rejected"),
                     fault_of_outsider(o, seen), remedy_for_outsider(o, cluster), o.id});
    }
  }
  for (const auto* node : cluster.nodes()) {
    if (waits_to_be_added(*node) || is_removed(*node)) {
      // A node that takes part in some groups is half added or half removed: see check_member().
      const auto* member = lookup(cluster.members(), node->id);
      const auto takes_part = [&](const auto& group) { return !cluster.is_unready(*node, group); };
      if (member != nullptr &&
          std::ranges::any_of(unexplained({member->groups.begin(), member->groups.end()}, node),
                              takes_part)) {
        continue;
      }
      explained.insert(node->id);
    }
    check_readiness(*node, cluster, out);
  }
  for (const auto& [id, report] : cluster.members()) {
    if (!explained.contains(id)) check_member(id, report, cluster, out);
  }
}

}  // namespace troupe::health
