#include "cluster/health/sources.hpp"

#include <algorithm>
#include <chrono>
#include <numeric>
#include <utility>

#include "cluster/health/placement_faults.hpp"
#include "cluster/placement/planner/planner.hpp"
#include "cluster/placement/wording.hpp"

namespace troupe::health {
namespace {

/// A transfer takes a few round trips.
constexpr std::chrono::seconds election_time{1};

replica_report replica_of(const group_status& group, const node_set& connected) {
  const auto& core = group.core;
  replica_report replica{.app = group.app,
                         .is_available = group.available,
                         .is_electing = is_electing(group),
                         .leader = core.soft.leader,
                         .term = core.soft.term,
                         .commit = core.commit,
                         .applied = core.applied,
                         .last = core.last,
                         .peers = core.peers,
                         .highest_version = group.versions.highest,
                         .pinned_version = group.versions.pinned};
  for (const auto& p : group.problems) {
    replica.problems.push_back({std::string(troupe::name_of(p.kind)), p.message, p.index, p.term});
  }
  if (core.soft.role != raft::role::leader) return replica;
  // An idle group exchanges no heartbeats, so the links tell which followers respond.
  for (const auto& follower : core.progress) {
    const bool has_log = follower.state != raft::progress_state::snapshot;
    replica.progress[follower.id] = {connected.contains(follower.id),
                                     has_log ? follower.match : raft::log_index{}};
  }
  if (core.peers.contains(core.self)) replica.progress[core.self] = {true, core.last};
  return replica;
}

channel_report channels_of(const channel_status& status) {
  const auto ms_of = [](std::chrono::milliseconds time) {
    return static_cast<std::uint64_t>(time.count());
  };
  channel_report out{
      // A restore also freezes the groups that have no use for channels.
      .is_frozen = status.is_frozen && status.channels != 0,
      .has_recent_gap = status.since_last_gap && ms_of(*status.since_last_gap) < gap_age_ms_max,
      .closing_ms = status.is_closing ? ms_of(status.closing_for) : 0};
  if (status.stalled.empty()) return out;
  const auto& oldest = status.stalled.front();
  out.stalled_ms = ms_of(oldest.stalled_for);
  out.receiver = oldest.receiver;
  out.why = oldest.why;
  out.queued = oldest.queued;
  return out;
}

quota_report quota_report_of(const quota_status& status) {
  return {.size = status.size,
          .size_max = status.limits.size_max.value_or(0),
          .is_size_exact = status.is_size_exact,
          .write_rate = status.write_rate,
          .write_rate_max = status.limits.write_rate_max.value_or(0)};
}

placed_group placed_group_of(const placement::group_record& group, const placement_faults& faults,
                             const placement::group_report* led, std::uint64_t now_ms) {
  const auto found = faults.of(group);
  placed_group placed{.app = group.app,
                      .voters = group.desired.voters,
                      .possible_voters = group.possible_voters,
                      .has_missing_replica = std::ranges::count(found, missing_replica_fault) > 0,
                      .has_zone_majority = std::ranges::count(found, zone_majority_fault) > 0,
                      .is_misplaced = std::ranges::count(found, misplaced_fault) > 0,
                      .is_moving = group.move.has_value(),
                      .move_age_ms = move_age_ms(group, now_ms)};
  for (const auto id : group.desired.voters) {
    if (group.move && !placement::has(group.settled_voters, id)) placed.move_targets.push_back(id);
  }
  if (group.move) placed.move_reason = placement::name_of(group.move->reason);
  for (const auto& [id, order] : group.retiring) placed.retiring.push_back(id);
  if (led == nullptr) return placed;
  placed.bytes = led->bytes;
  placed.leader = led->leader;
  placed.peers = led->peers;
  placed.caught_up = led->caught_up;
  return placed;
}

}  // namespace

bool is_electing(const group_status& group) {
  return group.available && group.core.soft.leader.is_none() && !group.core.last.is_none() &&
         group.leaderless < election_time;
}

node_report report_of(const node_status& status, std::vector<std::string> not_ready,
                      const node_set& connected, const std::vector<groups::rejection>& rejections) {
  node_report report{.id = status.id, .not_ready = std::move(not_ready)};
  for (const auto& member : status.members) {
    report.addresses[member.id] = member.peer_address;
    if (member.id != status.id) report.links[member.id] = connected.contains(member.id);
  }
  for (const auto& group : status.groups) {
    report.replicas[group.name] = replica_of(group, connected);
    if (auto channels = channels_of(group.channels); channels != channel_report{}) {
      report.channels[group.name] = std::move(channels);
    }
    if (group.core.soft.role == raft::role::leader && group.quota.limits != troupe::quota{}) {
      report.quotas[group.name] = quota_report_of(group.quota);
    }
    report.level = std::max(report.level, static_cast<std::uint32_t>(group.level));
  }
  for (const auto& group : status.unregistered) {
    report.unregistered[group.stored.name] = replica_of(group.stored, connected);
  }
  for (const auto& replica : status.unaccounted) report.unaccounted.push_back(replica.name);
  for (const auto& r : rejections) {
    report.rejections.push_back(
        {r.peer, r.address, r.is_by_peer, std::string(groups::name_of(r.reason)), r.message});
  }
  for (const auto& [stage, took] : status.write_stages) {
    if (std::string_view(stage) != "sync") continue;
    report.machine.syncs = std::reduce(took.counts.begin(), took.counts.end());
    report.machine.sync_total_ms = took.sum / std::chrono::milliseconds{1};
  }
  return report;
}

std::optional<placement_summary> summary_of(node_id source, const placement::directory& state,
                                            const placement::cluster_reports& reports,
                                            std::uint64_t now_ms) {
  if (state.nodes.empty()) return std::nullopt;
  placement_summary summary{.source = source,
                            .is_current = reports.groups.contains(placement::directory_group),
                            .is_enabled = state.mode != placement::placement_mode::every_node,
                            .is_paused = state.mode == placement::placement_mode::paused,
                            .replicas = state.replicas};
  for (const auto& [id, node] : state.nodes) {
    summary.nodes[id] = {
        node.description.zone, node.has_registered(),       node.is_down(),
        node.is_draining,      state.is_lost(node, now_ms), node.description.weight};
  }
  for (const auto& [name, app] : state.apps) summary.apps[name] = placed_app_of(state, app);
  const placement_faults faults(state);
  for (const auto& [id, group] : state.groups) {
    summary.groups[group.name] =
        placed_group_of(group, faults, placement::lookup(reports.groups, id), now_ms);
  }
  if (!summary.is_enabled) return summary;
  for (const auto& wait : placement::make_plan(state, reports, now_ms).waits) {
    const auto* group = placement::lookup(state.groups, wait.group);
    summary.waits.push_back({group == nullptr ? std::string() : group->name,
                             std::string(placement::name_of(wait.reason)),
                             placement::describe(wait), wait.node});
  }
  return summary;
}

}  // namespace troupe::health
