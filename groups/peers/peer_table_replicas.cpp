// The peer table's records of this node's own replicas.

#include <algorithm>
#include <utility>

#include "groups/peers/peer_table.hpp"

namespace troupe::groups {

bool peer_table::agreed(codec::group_level level, const codec::lineage& lineage) {
  const std::lock_guard lock(guard_);
  cluster_.level = std::max(cluster_.level, level);
  const auto before = cluster_.id();
  if (!lineage.is_none()) cluster_.lineages.emplace(lineage.group, lineage.number);
  return cluster_.id() != before;
}

codec::group_level peer_table::agreed() const {
  const std::lock_guard lock(guard_);
  return cluster_.level;
}

codec::lineage peer_table::cluster_id() const {
  const std::lock_guard lock(guard_);
  return cluster_.id();
}

void peer_table::forget(raft::group_id group) {
  {
    const std::lock_guard lock(guard_);
    cluster_.lineages.erase(group);
    foundings_.erase(group);
    copied_.groups.erase(group);
    set_configuration(group, {});
    configurations_.erase(group);
    ++groups_version_;
  }
  notify(on_stored_);
}

bool peer_table::set_founding(raft::group_id group, founding_status status) {
  const std::lock_guard lock(guard_);
  auto& known = foundings_[group];
  if (known == status) return false;
  known = std::move(status);
  ++groups_version_;
  return true;
}

founding_status peer_table::founding_of(raft::group_id group) const {
  const std::lock_guard lock(guard_);
  const auto found = foundings_.find(group);
  return found == foundings_.end() ? founding_status{} : found->second;
}

raft::configuration peer_table::configuration_of(raft::group_id group) const {
  const std::lock_guard lock(guard_);
  const auto found = configurations_.find(group);
  return found == configurations_.end() ? raft::configuration{} : found->second;
}

std::vector<raft::node_id> peer_table::nodes_of_groups() const {
  const std::lock_guard lock(guard_);
  std::vector<raft::node_id> nodes;
  nodes.reserve(group_counts_.size());
  for (const auto& [id, count] : group_counts_) nodes.push_back(id);
  return nodes;
}

void peer_table::set_oldest_group(raft::group_id group) {
  const std::lock_guard lock(guard_);
  if (std::exchange(oldest_group_, group) != group) ++groups_version_;
}

raft::group_id peer_table::oldest_group() const {
  const std::lock_guard lock(guard_);
  return oldest_group_;
}

std::uint64_t peer_table::groups_version() const {
  const std::lock_guard lock(guard_);
  return groups_version_;
}

void peer_table::requested(raft::group_id group, clock::time_point now) {
  const std::lock_guard lock(guard_);
  const auto found = foundings_.find(group);
  if (found == foundings_.end() || found->second.start) return;
  if (!found->second.without_processor.empty()) requested_.try_emplace(group, now);
}

std::optional<peer_table::clock::time_point> peer_table::requested_since(
    raft::group_id group) const {
  const std::lock_guard lock(guard_);
  const auto found = requested_.find(group);
  return found == requested_.end() ? std::nullopt : std::optional(found->second);
}

void peer_table::set_founding_waits_for(std::string nodes) {
  const std::lock_guard lock(guard_);
  founding_waits_for_ = std::move(nodes);
}

std::string peer_table::founding_waits_for() const {
  const std::lock_guard lock(guard_);
  return founding_waits_for_;
}

void peer_table::set_other_foundings(raft::node_id peer, std::set<raft::group_id> groups) {
  const std::lock_guard lock(guard_);
  links_[peer].other_foundings = std::move(groups);
}

std::vector<raft::node_id> peer_table::other_foundings_of(raft::group_id group) const {
  const std::lock_guard lock(guard_);
  std::vector<raft::node_id> peers;
  for (const auto& [id, known] : links_) {
    if (known.level && known.other_foundings.contains(group)) peers.push_back(id);
  }
  return peers;
}

void peer_table::set_copied(persistence::copied_logs logs) {
  const std::lock_guard lock(guard_);
  copied_.origin = logs.origin;
  copied_.groups.merge(logs.groups);
}

persistence::copied_logs peer_table::copied() const {
  const std::lock_guard lock(guard_);
  return copied_;
}

raft::log_origin peer_table::origin_of(raft::group_id group) const {
  const std::lock_guard lock(guard_);
  return copied_.groups.contains(group) ? copied_.origin : raft::log_origin::own;
}

void peer_table::clear_copied(raft::group_id group) {
  const std::lock_guard lock(guard_);
  copied_.groups.erase(group);
}

std::string refusal_of_copy(raft::log_origin origin) {
  const std::string why =
      origin == raft::log_origin::moved
          ? "the data directory is a copy, and cannot vote until all other voters are up. "
          : "the data directory was restored from an old copy, and is rejected unless nodes with "
            "their own data bring it up to date. ";
  return why +
         "To return to earlier data, use troupectl restore on empty nodes. To continue with the "
         "copy, discarding later writes, create the file accept-copy in it and restart";
}

std::string node_names(const std::vector<raft::node_id>& nodes) {
  std::string names;
  for (const auto id : nodes) names += (names.empty() ? "node " : ", node ") + to_string(id);
  return names;
}

}  // namespace troupe::groups
