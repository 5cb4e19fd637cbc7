// membership_watch: tracks whether this node is still a member of a group that has no known leader.
// Adds timing to the rule in groups/peers/standing.hpp.
#pragma once

#include <optional>

#include "groups/messages.hpp"
#include "groups/peers/standing.hpp"
#include "groups/tables/services.hpp"
#include "raft/core.hpp"

namespace troupe::groups {

class membership_watch {
 public:
  /// Call after every input. A shard that placement moves ignores the rejections of other nodes:
  /// they are about the cluster, and its voters are too few to speak for that.
  void update(const raft::core& core, const node_facts& facts, bool heeds_rejections,
              clock::time_point now);

  /// For a replica that knows it by other means, and no longer calls update().
  void set_removed() { status_ = standing::removed; }

  [[nodiscard]] standing status() const { return status_; }
  [[nodiscard]] bool is_member() const { return status_ == standing::belongs; }
  /// A node that is being added first receives old configurations, which do not include it. If it
  /// loses its leader meanwhile, it waits until this time for the next one.
  [[nodiscard]] std::optional<clock::time_point> joining_until(const raft::core& core,
                                                               const node_facts& facts) const;

 private:
  standing status_ = standing::belongs;
  std::optional<clock::time_point> leaderless_since_;
};

}  // namespace troupe::groups
