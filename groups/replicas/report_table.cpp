#include "groups/replicas/report_table.hpp"

#include <algorithm>

namespace troupe::groups {
namespace {

void keep_newest(std::vector<codec::checkpoint>& all, std::size_t count) {
  if (all.size() > count) all.erase(all.begin(), all.end() - static_cast<std::ptrdiff_t>(count));
}

/// `newer`, with the checkpoints of `older` in front if they are of the same digest.
codec::replica_report continued(const codec::replica_report& older, codec::replica_report newer) {
  if (older.start != newer.start || older.last_skipped != newer.last_skipped) return newer;
  auto all = older.checkpoints;
  for (const auto& at : newer.checkpoints) {
    if (all.empty() || all.back().index < at.index) all.push_back(at);
  }
  keep_newest(all, report_table::checkpoints_kept);
  newer.checkpoints = std::move(all);
  return newer;
}

}  // namespace

codec::replica_report report_table::publish(codec::replica_report report,
                                            std::vector<raft::node_id> members) {
  const std::scoped_lock lock(guard_);
  auto& known = own_[report.group];
  report = continued(known.report, std::move(report));
  if (report == known.report && members == known.members) return report;
  by_revision_.erase(known.revision);
  known = {++revision_, report, std::move(members)};
  by_revision_.emplace(revision_, report.group);
  return report;
}

codec::report_batch report_table::changes_for(const codec::report_request& request) const {
  const auto& at = request.after;
  const std::scoped_lock lock(guard_);
  codec::report_batch batch{{run_, at.run == run_ ? at.revision : 0}, {}};
  for (auto next = by_revision_.upper_bound(batch.next.revision);
       next != by_revision_.end() && batch.reports.size() < codec::reports_per_batch_max; ++next) {
    batch.next.revision = next->first;
    const auto& own = own_.at(next->second);
    // A faulty replica may have stopped applying before it learned who the members are.
    const bool is_faulty = own.report.state > codec::replica_state::loading;
    if (!is_faulty && std::ranges::count(own.members, request.node) == 0) continue;
    auto& report = batch.reports.emplace_back(own.report);
    keep_newest(report.checkpoints, codec::checkpoints_per_report_max);
  }
  return batch;
}

void report_table::forget(raft::group_id group) {
  const std::scoped_lock lock(guard_);
  if (const auto own = own_.extract(group)) by_revision_.erase(own.mapped().revision);
  for (auto& [node, entry] : peers_) entry.reports.erase(group);
}

std::optional<codec::report_cursor> report_table::begin_request(raft::node_id peer) {
  const std::scoped_lock lock(guard_);
  auto& entry = peers_[peer];
  if (std::exchange(entry.is_asked, true)) return std::nullopt;
  return entry.cursor;
}

void report_table::received(raft::node_id peer, codec::report_batch batch) {
  const std::scoped_lock lock(guard_);
  auto& entry = peers_[peer];
  entry.is_asked = false;
  if (std::exchange(entry.cursor, batch.next).run != batch.next.run) entry.reports.clear();
  if (!std::exchange(entry.has_responded, true)) {
    for (const auto& [group, report] : entry.reports) changed_.insert(group);
  }
  for (auto& report : batch.reports) {
    changed_.insert(report.group);
    auto& known = entry.reports[report.group];
    known = continued(known, std::move(report));
  }
}

void report_table::request_failed(raft::node_id peer) {
  const std::scoped_lock lock(guard_);
  auto& entry = peers_[peer];
  entry.is_asked = false;
  entry.has_responded = false;
}

report_table::peer_reports report_table::of_peers(raft::group_id group) const {
  const std::scoped_lock lock(guard_);
  peer_reports found;
  for (const auto& [node, entry] : peers_) {
    if (!entry.has_responded) continue;
    if (const auto at = entry.reports.find(group); at != entry.reports.end()) {
      found.emplace_back(node, at->second);
    }
  }
  return found;
}

std::set<raft::group_id> report_table::take_changed() {
  const std::scoped_lock lock(guard_);
  return std::exchange(changed_, {});
}

}  // namespace troupe::groups
