#include "groups/tables/tenant_pace.hpp"

#include <algorithm>
#include <cmath>

#include "actors/logging.hpp"

namespace troupe::groups {
namespace {

/// A small command takes about as much CPU time as this many bytes of a large one.
constexpr std::uint64_t request_cost = 512;
/// No group is held below this: 1,000 small commands, or 0.5 MB, per second.
constexpr double pace_min = 1000.0 * request_cost;

constexpr std::chrono::milliseconds pace_period{50};
constexpr double smoothing_seconds = 0.2;
/// A tenant that writes in bursts, or has just finished, must not pass for a quiet one.
constexpr double peak_seconds = 2;
/// A tenant is protected for this long after a request.
constexpr std::chrono::milliseconds active_for{1500};
/// But only once its requests span this time. A single burst, such as that of a health check, is
/// over before a limit could help it.
constexpr std::chrono::milliseconds active_min{250};
/// A tenant is quiet if the busiest group uses this many times as much. No limit is lower.
constexpr double quiet_ratio = 8;

/// Each of these shares of the time is a strain of 1, and those of the I/O thread add up. Waiting
/// for a core counts the most, because every other thread on a write's way then waits too.
constexpr double running_goal = 0.6;
constexpr double waiting_goal = 0.35;
/// A large command cannot be split, so any write that meets its sync waits for the whole of it.
constexpr double large_syncs_goal = 0.04;
/// Other programs may keep the cores busy. The I/O thread still gets to run for this share.
constexpr double running_min = 0.2;
/// A smaller sync takes about as long as that of a single command.
constexpr std::uint64_t large_sync_bytes = 256U << 10U;

/// Without strain, a group may start at this rate, and reach this multiple of its smoothed rate.
/// Otherwise a flood would put all its writes into the log before the node could measure them.
constexpr double initial_pace = 16e6;
constexpr double pace_growth = 4;

/// A node is strained from a strain of 1, until it has been below `strain_min` for this long.
constexpr std::chrono::seconds limit_lasts{1};
constexpr double strain_min = 0.5;
constexpr std::chrono::milliseconds announce_interval{200};

double weight_of(double seconds, double time_constant) {
  return 1 - std::exp(-seconds / time_constant);
}

}  // namespace

std::uint64_t cost_of(std::uint64_t requests, std::uint64_t bytes) {
  return (requests * request_cost) + bytes;
}

void tenant_pace::used(const std::shared_ptr<usage>& replica, std::uint64_t cost, time_point now) {
  std::unique_lock lock(guard_);
  advance(lock, now);
  if (!replica->is_listed_) {
    active_.push_back(replica);
    replica->is_listed_ = true;
    replica->listed_at_ = now;
  }
  replica->cost_ += cost;
  replica->active_at_ = now;
}

void tenant_pace::synced(std::uint64_t bytes, time_point::duration took) {
  if (bytes < large_sync_bytes) return;
  const std::lock_guard lock(guard_);
  large_syncs_ += took;
}

void tenant_pace::heard(raft::node_id node, std::uint64_t limit, time_point now) {
  const std::lock_guard lock(guard_);
  peers_[node] = {std::max(pace_min, static_cast<double>(limit)), now + limit_lasts};
}

std::optional<double> tenant_pace::limit(const raft::configuration& members, time_point now) {
  std::unique_lock lock(guard_);
  advance(lock, now);
  const bool is_shared = !active_.empty() && active_.front()->tenant_ != active_.back()->tenant_;
  auto lowest = is_shared ? limit_ : std::nullopt;
  for (const auto& [node, peer] : peers_) {
    if (members.contains(node) && (!lowest || peer.rate < *lowest)) lowest = peer.rate;
  }
  return lowest;
}

/// Ends the current period if its time is up. An idle node thus needs no timer.
void tenant_pace::advance(std::unique_lock<std::mutex>& lock, time_point now) {
  if (now < period_began_ + pace_period) return;
  const std::chrono::duration<double> took = now - std::exchange(period_began_, now);
  const auto rates = update_rates(took.count(), now);
  update_strain(took.count(), rates.busiest_group);
  update_limit(rates, now);
  std::erase_if(peers_, [now](const auto& peer) { return peer.second.until <= now; });

  if (now >= limit_ends_ || !announce_ || now < announces_at_) return;
  announces_at_ = now + announce_interval;
  const auto announced = static_cast<std::uint64_t>(*limit_);
  actors::log_debug("pace: strain {:.2f}, busiest group {:.0f}, quietest tenant {:.0f}, limit {}",
                    strain_, rates.busiest_group, rates.quietest_tenant, announced);
  lock.unlock();
  announce_(announced, now);
  lock.lock();
}

tenant_pace::extremes tenant_pace::update_rates(double seconds, time_point now) {
  const auto weight = weight_of(seconds, smoothing_seconds);
  const auto fading = 1 - weight_of(seconds, peak_seconds);
  std::erase_if(active_, [now](const auto& replica) {
    if (now < replica->active_at_ + active_for) return false;
    *replica = usage(std::move(replica->group_), replica->tenant_);
    return true;
  });
  // It stays nearly sorted, and puts the shards of an app side by side.
  const auto tenant_of = [](const auto& replica) { return replica->tenant_; };
  if (!std::ranges::is_sorted(active_, {}, tenant_of)) std::ranges::sort(active_, {}, tenant_of);

  extremes found;
  for (auto next = active_.begin(); next != active_.end();) {
    const auto tenant = tenant_of(*next);
    double peaks = 0;
    const usage* steady = nullptr;
    for (; next != active_.end() && tenant_of(*next) == tenant; ++next) {
      auto& replica = **next;
      const auto rate = static_cast<double>(std::exchange(replica.cost_, 0)) / seconds;
      replica.rate_ += weight * (rate - replica.rate_);
      replica.peak_ = std::max(replica.rate_, fading * replica.peak_);
      peaks += replica.peak_;
      if (replica.active_at_ >= replica.listed_at_ + active_min) steady = &replica;
      if (replica.rate_ < found.busiest_group) continue;
      found.busiest_group = replica.rate_;
      found.busiest = &replica;
    }
    if (steady == nullptr || (found.quietest != nullptr && peaks >= found.quietest_tenant)) {
      continue;
    }
    found.quietest_tenant = peaks;
    found.quietest = steady;
  }
  return found;
}

void tenant_pace::update_strain(double seconds, double busiest_group) {
  const std::chrono::duration<double> syncing = std::exchange(large_syncs_, {});
  double strain = 0;
  // Otherwise no limit would have an effect, and reading the meter would only delay a write.
  if (busiest_group > pace_min / 2) {
    const auto thread = load_();
    const auto of_cores =
        std::min((thread.running / running_goal) + (thread.waiting / waiting_goal),
                 thread.running / running_min);
    strain = std::max(of_cores, syncing.count() / seconds / large_syncs_goal);
  }
  strain_ += weight_of(seconds, smoothing_seconds) * (strain - strain_);
}

/// The rates and the strain are smoothed alike. So their ratio is the rate that would cause a
/// strain of 1, also while both still rise or fall.
void tenant_pace::update_limit(extremes rates, time_point now) {
  if (rates.quietest == nullptr) {
    limit_ends_ = {};
    return limit_.reset();
  }
  const auto lowest = quiet_ratio * rates.quietest_tenant;
  const bool was_strained = now < limit_ends_;
  const bool is_strained = was_strained ? strain_ >= strain_min && rates.busiest_group > lowest / 2
                                        : strain_ >= 1 && rates.busiest_group > lowest;
  if (is_strained) limit_ends_ = now + limit_lasts;
  if (is_strained && !was_strained) {
    actors::log_info(
        "the node is busy: slowing down the writes of group {}, so that quiet groups such as {} "
        "are not delayed",
        rates.busiest->group_, rates.quietest->group_);
  }
  limit_ = now < limit_ends_
               ? std::max({pace_min, lowest, rates.busiest_group / std::max(strain_, strain_min)})
               : std::max({initial_pace, lowest, rates.busiest_group * pace_growth});
}

}  // namespace troupe::groups
