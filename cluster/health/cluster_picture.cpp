#include "cluster/health/cluster_picture.hpp"

#include <algorithm>
#include <utility>

#include "cluster/health/checks.hpp"
#include "codec/group_name.hpp"
#include "codec/status_texts.hpp"
#include "raft/rescue.hpp"

namespace troupe::health {
namespace {

const placement_summary no_placement;

/// The pairs of nodes of which some leader gets responses from the first and none from the second.
std::set<std::pair<node_id, node_id>> working_and_failing(const survey& seen) {
  std::set<std::pair<node_id, node_id>> pairs;
  for (const auto& node : seen.nodes) {
    for (const auto& [name, replica] : node.replicas) {
      for (const auto& [failing, silent] : replica.progress) {
        if (silent.responds) continue;
        for (const auto& [working, other] : replica.progress) {
          if (other.responds) pairs.emplace(working, failing);
        }
      }
    }
  }
  return pairs;
}

/// Whether a group that is on every node has `id` as a member, or as a voter.
bool lists(const node_report& node, node_id id, bool as_voter) {
  return std::ranges::any_of(node.replicas, [&](const auto& each) {
    const auto& peers = each.second.peers;
    return each.second.app.empty() && (as_voter ? peers.is_voter(id) : peers.contains(id));
  });
}

const node_report* report_of_peer(const survey& seen, const rejection_report& rejection) {
  const auto found = std::ranges::find(seen.nodes, rejection.peer, &node_report::id);
  return found == seen.nodes.end() ? nullptr : &*found;
}

bool denies_membership(const rejection_report& rejection) {
  return rejection.reason == "not_member" || rejection.reason == "lost_data";
}

}  // namespace

std::string address_of(const node_report& node, node_id id) {
  const auto* address = lookup(node.addresses, id);
  return address == nullptr ? std::string() : *address;
}

bool has_data(const node_report& node) {
  return !node.unregistered.empty() ||
         std::ranges::any_of(node.replicas, [](const auto& r) { return !r.second.last.is_none(); });
}

bool has_problem(const replica_report& replica, std::string_view kind) {
  return std::ranges::any_of(replica.problems, [kind](const auto& p) { return p.kind == kind; });
}

std::string subject_of(const std::string& reason) {
  return reason.substr(0, std::min(reason.find(": "), reason.find(" (")));
}

bool is_about_disk(const std::string& reason) {
  return reason == disk_full_reason || reason == disk_failing_reason;
}

bool cannot_write(const node_report& node) {
  return node.machine.is_disk_full || std::ranges::any_of(node.not_ready, is_about_disk);
}

bool is_removed(const node_report& node) {
  return std::ranges::any_of(node.not_ready, [](const std::string& reason) {
    return reason.ends_with(codec::removed_mark);
  });
}

bool waits_to_be_added(const node_report& node) {
  return mentions(node.not_ready, codec::waits_to_be_added_mark);
}

bool is_fenced(const node_report& node) {
  return std::ranges::any_of(node.rejections,
                             [](const auto& r) { return r.is_by_peer && r.reason == "given_up"; });
}

std::uint64_t rescues_of(const node_report& node) {
  raft::term highest;
  for (const auto& [name, replica] : node.replicas) {
    if (replica.app.empty()) highest = std::max(highest, replica.term);
  }
  return highest.value() / raft::rescue_term_leap;
}

cluster_picture::cluster_picture(const survey& seen) : placement_(&no_placement) {
  find_given_up(seen);
  find_outsiders(seen);
  find_second_processes(seen);
  for (const auto& node : seen.nodes) {
    if (is_outsider(node.id, address_of(node, node.id))) continue;
    nodes_.push_back(&node);
    for (const auto& reason : node.not_ready) unready_[node.id].insert(subject_of(reason));
    for (const auto& [name, replica] : node.replicas) {
      if (replica.leader != node.id) continue;
      auto& known = leaders_[name];
      if (known == nullptr || known->term < replica.term) known = &replica;
    }
  }
  if (seen.placement && find(seen.placement->source) != nullptr) placement_ = &*seen.placement;
  for (const auto& [name, replica] : leaders_) note_members(*find(replica->leader), name);
  if (placement_->is_enabled && led_.empty()) note_directory_members();
  find_states();
}

/// The nodes that a rescue has left behind may still have leaders, which see the rescued node as
/// the one that fails. So they are set aside before any leader is believed. Without the proof that
/// a rescued node sends, the terms show which side is stale.
void cluster_picture::find_given_up(const survey& seen) {
  for (const auto& node : seen.nodes) {
    for (const auto& r : node.rejections) {
      bool is_stale = r.reason == "given_up";
      const auto* peer = report_of_peer(seen, r);
      if (peer != nullptr && denies_membership(r)) {
        const auto& rejected = r.is_by_peer ? node : *peer;
        const auto& rejecting = r.is_by_peer ? *peer : node;
        is_stale = has_data(rejected) && rescues_of(rejected) < rescues_of(rejecting);
      }
      if (!is_stale) continue;
      note_outsider(r.is_by_peer ? outsider{node.id, address_of(node, node.id), "given_up", {}}
                                 : outsider{r.peer, r.address, "given_up", {}});
    }
  }
}

/// Nodes of different clusters reject each other, so the direction of a rejection does not show
/// which one is the outsider. A leader that works with only one of the two does.
void cluster_picture::find_outsiders(const survey& seen) {
  node_set given_up;
  for (const auto& o : outsiders_) given_up.insert(o.id);
  const auto works_without = working_and_failing(seen);
  for (const auto& node : seen.nodes) {
    for (const auto& r : node.rejections) {
      if (given_up.contains(node.id) || given_up.contains(r.peer)) continue;
      bool is_peer = !r.is_by_peer;
      auto reason = r.reason;
      if (reason != "clone" && works_without.contains({node.id, r.peer})) {
        // A peer that the cluster has not reached yet has no record of this node's data.
        if (r.is_by_peer && reason != "other_cluster") reason = "other";
        // But one that has voted here and now denies it may have been rescued.
        const auto* peer = report_of_peer(seen, r);
        if (r.is_by_peer && denies_membership(r) && lists(node, r.peer, true) &&
            (peer == nullptr || has_data(*peer))) {
          reason = "disputed";
        }
        is_peer = true;
      } else if (reason != "clone" && works_without.contains({r.peer, node.id})) {
        if (!r.is_by_peer && reason != "other_cluster") reason = "other";
        is_peer = false;
      }
      note_outsider({is_peer ? r.peer : node.id, is_peer ? r.address : address_of(node, node.id),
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

/// After a node was replaced or added again elsewhere, its old process may still run. The member
/// must not be judged by it.
void cluster_picture::find_second_processes(const survey& seen) {
  for (auto& o : outsiders_) {
    const auto leads_it_elsewhere = [&](const node_report& node) {
      if (node.id == o.id || o.address.empty() || address_of(node, o.id) == o.address) return false;
      return std::ranges::any_of(node.replicas, [&o](const auto& each) {
        const auto* member = lookup(each.second.progress, o.id);
        return member != nullptr && member->responds;
      });
    };
    o.is_second_process =
        o.reason == "clone" || std::ranges::any_of(seen.nodes, leads_it_elsewhere);
  }
}

bool cluster_picture::is_outsider(node_id id, const std::string& address) const {
  return std::ranges::any_of(outsiders_, [&](const outsider& o) {
    return o.id == id && (!o.is_second_process || o.address == address);
  });
}

void cluster_picture::note_members(const node_report& leader, const std::string& group) {
  const auto& replica = *leader_of(group);
  const bool is_placed = placement_->is_enabled;
  const bool is_placed_shard = is_placed && !replica.app.empty();
  if (!is_placed_shard) led_.insert(group);
  for (const auto& [id, progress] : replica.progress) {
    const bool must_vote = !is_placed && !replica.peers.is_voter(id);
    // The target of a move; check_placement() reports the move if it is stuck.
    if (is_placed_shard && !replica.peers.is_voter(id)) continue;
    auto& report = members_[id];
    if (report.address.empty()) report.address = address_of(leader, id);
    report.groups.insert(group);
    if (must_vote) report.votes_everywhere = false;
    if (!progress.responds) {
      report.unresponsive.push_back(group);
    } else if (progress.match + entries_behind_max < replica.commit) {
      report.lagging.push_back(group);
    } else if (must_vote) {
      report.learner.push_back(group);
    }
  }
}

/// Without a processor, only the directory is on every node, and no report includes its replicas.
void cluster_picture::note_directory_members() {
  const std::string name(codec::directory_group_name);
  const auto* directory = lookup(placement_->groups, name);
  const auto* leader = directory == nullptr ? nullptr : find(directory->leader);
  if (leader == nullptr) return;
  for (const auto id : directory->peers.members()) {
    if (members_.contains(id)) continue;
    auto& report = members_[id] = {address_of(*leader, id), {name}, {}, {}, {}};
    const auto* link = lookup(leader->links, id);
    if (link != nullptr && !*link) report.unresponsive.push_back(name);
  }
}

void cluster_picture::find_states() {
  node_set reached;
  for (const auto* node : nodes_) {
    states_[node->id] = {node_state::up, true, address_of(*node, node->id), node->version,
                         node->commit};
    for (const auto& [id, is_up] : node->links) {
      if (is_up) reached.insert(id);
    }
    for (const auto& [name, replica] : node->replicas) {
      if (node->links.empty()) reached.insert(replica.leader);
    }
  }
  for (const auto& [id, member] : members_) {
    if (member.unresponsive.size() < member.groups.size()) reached.insert(id);
    states_.try_emplace(id, node_verdict{.address = member.address});
  }
  // Only leaders can tell a member from a node that is merely listed in --members.
  for (const auto* node : led_.empty() ? nodes_ : decltype(nodes_){}) {
    for (const auto& [id, at] : node->addresses) {
      states_.try_emplace(id, node_verdict{.address = at});
    }
  }
  for (auto& [id, node] : states_) {
    if (node.has_reported || is_outsider(id)) continue;
    if (reached.contains(id)) {
      node.state = node_state::up;
    } else if (members_.contains(id)) {
      node.state = node_state::down;
    }
  }
}

const node_report* cluster_picture::find(node_id id) const {
  const auto found = std::ranges::find(nodes_, id, &node_report::id);
  return found == nodes_.end() ? nullptr : *found;
}

node_state cluster_picture::state_of(node_id id) const {
  const auto* known = lookup(states_, id);
  return known == nullptr ? node_state::unknown : known->state;
}

const replica_report* cluster_picture::leader_of(const std::string& group) const {
  const auto* found = lookup(leaders_, group);
  return found == nullptr ? nullptr : *found;
}

std::set<std::string> cluster_picture::all_groups() const {
  std::set<std::string> names;
  for (const auto& [name, group] : placement_->groups) names.insert(name);
  for (const auto* node : nodes_) {
    for (const auto& [name, replica] : node->replicas) names.insert(name);
  }
  return names;
}

bool cluster_picture::is_unready(const node_report& node, const std::string& group) const {
  const auto* groups = lookup(unready_, node.id);
  return groups != nullptr && groups->contains(group);
}

/// A link that is up says nothing about a replica, and an idle leader does not notice that one has
/// gone. So the node's own report decides.
service cluster_picture::service_of(const node_report& node, const std::string& group) const {
  if (cannot_write(node)) return service::none;
  if (group != codec::directory_group_name) {
    const auto* replica = lookup(node.replicas, group);
    if (replica == nullptr || !replica->is_available || replica->leader.is_none() ||
        has_problem(*replica, "conflict")) {
      return service::none;
    }
    const auto is_fault = [](const auto& problem) { return problem.impairs_replica(); };
    if (std::ranges::any_of(replica->problems, is_fault)) return service::votes;
  }
  return is_unready(node, group) ? service::votes : service::works;
}

bool cluster_picture::has_majority_without(const std::string& group, node_id id) const {
  const auto& leader = *leader_of(group);
  auto absent = leader.peers.members();
  std::erase_if(absent, [&](node_id member) {
    const auto* progress = lookup(leader.progress, member);
    const auto* node = find(member);
    return member != id && progress != nullptr && progress->responds &&
           (node == nullptr || service_of(*node, group) != service::none);
  });
  return raft::has_quorum_without(leader.peers, absent);
}

bool cluster_picture::is_complete_without(node_id id) const {
  if (const auto* known = lookup(complete_without_, id)) return *known;
  // The reports may include another cluster, whose leaders say nothing about this one's data.
  node_set may_vouch;
  for (const auto* node : nodes_) {
    const auto is_known = [&](const node_report* other) {
      const bool is_listed =
          lists(*node, other->id, false) || placement_->nodes.contains(other->id);
      return other->id == id || !has_data(*other) || is_removed(*other) ||
             (is_listed && address_of(*node, other->id) == address_of(*other, other->id));
    };
    if (node->id != id && std::ranges::all_of(nodes_, is_known)) may_vouch.insert(node->id);
  }
  std::set<std::string> needed;
  // No node that reported may hold a shard at all.
  for (const auto& [name, group] : placement_->groups) {
    if (!group.app.empty()) needed.insert(name);
  }
  for (const auto* node : nodes_) {
    for (const auto& [name, replica] : node->replicas) {
      if (!has_problem(replica, "not_founded")) needed.insert(name);
    }
  }
  const auto is_intact = [&](const std::string& group) {
    const auto* leader = leader_of(group);
    return leader != nullptr && may_vouch.contains(leader->leader) &&
           has_majority_without(group, id) && !has_problem(*leader, "conflict") &&
           !has_problem(*leader, "diverged") && !has_problem(*leader, "no_majority");
  };
  return complete_without_[id] = !needed.empty() && std::ranges::all_of(needed, is_intact);
}

}  // namespace troupe::health
