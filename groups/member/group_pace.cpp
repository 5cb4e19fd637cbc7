#include "groups/member/group_pace.hpp"

#include <algorithm>

#include "codec/time_stamp.hpp"

namespace troupe::groups {
namespace {

using pace_seconds = std::chrono::duration<double>;

/// A group at the limit starts a batch this often, unless that would have so few commands that
/// its fixed cost would cause most of the strain.
constexpr pace_seconds paced_batch_interval{0.002};
constexpr std::uint64_t paced_commands_min = 128;
/// Below `savings_max`, or a group within the limit would have to wait after each batch.
constexpr pace_seconds paced_batch_interval_max{0.064};
constexpr pace_seconds savings_max{0.1};
/// The limit may rise meanwhile, and requests' deadlines come closer.
constexpr std::chrono::milliseconds paced_wait_max{50};
/// The queries that have come meanwhile then share one round of heartbeats.
constexpr std::chrono::milliseconds read_wait_max{10};

/// A query is neither stored nor replicated.
std::uint64_t cost_of_queries(std::size_t count) {
  return cost_of(count, 0) / 4;
}

/// No caller waits for it.
bool is_expiry_entry(const raft::entry& e) {
  if (e.type != raft::entry_type::timed || e.count != 1) return false;
  const auto stamped = codec::decode_stamped(e.data);
  return stamped && stamped->kind == codec::stamped_kind::expiry;
}

}  // namespace

group_pace::group_pace(tenant_pace* pace, tenant_pace::usage usage, timer ask_after)
    : pace_(pace),
      usage_(std::make_shared<tenant_pace::usage>(std::move(usage))),
      ask_after_(std::move(ask_after)) {}

void group_pace::appended(const raft::entries& entries) {
  for (const auto& e : entries) {
    if (is_command(e->type) && !is_expiry_entry(*e)) {
      unreported_ += cost_of(e->count, e->data.size());
    }
  }
}

void group_pace::queried() {
  unreported_ += cost_of_queries(1);
}

void group_pace::report(time_point now) {
  const auto cost = std::exchange(unreported_, 0);
  if (cost > 0 && pace_ != nullptr) pace_->used(usage_, cost, now);
}

bool group_pace::may_propose(const raft::configuration& members, time_point now) {
  if (pace_ == nullptr) return true;
  const pace_seconds passed = now - std::exchange(credited_at_, now);
  // The node must know of this group, or it would take another tenant for the only one.
  if (passed > savings_max) pace_->used(usage_, 0, now);
  const auto limit = pace_->limit(members, now);
  if (!limit) {
    credit_.reset();
    return true;
  }
  const auto saved_max = *limit * savings_max.count();
  const auto earned = *limit * passed.count();
  credit_ = credit_ ? std::min(*credit_ + earned, saved_max) : saved_max;
  const auto needed =
      std::clamp(static_cast<double>(cost_of(paced_commands_min, 0)),
                 *limit * paced_batch_interval.count(), *limit * paced_batch_interval_max.count());
  if (*credit_ >= needed) return true;
  if (now >= asks_at_) {
    const auto wait = std::chrono::ceil<std::chrono::microseconds>(
        std::min<pace_seconds>(pace_seconds((needed - *credit_) / *limit), paced_wait_max));
    asks_at_ = now + wait;
    ask_after_(wait);
  }
  return false;
}

bool group_pace::may_read(std::size_t queries, const raft::configuration& members, time_point now) {
  using std::chrono::ceil;
  using std::chrono::microseconds;
  if (now < reads_at_) {
    if (!std::exchange(is_read_asked_, true)) ask_after_(ceil<microseconds>(reads_at_ - now));
    return false;
  }
  is_read_asked_ = false;
  const auto limit = pace_ == nullptr ? std::nullopt : pace_->limit(members, now);
  if (!limit) return true;
  const pace_seconds cost(static_cast<double>(cost_of_queries(queries)) / *limit);
  const auto saved_from = std::max(reads_at_, now - ceil<microseconds>(savings_max));
  reads_at_ = std::min(saved_from + ceil<microseconds>(cost), now + read_wait_max);
  return true;
}

std::uint64_t group_pace::allowance() const {
  return credit_ ? static_cast<std::uint64_t>(std::max(*credit_, 0.0)) : UINT64_MAX;
}

void group_pace::spend(std::uint64_t cost) {
  if (credit_) *credit_ -= static_cast<double>(cost);
}

std::optional<group_pace::time_point> group_pace::take_cutoff(time_point now) {
  if (now >= asks_at_ || now < cuts_off_at_) return std::nullopt;
  cuts_off_at_ = now + paced_wait_max;
  // The next call may come two waits from now, and the reply takes time too.
  return now + (3 * paced_wait_max);
}

}  // namespace troupe::groups
