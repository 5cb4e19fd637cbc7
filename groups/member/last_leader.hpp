// last_leader: the most recent leader that a replica has known, kept while the group has none.
#pragma once

#include <utility>

#include "raft/types.hpp"

namespace troupe::groups {

class last_leader {
 public:
  /// None until the replica has learned of its first leader.
  [[nodiscard]] raft::node_id id() const { return id_; }
  /// Whether its node has been lost since.
  [[nodiscard]] bool is_gone() const { return is_gone_; }

  void lost(raft::node_id node) { is_gone_ = is_gone_ || node == id_; }
  /// Returns the previous value.
  last_leader replace(raft::node_id leader) {
    const auto previous = std::exchange(*this, {});
    id_ = leader;
    return previous;
  }

 private:
  raft::node_id id_;
  bool is_gone_ = false;
};

}  // namespace troupe::groups
