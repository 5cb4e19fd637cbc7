#include "persistence/member_loading.hpp"

#include "raft/term_runs.hpp"

namespace troupe::persistence {
namespace {

using raft::unexpected;

/// The log becomes empty, behind `point`. A member that never reached the point's term has voted
/// for nobody in it.
status begin_behind(log_store& log, raft::group_id group, const raft::snapshot_point& point,
                    const raft::hard_state& hard) {
  raft::write w;
  w.snapshot = raft::install_snapshot{point, {}};
  if (hard.term < point.term) w.hard = raft::hard_state{point.term, {}};
  const group_write job{group, &w};
  return log.append({&job, 1});
}

raft::expected<raft::bytes, status> unapplied_context(const log_store& log, raft::group_id group,
                                                      const raft::restored_state& state) {
  for (auto entry = state.configurations.rbegin();
       entry != state.configurations.rend() && entry->first > state.applied; ++entry) {
    const auto read = log.read(group, entry->first, entry->first, 1);
    if (!read) return unexpected(read.error());
    if (!read->front()->data.empty()) return read->front()->data;
  }
  return raft::bytes{};
}

}  // namespace

raft::expected<stored_member, status> load_member(log_store& log, state_store& states,
                                                  raft::group_id group,
                                                  const raft::configuration& initial) {
  auto restored = log.load(group, initial);
  if (!restored) return unexpected(restored.error());
  auto data = states.open_group(group, restored->snapshot.peers);
  if (!data) return unexpected(data.error());
  const auto point = (*data)->point();
  if (point.index < restored->snapshot.index) {
    return unexpected(status(status_code::absent,
                             "group " + to_string(group) + ": the log starts after index " +
                                 to_string(restored->snapshot.index) +
                                 ", but the state has applied only " + to_string(point.index)));
  }
  if (!point.index.is_none() && raft::term_runs(*restored).at(point.index) != point.term) {
    if (auto done = begin_behind(log, group, point, restored->hard); !done.ok()) {
      return unexpected(std::move(done));
    }
    restored = log.load(group, initial);
    if (!restored) return unexpected(restored.error());
  }
  restored->applied = point.index;
  auto context = unapplied_context(log, group, *restored);
  if (!context) return unexpected(context.error());
  return stored_member{std::move(*restored), std::move(*data), log.bytes(group),
                       *std::move(context)};
}

}  // namespace troupe::persistence
