#include "actors/growth_table.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "actors/disk_room.hpp"

namespace troupe::actors {
namespace {

/// About how long a stop takes to reach a leader and to end its writes, with a margin.
constexpr std::chrono::duration<double> recent_time{1.0 / 3};
/// Longer than a commit may wait before it shows in the size of the state.
constexpr std::chrono::milliseconds growth_measure_interval{2'500};
/// So that a stop which one large command has caused reaches the other nodes and the operator.
constexpr std::chrono::seconds stop_time_min{1};
constexpr std::uint64_t noted_bytes_min = 1U << 20U;
/// In the result of grown(). Without it, a restart would end a stop without the margin for that.
constexpr std::uint64_t stopped_bit = 1;

bool is_disk_low(const persistence::free_space& space) {
  return disk_room::level_of(space) >= disk_room::level::low;
}

}  // namespace

double growth_table::row::recent_at(time_point now) const {
  if (now <= counted_at) return recent_bytes;
  return recent_bytes * std::exp(-((now - counted_at) / recent_time));
}

group_growth growth_table::row::growth_at(time_point now) const {
  return {.grown_bytes = grown_bytes(),
          .recent_bytes = static_cast<std::uint64_t>(recent_at(now)),
          .is_stopped = stopped_at.has_value(),
          .excused_bytes = excused_bytes,
          .excused_growth_bytes = grown_bytes() - std::min(grown_bytes(), grown_when_excused)};
}

/// A group is never charged more than it has put, whatever the estimate of its size does.
void growth_table::row::correct(std::uint64_t size) {
  const auto now_bytes = static_cast<std::int64_t>(size);
  if (!size_before) {
    size_before = std::max<std::int64_t>(now_bytes - static_cast<std::int64_t>(put_bytes), 0);
  }
  const auto net = static_cast<std::uint64_t>(std::max<std::int64_t>(now_bytes - *size_before, 0));
  freed_bytes = settled_bytes - std::min(settled_bytes, net);
  settled_bytes = put_bytes;
}

void growth_table::count(raft::group_id group, std::uint64_t log_bytes, std::uint64_t state_bytes,
                         const persistence::free_space& space, time_point now) {
  const std::scoped_lock lock(guard_);
  auto& counted = rows_[group];
  counted.is_open = true;
  counted.recent_bytes =
      counted.recent_at(now) + static_cast<double>(space_for_commands(log_bytes) + state_bytes);
  counted.counted_at = std::max(counted.counted_at, now);
  if (is_disk_low(space)) counted.put_bytes += state_bytes;
  if (judge_growth(space, counted.growth_at(now), 0) != growth_verdict::goes_on) stop(counted, now);
}

group_growth growth_table::of(raft::group_id group, time_point now) const {
  const std::scoped_lock lock(guard_);
  const auto found = rows_.find(group);
  return found == rows_.end() ? group_growth{} : found->second.growth_at(now);
}

void growth_table::stop(raft::group_id group, time_point now) {
  const std::scoped_lock lock(guard_);
  stop(rows_[group], now);
}

void growth_table::stop(row& stopped, time_point now) {
  if (stopped.stopped_at) return;
  stopped.stopped_at = now;
  if (on_stop_) on_stop_();
}

void growth_table::excuse(raft::group_id group, std::uint64_t bytes) {
  const std::scoped_lock lock(guard_);
  const auto found = rows_.find(group);
  if (found == rows_.end() || !found->second.stopped_at) return;
  auto& excused = found->second;
  if (excused.excused_bytes == 0) excused.grown_when_excused = excused.grown_bytes();
  excused.excused_bytes += bytes;
}

std::uint64_t growth_table::growth_while_expiring(raft::group_id group) {
  const std::scoped_lock lock(guard_);
  const auto found = rows_.find(group);
  if (found == rows_.end() || !found->second.stopped_at) return 0;
  auto& stopped = found->second;
  const lowest_point now{stopped.grown_bytes(), stopped.put_bytes};
  auto from = stopped.expiring_from.value_or(now);
  if (now.grown_bytes <= from.grown_bytes) from = now;
  stopped.expiring_from = from;
  return std::min(now.grown_bytes - from.grown_bytes, now.put_bytes - from.put_bytes);
}

std::vector<raft::node_id> growth_table::peers_stopping(raft::group_id group,
                                                        time_point now) const {
  std::vector<raft::node_id> found;
  const std::scoped_lock lock(guard_);
  for (const auto& [peer, stops] : peers_) {
    if (now < stops.until && stops.groups.contains(group)) found.push_back(peer);
  }
  return found;
}

void growth_table::on_stop(std::function<void()> listener) {
  const std::scoped_lock lock(guard_);
  on_stop_ = std::move(listener);
}

void growth_table::measure(
    const std::function<std::optional<std::uint64_t>(raft::group_id)>& size_of, time_point now) {
  std::vector<raft::group_id> due;
  {
    const std::scoped_lock lock(guard_);
    for (auto& [group, each] : rows_) {
      // Ten thousand small groups that have written once need no further look.
      const bool may_matter = each.put_bytes != each.settled_bytes || each.stopped_at ||
                              each.grown_bytes() >= noted_bytes_min;
      if (!may_matter || now < each.measure_at) continue;
      each.measure_at = now + growth_measure_interval;
      due.push_back(group);
    }
  }
  for (const auto group : due) {
    const auto size = size_of(group);
    const std::scoped_lock lock(guard_);
    const auto found = rows_.find(group);
    if (found == rows_.end()) continue;
    if (!size) {
      rows_.erase(found);
    } else if (*size > 0 || found->second.is_open) {  // a state that is not open has no size
      found->second.correct(*size);
    }
  }
}

void growth_table::review(const persistence::free_space& space, time_point now) {
  const std::scoped_lock lock(guard_);
  for (auto& [group, each] : rows_) {
    if (!is_disk_low(space)) {
      each.put_bytes = each.freed_bytes = each.settled_bytes = 0;
      each.size_before.reset();
      each.expiring_from.reset();
    }
    if (judge_growth(space, each.growth_at(now), 0) != growth_verdict::goes_on) {
      stop(each, now);
    } else if (each.stopped_at && now >= *each.stopped_at + stop_time_min) {
      each.stopped_at.reset();
      each.excused_bytes = 0;
      each.expiring_from.reset();
    }
  }
  std::erase_if(rows_, [now](const auto& item) {
    const row& each = item.second;
    return each.put_bytes == 0 && !each.stopped_at && each.recent_at(now) < 1;
  });
  std::erase_if(peers_, [now](const auto& item) { return now >= item.second.until; });
  has_peer_stops_ = !peers_.empty();
}

growth_table::bytes_by_group growth_table::stopped() const {
  bytes_by_group found;
  const std::scoped_lock lock(guard_);
  for (const auto& [group, each] : rows_) {
    if (each.stopped_at) found.emplace(group, each.grown_bytes());
  }
  return found;
}

growth_table::bytes_by_group growth_table::grown() const {
  bytes_by_group found;
  const std::scoped_lock lock(guard_);
  for (const auto& [group, each] : rows_) {
    if (each.grown_bytes() < noted_bytes_min) continue;
    // Rounded up, because less growth could end a stop.
    const auto bytes =
        (each.grown_bytes() + noted_bytes_min - 1) / noted_bytes_min * noted_bytes_min;
    found.emplace(group, bytes | (each.stopped_at ? stopped_bit : 0));
  }
  return found;
}

void growth_table::restore(const bytes_by_group& grown) {
  const std::scoped_lock lock(guard_);
  for (const auto& [group, bytes] : grown) {
    auto& restored = rows_[group];
    restored.put_bytes = restored.settled_bytes = bytes & ~stopped_bit;
    if ((bytes & stopped_bit) != 0) restored.stopped_at = time_point{};
    restored.is_open = false;
  }
}

void growth_table::note_peer_stops(raft::node_id peer, std::set<raft::group_id> groups,
                                   time_point now) {
  const std::scoped_lock lock(guard_);
  peers_[peer] = {std::move(groups), now + peer_stop_time};
  has_peer_stops_ = true;
}

}  // namespace troupe::actors
