// membership_watch: whether this node is still a member of the group. A removed replica is not
// always told so: it only stops hearing from the leader. So while no leader is known, this applies
// the rule in groups/peers/standing.hpp. Independent of how the members are changed.
#pragma once

#include <optional>

#include "groups/member/replica_parts.hpp"
#include "groups/peers/standing.hpp"

namespace troupe::groups {

class membership_watch {
 public:
  explicit membership_watch(const replica_parts& replica) : replica_(replica) {}

  void started();
  /// Call it in every flush. A replica that `may_move` to another node ignores rejections by other
  /// nodes: those are about the cluster, and its group's voters are too few to speak for that.
  void update(bool may_move, clock::time_point now);

  [[nodiscard]] standing status() const { return status_; }
  [[nodiscard]] bool is_member() const { return status_ == standing::belongs; }
  /// For the requests to a replica that is not a member. They fail at once, because another node
  /// can serve them.
  [[nodiscard]] error rejection() const;
  /// A node that is being added first receives old configurations, which do not include it. If it
  /// loses its leader meanwhile, it waits until this time for the next one.
  [[nodiscard]] std::optional<clock::time_point> joining_until() const;

  /// A node is fenced once it learns that the cluster was rescued without it (peers/fence.hpp). Its
  /// replicas keep their data, but take no step in Raft and serve no request.
  [[nodiscard]] bool is_fenced() const { return !fenced_by_.is_none(); }
  [[nodiscard]] raft::node_id fenced_by() const { return fenced_by_; }
  /// The node has been fenced since the replica started: the replica must restart.
  [[nodiscard]] bool is_outdated() const;

 private:
  void judge(bool heeds_rejections, clock::time_point now);
  void log_change(standing before, bool may_move) const;

  const replica_parts& replica_;
  standing status_ = standing::belongs;
  std::optional<clock::time_point> leaderless_since_;
  raft::node_id fenced_by_;  ///< the node on which the rescue was made
};

}  // namespace troupe::groups
