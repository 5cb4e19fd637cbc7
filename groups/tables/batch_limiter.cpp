#include "groups/tables/batch_limiter.hpp"

#include <algorithm>

namespace troupe::groups {
namespace {

constexpr std::chrono::milliseconds adapt_interval{10};
/// Below 1, because a thread also waits for other nodes that share its cores.
constexpr double busy_load = 0.75;

}  // namespace

bool batch_limiter::take(ticket& t, time_point now) {
  const std::lock_guard lock(guard_);
  if (now >= adapts_at_) adapt(now);
  if (t.state_ != ticket::state::unused) return t.state_ == ticket::state::placed;
  if (taken_ < places_) {
    ++taken_;
    t.state_ = ticket::state::placed;
    return true;
  }
  t.position_ = waiting_.insert(waiting_.end(), &t);
  t.state_ = ticket::state::waiting;
  return false;
}

void batch_limiter::leave(ticket& t) {
  const std::lock_guard lock(guard_);
  if (t.state_ == ticket::state::waiting) waiting_.erase(t.position_);
  if (t.state_ == ticket::state::placed) --taken_;
  t.state_ = ticket::state::unused;
  call_next();
}

bool batch_limiter::has_place(const ticket& t) const {
  const std::lock_guard lock(guard_);
  return t.state_ == ticket::state::placed;
}

bool batch_limiter::is_crowded() const {
  const std::lock_guard lock(guard_);
  return taken_ >= places_;
}

/// The limit falls slowly and rises fast, because too low a limit wastes more than too high a one.
void batch_limiter::adapt(time_point now) {
  adapts_at_ = now + adapt_interval;
  if (load_() >= busy_load) {
    const auto used = std::min(places_, taken_);
    places_ = std::max(places_min_, used - (used / 4));
  } else {
    places_ = taken_ < places_ ? SIZE_MAX : 2 * places_;
  }
  call_next();
}

void batch_limiter::call_next() {
  while (taken_ < places_ && !waiting_.empty()) {
    auto& next = *waiting_.front();
    waiting_.pop_front();
    ++taken_;
    next.state_ = ticket::state::placed;
    next.call_();
  }
}

}  // namespace troupe::groups
