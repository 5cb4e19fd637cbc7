#include "apps/simulator/time_skipper.hpp"

#include <algorithm>

#include "durable/workflow/live_schema.hpp"

namespace troupe::simulated {
namespace {

/// Nodes exchange their clocks once a second, and then look for due timers once a second.
constexpr std::uint64_t jump_margin_ms = 2'500;
/// Longer than an election, and than a worker needs to find another node.
constexpr std::chrono::seconds recovery_time{6};
/// The pause before a handler's retry is monotonic time, and at most a minute. So that long passes
/// before and after each jump: the handler may succeed once the test has ended an outage, or later.
constexpr std::chrono::milliseconds handler_retry_time{61'000};
constexpr int quiet_intervals_min = 2;
/// A pause counts from its commit, which a fault may delay.
constexpr std::chrono::seconds retry_commit_time{30};

}  // namespace

void time_skipper::limit_timers(int runs_max) {
  runs_max_ = runs_max;
  runs_.clear();
}

void time_skipper::expect_retry(std::chrono::milliseconds pause) {
  const auto wait_ms = static_cast<std::uint64_t>((pause + retry_commit_time).count());
  retries_end_ms_ = std::max(retries_end_ms_, wall_ms(cluster_) + wait_ms);
}

bool time_skipper::may_be_retry(const durable::work_item& timer) const {
  return timer.time_ms <= retries_end_ms_ && timer.timer_name.starts_with(durable::live_prefix);
}

std::vector<durable::work_item> time_skipper::timers(const app_view& apps,
                                                     std::uint64_t end_ms) const {
  auto all = apps.timers();
  std::erase_if(all, [&](const durable::work_item& timer) {
    if (timer.time_ms > end_ms) return true;
    // An overdue timer waits in an inbox, for a worker or an operator rather than for the time.
    if (timer.time_ms + jump_margin_ms < wall_ms(cluster_)) return true;
    const auto runs = runs_.find(timer.actor);
    const auto before = runs == runs_.end() ? timer_runs{} : runs->second;
    return before.count >= runs_max_ && timer.time_ms != before.last_ms && !may_be_retry(timer);
  });
  return all;
}

bool time_skipper::skip(std::uint64_t end_ms, bool goes_to_end) {
  const app_view apps(cluster_);
  const bool has_changed = std::exchange(position_, apps.position()) != position_;
  const bool is_recovering = cluster_.now() < cluster_.last_fault() + recovery_time;
  quiet_intervals_ = has_changed || is_recovering || apps.is_busy() ? 0 : quiet_intervals_ + 1;
  const bool is_throwing = apps.has_throwing_handler();
  if (std::exchange(last_end_ms_, end_ms) != end_ms || !is_throwing) steady_since_ = cluster_.now();
  if (quiet_intervals_ < quiet_intervals_min) return false;
  if (is_throwing && cluster_.now() < steady_since_ + handler_retry_time) return false;
  const auto pending = timers(apps, end_ms);
  auto next_ms = goes_to_end ? end_ms : 0;
  if (!pending.empty()) {
    const auto& first = *std::ranges::min_element(pending, {}, &durable::work_item::time_ms);
    auto& runs = runs_[first.actor];
    const bool is_new = std::exchange(runs.last_ms, first.time_ms) != first.time_ms;
    if (is_new && !may_be_retry(first)) ++runs.count;
    next_ms = first.time_ms;
  }
  const auto margin_ms =
      jump_margin_ms + (is_throwing ? static_cast<std::uint64_t>(handler_retry_time.count()) : 0);
  const bool jumps = next_ms > wall_ms(cluster_) + margin_ms;
  if (jumps) cluster_.set_wall(std::chrono::milliseconds(next_ms - margin_ms));
  if (jumps || pending.empty()) steady_since_ = cluster_.now();
  return pending.empty();
}

}  // namespace troupe::simulated
