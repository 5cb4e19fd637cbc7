#include "groups/member/group_time.hpp"

#include <algorithm>
#include <utility>

#include "codec/time_stamp.hpp"
#include "groups/member/command_checks.hpp"
#include "groups/time/node_clock.hpp"

namespace troupe::groups {

using timing = actors::monitored_state::timing;

group_time::~group_time() {
  if (!voters_.empty()) replica_.node.time->unsubscribe(this);
}

std::optional<std::uint64_t> group_time::for_commands() {
  if (replica_.data->time_use() == timing::none || !replica_.leads()) return 0;
  const auto time_ms = follow_voters() ? replica_.node.time->cluster_time_ms(this) : 0;
  return time_ms == 0 ? std::nullopt : std::optional<std::uint64_t>(time_ms);
}

void group_time::applied(const actors::applied& batch) {
  if (!batch.has_next_due || batch.index < expiry_ || !replica_.leads()) return;
  const auto wanted = batch.next_due.value_or(time_point{}).time_since_epoch().count();
  const auto due_ms = batch.next_due ? std::max<std::int64_t>(wanted, 1) : 0;
  if (std::cmp_equal(due_ms, due_ms_)) return;
  due_ms_ = static_cast<std::uint64_t>(due_ms);
  if (follow_voters()) wake_at(due_ms_);
}

void group_time::update(const std::function<bool()>& prepare) {
  if (!follow_voters() || due_ms_ == 0 || !replica_.leads() || replica_.is_closed()) return;
  const auto time_ms = replica_.node.time->cluster_time_ms(this);
  if (time_ms < due_ms_) return wake_at(due_ms_);
  const bool is_disk_short = !has_space_to_expire(replica_);
  if (!is_disk_short && prepare()) {
    const std::vector expiry{codec::encode_stamped({codec::stamped_kind::expiry, time_ms})};
    if (const auto at = replica_.core->propose(expiry, std::nullopt, raft::entry_type::timed)) {
      expiry_ = at->last;
      due_ms_ = 0;
      return wake_at(0);
    }
  }
  wake_at(time_ms + (is_disk_short ? 1'000 : node_clock::recheck_ms));
}

void group_time::forget() {
  expiry_ = {};
  if (std::exchange(due_ms_, 0) != 0) wake_at(0);
}

/// Followers too, so that a new leader continues from the time that all clocks had given.
bool group_time::follow_voters() {
  if (replica_.data->time_use() != timing::timed) return false;
  auto voters = replica_.clock_voters(replica_.core->peers());
  if (voters.empty()) return false;  // it waits to be added
  if (voters == voters_) return true;
  if (voters_.empty()) replica_.node.time->subscribe(this, *replica_.host.system);
  voters_ = std::move(voters);
  replica_.node.time->follow(this, voters_);
  return true;
}

void group_time::wake_at(std::uint64_t time_ms) {
  if (voters_.empty()) return;
  replica_.node.time->wake_at(
      this, time_ms, [self = replica_.host.self] { actors::send_urgent(self, actors::due{}); });
}

}  // namespace troupe::groups
