// founder: one node's part in fixing the initial members of each group, once. A pure state machine:
// independent of actors, clocks, locks, files and links.
//
// Nodes exchange their whole founding_state, so each learns of every group, and a group that any
// peer knows is never founded again. A new group gets the members of the *electorate*:
//
//   - while no group exists, the nodes of --members;
//   - afterwards, the members of the *anchor*: the directory once it is founded, and until then the
//     oldest group whose processor is registered;
//   - if no such group is left, the nodes in the peer table.
//
// Every member must report the same electorate and have the group's processor. Then the anchor's
// leader commits an entry, for which a majority is enough. Without an anchor, each member confirms
// durably, and the group is founded once all have. Both are Paxos with the electorate as the
// ballot: a value that an earlier electorate may have chosen is always carried over.
//
// Groups that a program adds in quick succession share one round or entry, so a new cluster founds
// the directory with its first groups. Until its group is founded, a node reports `not_founded` but
// stays ready, so that a rollout can continue. A stand-in ends with its process, and the node
// applies the log once its program has the processor. A skipped node that has never connected holds
// back neither later foundings nor the feature level.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "codec/founding.hpp"
#include "groups/replica_start.hpp"
#include "raft/configuration.hpp"
#include "raft/types.hpp"

namespace troupe::groups {

replica_start start_of(const std::optional<codec::founding>& founded, raft::node_id self,
                       std::uint64_t storage);

/// Whether two nodes hold replicas of different groups with one name. They must not exchange
/// Raft messages.
bool are_different_foundings(const codec::group_record& a, const codec::group_record& b);

struct founding_inputs {
  std::vector<raft::node_id> listed;  ///< --members; empty with --join
  bool may_skip = false;              ///< --begin-incomplete, and peers have had time to respond
  std::map<raft::node_id, std::uint64_t> storage_ids;  ///< of the peers that were ever connected
  std::optional<anchor_view> anchor;                   ///< of the group founder::anchor()
  friend bool operator==(const founding_inputs&, const founding_inputs&) = default;
};

/// Why a member of the electorate has not agreed.
enum class obstacle : std::uint8_t {
  no_report,      ///< it has not been tried yet, or is connected and has not reported yet
  unreachable,    ///< it does not respond
  rejection,      ///< it responds, but one side rejects the other
  has_history,    ///< it rejected this node, and has data
  other_members,  ///< it reports another electorate, or none
};

class founder {
 public:
  founder(raft::node_id self, std::uint64_t storage, codec::founding_state stored,
          raft::group_id directory_id = {});

  // ---- events on this node ----------------------------------------------------------------------

  void registered(raft::group_id group);
  /// The replica has entries. `derived` is what its log shows, for a group without a record.
  void holds(raft::group_id group, const codec::founding& derived, std::uint64_t lineage);
  /// An operator removed the group. Its name may be founded again.
  void removed(raft::group_id group);
  /// The first committed founding entry for each of these groups has been applied.
  void committed(const codec::founding_state& entry);

  // ---- events of peers --------------------------------------------------------------------------

  void connected(raft::node_id peer);
  void unreachable(raft::node_id peer);
  void rejected(raft::node_id peer, bool has_history);
  void receive(raft::node_id peer, codec::founding_state state);
  /// `leader` has added this node to `group` and begins to send it the log. If the node has no
  /// replica yet, this decides which cluster it belongs to: what others reported is discarded.
  void follows(raft::node_id leader, raft::group_id group);

  /// Confirms and founds what the events allow. Returns the entry that the anchor's leader should
  /// propose, which is usually empty.
  codec::founding_state step(const founding_inputs& inputs);

  // ---- results ----------------------------------------------------------------------------------

  /// Must be durable before it is sent to a peer and before a replica starts from it.
  [[nodiscard]] const codec::founding_state& state() const { return state_; }
  /// Increases whenever state() changes.
  [[nodiscard]] std::uint64_t version() const { return version_; }
  /// None while no registered group is founded.
  [[nodiscard]] raft::group_id anchor() const;
  [[nodiscard]] replica_start start_of(raft::group_id group) const;
  /// The groups in which `peer` holds a replica from another founding.
  [[nodiscard]] std::set<raft::group_id> conflicts_with(raft::node_id peer) const;
  [[nodiscard]] std::map<raft::node_id, obstacle> obstacles() const;
  /// The nodes that lack the group's processor; before it is founded, those not known to have it.
  /// While there are any, the group does not count for readiness.
  [[nodiscard]] std::vector<raft::node_id> without_processor(raft::group_id group) const;

 private:
  struct peer_state {
    std::optional<obstacle> link = obstacle::no_report;  ///< none: `reported` is current
    codec::founding_state reported;
  };

  void merge(const codec::founding_state& other);
  void learn(raft::group_id group, const codec::group_record& other);
  void found(codec::group_record& record, const codec::founding& value);
  [[nodiscard]] std::optional<codec::electorate> electorate_for(const founding_inputs& in) const;
  [[nodiscard]] const codec::group_record* record_of(raft::node_id node, raft::group_id id) const;
  [[nodiscard]] bool is_skipped_by_peer(raft::node_id node) const;
  [[nodiscard]] std::optional<std::vector<raft::node_id>> quorum(const codec::electorate& deciders,
                                                                 bool may_skip) const;
  [[nodiscard]] codec::founding fresh_value(const codec::electorate& deciders,
                                            const std::vector<raft::node_id>& present,
                                            const founding_inputs& inputs) const;
  void confirm(raft::group_id group, const codec::confirmation& own,
               const std::vector<raft::node_id>& present);

  raft::node_id self_;
  std::uint64_t storage_;
  raft::group_id directory_;
  codec::founding_state state_;
  std::uint64_t version_ = 1;
  std::map<raft::node_id, peer_state> peers_;
};

}  // namespace troupe::groups
