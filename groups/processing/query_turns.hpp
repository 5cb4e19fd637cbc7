// query_turns: the order in which the waiting queries of all groups get a thread. The next query is
// that of the group which has the fewest running, and then of the one which has had the least time.
// A query cannot be interrupted, so one further thread is kept for groups that have none running
// and whose last was quick. While such groups are active, a slow group also leaves one core free,
// because their requests wait for a core at each step. Pure, and independent of what a query is.
// Not thread-safe.
//
//   bound    the owner's; one record for each group that has a query waiting or running
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <tuple>
#include <utility>

namespace troupe::groups {

template <class Group, class Query>
class query_turns {
 public:
  using duration = std::chrono::steady_clock::duration;
  static constexpr std::chrono::milliseconds quick_max{10};

  /// `threads` does not count the further one.
  query_turns(std::size_t threads, std::size_t cores)
      : threads_(threads), slow_running_max_(std::max<std::size_t>(cores, 2) - 1) {}

  void add(const Group& group, Query query) {
    // A group that was idle has saved no time.
    const auto [found, was_idle] = lines_.try_emplace(group, least_time_);
    auto& line = found->second;
    if (was_idle) line.is_quick = std::erase(idle_and_slow_, group) == 0;
    line.waiting.push_back(std::move(query));
    if (line.waiting.size() == 1) enter(group, line);
  }

  [[nodiscard]] bool can_start() const { return next() != order_.end(); }
  /// Only if can_start(). Call finish() afterwards.
  [[nodiscard]] std::pair<Group, Query> start() {
    const auto group = next()->second;
    auto& line = lines_.at(group);
    order_.erase(line.place());
    std::pair started{group, std::move(line.waiting.front())};
    line.waiting.pop_front();
    if (line.is_quick && line.running == 0 && running_ > 0) shared_starts_ = 2 * threads_;
    if (!line.is_quick && shared_starts_ > 0) --shared_starts_;
    ++line.running;
    ++running_;
    least_time_ = std::max(least_time_, line.time);
    if (!line.waiting.empty()) enter(group, line);
    return started;
  }
  void finish(const Group& group, duration took) {
    auto& line = lines_.at(group);
    order_.erase(line.place());
    --line.running;
    --running_;
    line.time += took;
    line.is_quick = took <= quick_max;
    if (line.waiting.empty()) return drop_if_idle(group);
    enter(group, line);
  }

  /// Removes the newest waiting query of `group` that `matches`. There must be one.
  template <class Predicate>
  [[nodiscard]] Query remove_newest(const Group& group, const Predicate& matches) {
    auto& line = lines_.at(group);
    const auto found = std::find_if(line.waiting.rbegin(), line.waiting.rend(), matches).base() - 1;
    auto removed = std::move(*found);
    line.waiting.erase(found);
    if (line.waiting.empty()) {
      order_.erase(line.place());
      drop_if_idle(group);
    }
    return removed;
  }
  /// Removes every waiting query.
  [[nodiscard]] std::deque<Query> clear() {
    std::deque<Query> removed;
    for (const auto& [place, group] : std::exchange(order_, {})) {
      for (auto& query : std::exchange(lines_.at(group).waiting, {})) {
        removed.push_back(std::move(query));
      }
      drop_if_idle(group);
    }
    return removed;
  }

 private:
  static constexpr std::size_t remembered_max = 64;

  using position = std::tuple<std::size_t, duration, std::uint64_t>;
  using order = std::map<position, Group>;

  struct group_line {
    explicit group_line(duration initial) : time(initial) {}
    [[nodiscard]] position place() const { return {running, time, arrival}; }

    std::deque<Query> waiting;
    std::size_t running = 0;
    duration time;
    std::uint64_t arrival = 0;  ///< decides between equals
    bool is_quick = true;
  };

  void enter(const Group& group, group_line& line) {
    line.arrival = ++arrivals_;
    order_.emplace(line.place(), group);
  }
  void drop_if_idle(const Group& group) {
    const auto found = lines_.find(group);
    if (found->second.running > 0) return;
    if (!found->second.is_quick) idle_and_slow_.push_back(group);
    if (idle_and_slow_.size() > remembered_max) idle_and_slow_.pop_front();
    lines_.erase(found);
  }
  [[nodiscard]] order::const_iterator next() const {
    if (running_ > threads_) return order_.end();
    return std::ranges::find_if(order_, [this](const auto& waiting) {
      const auto& line = lines_.at(waiting.second);
      if (running_ == threads_) return line.running == 0 && line.is_quick;
      return line.is_quick || shared_starts_ == 0 || line.running < slow_running_max_;
    });
  }

  std::size_t threads_;
  std::size_t slow_running_max_;  ///< of one group, while `shared_starts_` is not 0
  /// For so many more slow queries, a quick group that has run beside another counts as active.
  std::size_t shared_starts_ = 0;
  std::map<Group, group_line> lines_;
  order order_;                      ///< the groups that have a query waiting
  std::deque<Group> idle_and_slow_;  ///< they may be sending one query at a time
  std::size_t running_ = 0;
  duration least_time_{};  ///< of the groups that have started a query lately
  std::uint64_t arrivals_ = 0;
};

}  // namespace troupe::groups
