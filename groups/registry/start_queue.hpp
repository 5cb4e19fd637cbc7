// start_queue: limits how many groups start at once. With 10,000 simultaneous elections, each would
// time out before it finished and start over. A group frees its slot once it has found a leader or
// has had enough time to. Independent of actors and time.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <set>

#include "raft/types.hpp"

namespace troupe::groups {

class start_queue {
 public:
  explicit start_queue(std::size_t starting_max) : starting_max_(starting_max) {}

  /// Queues the group last. One that is already waiting keeps its position.
  void add(raft::group_id g) {
    if (waiting_.insert(g).second) order_.push_back(g);
  }
  /// Queues the group first, because it has already had its turn.
  void add_again(raft::group_id g) {
    if (waiting_.insert(g).second) order_.push_front(g);
  }
  /// The next group to start; none while all slots are taken.
  std::optional<raft::group_id> next() {
    while (!order_.empty() && !waiting_.contains(order_.front())) order_.pop_front();
    if (order_.empty() || starting_.size() >= starting_max_) return std::nullopt;
    const auto g = order_.front();
    order_.pop_front();
    waiting_.erase(g);
    starting_.insert(g);
    return g;
  }
  /// The group has started, or exited before that.
  void make_room(raft::group_id g) { starting_.erase(g); }
  /// The group is not to start any more.
  void remove(raft::group_id g) {
    waiting_.erase(g);
    starting_.erase(g);
  }

 private:
  std::size_t starting_max_;
  std::deque<raft::group_id> order_;
  std::set<raft::group_id> waiting_;  ///< those in `order_` that were not removed
  std::set<raft::group_id> starting_;
};

}  // namespace troupe::groups
