#include "groups/peers/replica_table.hpp"

#include <utility>

#include "codec/group_name.hpp"

namespace troupe::groups {

bool replica_table::set_founding(raft::group_id group, founding_status status) {
  const std::lock_guard lock(replicas_guard_);
  auto& known = foundings_[group];
  if (known == status) return false;
  known = std::move(status);
  if (!known.is_shard) ++groups_version_;
  return true;
}

founding_status replica_table::founding_of(raft::group_id group) const {
  const std::lock_guard lock(replicas_guard_);
  const auto found = foundings_.find(group);
  return found == foundings_.end() ? founding_status{} : found->second;
}

raft::configuration replica_table::configuration_of(raft::group_id group) const {
  const std::lock_guard lock(replicas_guard_);
  const auto found = configurations_.find(group);
  return found == configurations_.end() ? raft::configuration{} : found->second;
}

std::vector<raft::node_id> replica_table::set_configuration(raft::group_id group,
                                                            raft::configuration peers) {
  const std::lock_guard lock(replicas_guard_);
  auto& known = configurations_[group];
  auto before = known.members();
  if (known == peers) return before;
  if (group != codec::directory_group) {
    for (const auto id : peers.members()) ++group_counts_[id];
    for (const auto id : before) {
      if (--group_counts_[id] == 0) group_counts_.erase(id);
    }
  }
  // The directory has decided that a shard begins or ends here, so no record needs a correction.
  const auto founding = foundings_.find(group);
  const bool is_shard = founding != foundings_.end() && founding->second.is_shard;
  const bool begins = is_shard && before.empty() && founding->second.start &&
                      founding->second.start->initial == peers;
  if (!begins && !(is_shard && peers.voters.empty())) ++groups_version_;
  known = std::move(peers);
  return before;
}

void replica_table::forget_replica(raft::group_id group) {
  set_configuration(group, {});
  const std::lock_guard lock(replicas_guard_);
  configurations_.erase(group);
  const auto founding = foundings_.extract(group);
  copied_.groups.erase(group);
  if (!founding || !founding.mapped().is_shard) ++groups_version_;
}

bool replica_table::is_in_groups(raft::node_id n, bool counts_only_directory) const {
  const std::lock_guard lock(replicas_guard_);
  const auto directory = configurations_.find(codec::directory_group);
  if (directory != configurations_.end() && directory->second.contains(n)) return true;
  return !counts_only_directory && group_counts_.contains(n);
}

std::uint64_t replica_table::groups_version() const {
  const std::lock_guard lock(replicas_guard_);
  return groups_version_;
}

void replica_table::requested(raft::group_id group, clock::time_point now) {
  const std::lock_guard lock(replicas_guard_);
  const auto found = foundings_.find(group);
  if (found == foundings_.end() || found->second.start) return;
  if (!found->second.without_processor.empty()) requested_.try_emplace(group, now);
}

std::optional<replica_table::clock::time_point> replica_table::requested_since(
    raft::group_id group) const {
  const std::lock_guard lock(replicas_guard_);
  const auto found = requested_.find(group);
  return found == requested_.end() ? std::nullopt : std::optional(found->second);
}

void replica_table::set_founding_waits_for(std::string nodes) {
  const std::lock_guard lock(replicas_guard_);
  founding_waits_for_ = std::move(nodes);
}

std::string replica_table::founding_waits_for() const {
  const std::lock_guard lock(replicas_guard_);
  return founding_waits_for_;
}

void replica_table::set_copied(persistence::copied_logs logs) {
  const std::lock_guard lock(replicas_guard_);
  copied_.origin = logs.origin;
  copied_.groups.merge(logs.groups);
}

persistence::copied_logs replica_table::copied() const {
  const std::lock_guard lock(replicas_guard_);
  return copied_;
}

raft::log_origin replica_table::origin_of(raft::group_id group) const {
  const std::lock_guard lock(replicas_guard_);
  return copied_.groups.contains(group) ? copied_.origin : raft::log_origin::own;
}

void replica_table::clear_copied(raft::group_id group) {
  const std::lock_guard lock(replicas_guard_);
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

}  // namespace troupe::groups
