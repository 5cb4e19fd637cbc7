// cluster_agreement: what a replica has to agree on with the other nodes, apart from its commands.
// Independent of how the nodes reach these agreements.
//
// - The group's founding names its initial members. Two nodes that assumed different ones could
//   each elect a leader, so a replica loads only once the cluster keeper has published them. The
//   log of one group, the anchor, records the foundings of the others
//   (docs/internals/membership.md#founding).
// - The group's feature level says which formats all members can read (codec/feature.hpp). The
//   leader raises it with a log entry, once every node supports more. A group that is new, or was
//   stored by an old release, gets the floor (codec::oldest_live_level) before any other entry.
// - The same entry carries a random number, from which the cluster ID is made.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "codec/group_level.hpp"
#include "groups/member/level_agreement.hpp"
#include "groups/member/replica_parts.hpp"

namespace troupe::groups {

class cluster_agreement {
 public:
  explicit cluster_agreement(replica_parts& replica) : replica_(replica) {}

  // ---- starting ---------------------------------------------------------------------------------

  /// The members that an empty log starts with, which may be none. Empty while the replica must not
  /// be loaded yet; the group actor gets `due` when that changes.
  [[nodiscard]] std::optional<raft::configuration> initial_members();
  /// Reads the stored level, and gives an empty log its initial members.
  void loaded(actors::loaded_member& stored);
  /// Adds the options that follow from the agreements.
  [[nodiscard]] raft::core_options applied_to(raft::core_options options) const;
  /// The replica began without members, and has since become an initial one: it must restart.
  [[nodiscard]] bool is_outdated() const;

  // ---- founding ---------------------------------------------------------------------------------

  [[nodiscard]] const replica_start& start() const { return start_; }
  /// Whether `message` belongs to an election that this replica must stay out of.
  [[nodiscard]] bool ignores(const raft::message& message) const;
  /// Tells the cluster keeper what this replica's log and state show.
  void report() const;
  /// For the anchor's leader.
  void propose(const found_groups& groups);
  [[nodiscard]] std::optional<group_problem> problem() const;

  /// Whether the log is this node's own, or a copy that may lack entries that it has acknowledged.
  [[nodiscard]] raft::log_origin origin() const { return origin_; }
  /// Records that a copied log has caught up, if it has. After a restart, also tells the core
  /// whether a voter's reply is blocked.
  void flushed();
  /// Why the replica does not vote, if a voter's reply has been blocked for long; otherwise empty.
  [[nodiscard]] const std::string& why_blocked() const { return why_blocked_; }

  // ---- the feature level ------------------------------------------------------------------------

  /// That of the applied entries, which is below the floor until the level entry is among them.
  [[nodiscard]] codec::group_level level() const { return level_.level(); }
  /// On the leader: the level at which an entry that it appends now is applied, or a lower one.
  [[nodiscard]] codec::group_level appended_level() const;
  /// On the leader, proposes a higher level if all nodes support one. False if the core has
  /// rejected that, as it does during a slow write: call again after a tick, also if the group is
  /// idle.
  [[nodiscard]] bool propose_upgrade(clock::time_point now);
  /// Call it before proposing anything. A leader whose log may be below the floor appends the level
  /// entry, and does not wait until that is applied: the group may be stuck at an earlier entry.
  /// False if the core has rejected it; then nothing else may be proposed either.
  [[nodiscard]] bool ensure_floor();
  /// A node has connected or disconnected, or this replica has become the leader.
  void look_soon() { level_.look_soon(); }
  void applied(const codec::agreement& on);

 private:
  [[nodiscard]] raft::node_id blocked_voter() const;
  void watch_replies();

  replica_parts& replica_;
  std::optional<clock::time_point> blocked_since_;
  std::string why_blocked_;
  replica_start start_;
  raft::configuration logged_initial_;  ///< empty if the log no longer begins at index 1
  std::shared_ptr<const persistence::group_state> data_;
  raft::log_origin origin_ = raft::log_origin::own;
  level_agreement level_;
  codec::group_level proposed_level_ = codec::group_level::level_0;
  raft::term proposed_in_;  ///< the term in which this replica has appended `proposed_level_`
};

}  // namespace troupe::groups
