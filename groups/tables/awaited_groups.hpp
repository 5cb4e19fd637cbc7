// awaited_groups: the groups that a request is waiting for, and that this node should hold but has
// not started yet. A node that starts thousands of replicas takes these first. Independent of
// requests and of how replicas start. Thread-safe.
//
//   bound    16,384 groups; further ones wait for their turn
#pragma once

#include <cstddef>
#include <mutex>
#include <set>
#include <utility>

#include "raft/types.hpp"

namespace troupe::groups {

class awaited_groups {
 public:
  void add(raft::group_id id) {
    const std::lock_guard lock(guard_);
    if (ids_.size() < groups_max) ids_.insert(id);
  }
  [[nodiscard]] std::set<raft::group_id> take() {
    const std::lock_guard lock(guard_);
    return std::exchange(ids_, {});
  }

 private:
  static constexpr std::size_t groups_max = 16'384;

  std::mutex guard_;
  std::set<raft::group_id> ids_;
};

}  // namespace troupe::groups
