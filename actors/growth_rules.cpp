#include "actors/growth_rules.hpp"

#include <algorithm>

#include "actors/disk_room.hpp"

namespace troupe::actors {
namespace {

constexpr std::uint64_t less_or_zero(std::uint64_t bytes, std::uint64_t taken) {
  return bytes - std::min(bytes, taken);
}

constexpr std::uint64_t small_growth_of(std::uint64_t reserve) {
  return reserve / 32;
}

/// The curve is steep, so that the first grower gets most of the space and still leaves some for
/// each later one.
std::uint64_t growth_allowed(std::uint64_t free_bytes, std::uint64_t reserve) {
  const auto unit = static_cast<double>(std::max<std::uint64_t>(reserve, 1));
  const auto spare = std::min(static_cast<double>(less_or_zero(free_bytes, reserve)) / unit, 100.0);
  return std::max(static_cast<std::uint64_t>(5 * spare * spare * spare * unit),
                  small_growth_of(reserve));
}

}  // namespace

bool is_growth_watched(const persistence::free_space& space) {
  // Not only a low disk: one batch can take a small one from ample to full.
  return space.free_bytes < std::uint64_t{1} << 30U;
}

growth_verdict judge_growth(const persistence::free_space& space, const group_growth& group,
                            std::uint64_t incoming_bytes) {
  const auto reserve = disk_room::reserve_of(space);
  const auto in_flight = group.recent_bytes + space_for_commands(incoming_bytes);
  const auto left = less_or_zero(space.free_bytes, in_flight);
  const auto margin = group.is_stopped ? reserve / 8 : 0;
  // Most of what is in flight is log, which the group gives back.
  const auto claimed = group.grown_bytes + (in_flight / 4);
  if (claimed <= growth_allowed(less_or_zero(left, margin), reserve)) {
    return growth_verdict::goes_on;
  }
  return left < reserve + (reserve / 8) ? growth_verdict::dropped : growth_verdict::stopped;
}

growth_verdict judge_deletion(const persistence::free_space& space, const group_growth& group,
                              std::uint64_t incoming_bytes) {
  const auto reserve = disk_room::reserve_of(space);
  const auto in_flight = group.recent_bytes + space_for_commands(incoming_bytes);
  const auto left = less_or_zero(space.free_bytes, in_flight);
  // Either alone proves nothing: earlier writes may still arrive, and deletions may be many.
  const auto false_bytes = std::min(group.excused_bytes, group.excused_growth_bytes + in_flight);
  if (left < reserve / 8 || false_bytes > reserve / 4) return growth_verdict::dropped;
  if (left < reserve / 4 || false_bytes > reserve / 16) return growth_verdict::stopped;
  return growth_verdict::goes_on;
}

bool has_space_for_snapshot(const persistence::free_space& space, std::uint64_t snapshot_bytes,
                            std::uint64_t present_bytes) {
  const auto reserve = disk_room::reserve_of(space);
  // One that is no larger than the state may be what brings a deletion to this node.
  if (snapshot_bytes <= present_bytes + small_growth_of(reserve)) return true;
  return less_or_zero(space.free_bytes, snapshot_bytes) >= reserve + (reserve / 4);
}

}  // namespace troupe::actors
