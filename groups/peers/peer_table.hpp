// peer_table: what this node knows about its cluster: the nodes with their addresses and storage
// IDs, the links to them, and who rejects whom. One lock covers these, because a handshake checks
// and changes them together; replica_table has its own, which is taken second. Readable and
// writable from every thread; never blocks. It stores facts; the decisions are in handshake.hpp,
// fence.hpp and process_choice.hpp.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "codec/hello.hpp"
#include "codec/membership.hpp"
#include "codec/raft_codec.hpp"
#include "codec/rescue_notice.hpp"
#include "groups/peers/handshake.hpp"
#include "groups/peers/process_choice.hpp"
#include "groups/peers/rejection.hpp"
#include "groups/peers/replica_table.hpp"
#include "raft/types.hpp"

namespace troupe::groups {

/// In a book more may follow of a member, without an address: 0 marks one that is to vote later,
/// anything else is the birth of the data directory that takes part for it.
inline bool tells_birth(const codec::member_record& record) {
  return record.address.empty() && record.added != 0;
}

/// The outcome of this node's latest attempt to reach a peer.
enum class reach : std::uint8_t {
  untried,
  responds,
  unreachable,
  rejection,          ///< by either side
  rejects_with_data,  ///< the peer rejects this node, and its response shows that it has history
};

/// Which groups decide who belongs to the cluster.
enum class node_source : std::uint8_t {
  unknown,         ///< the directory is not loaded, or does not exist: all groups but shards
  all_groups,      ///< the directory has yet to take over
  directory_only,  ///< it decides the members
};

struct rescue_records {
  codec::rescue_notice made;   ///< whom the rescues on this node have given up
  codec::rescue_notice fence;  ///< the proof that this node was given up, if it has one

  [[nodiscard]] bool is_fenced() const { return !fence.given_up.empty(); }
};

class peer_table : public replica_table {
 public:
  /// What the settings say, over what was remembered: a node that was removed stays removed.
  /// `timeout` is that of process_choice.
  peer_table(const std::map<raft::node_id, std::string>& configured, codec::known_nodes remembered,
             raft::node_id self = {}, std::chrono::milliseconds timeout = std::chrono::seconds{1});

  /// Called without the table's lock, by the thread that made the change: `stored` after a change
  /// of the nodes, `contact` after a change of a link or of a claimed process.
  void on_change(std::function<void()> stored, std::function<void()> contact = {});

  // ---- nodes ------------------------------------------------------------------------------------

  [[nodiscard]] std::string address_of(raft::node_id n) const;
  /// Whether the node belongs to the cluster.
  [[nodiscard]] bool contains(raft::node_id n) const;
  /// Whether a group has it, or has added it. A node that only --members names belongs to none.
  [[nodiscard]] bool is_in_a_group(raft::node_id n) const;
  /// All that belong, this node included.
  [[nodiscard]] std::map<raft::node_id, std::string> addresses() const;
  [[nodiscard]] codec::known_nodes remembered() const;
  /// The records of these members, as a configuration entry carries them.
  [[nodiscard]] codec::address_book book_of(const std::vector<raft::node_id>& members) const;
  /// These nodes are, or may become, members of a group.
  void learn_of(const codec::address_book& book);
  /// The same, if node_source allows the group to add nodes.
  void learn_of(const codec::address_book& book, raft::group_id group);
  /// The group's newest committed configuration. Adds and drops nodes as node_source allows.
  void follow(raft::group_id group, const raft::configuration& peers);
  void set_source(node_source source);
  [[nodiscard]] bool may_add_nodes(raft::group_id group) const;
  /// Records the node's storage ID and, unless empty, its address, if check_membership() passes.
  std::optional<rejection_reason> meet(raft::node_id n, std::uint64_t birth,
                                       const std::string& address);

  // ---- what the groups have agreed on -----------------------------------------------------------

  /// True if that changes the cluster ID.
  bool agreed(codec::group_level level, const codec::lineage& lineage = {});
  /// The highest level of any group here, and at least codec::oldest_live_level. Every admitted
  /// node supports it, but a group may have yet to apply it.
  [[nodiscard]] codec::group_level agreed() const;
  [[nodiscard]] codec::lineage cluster_id() const;
  /// The group was removed, and its name may be founded again; or a shard has left this node.
  void forget(raft::group_id group);

  // ---- links ------------------------------------------------------------------------------------

  /// Checks a hello or its response, and records an accepted peer.
  std::optional<rejection> admit(const introduction& peer, clock::time_point now = clock::now());
  /// This node's link to the peer is up.
  void connected(raft::node_id peer, codec::group_level supports);
  void disconnected(raft::node_id peer);
  void reached(raft::node_id peer, reach outcome);
  /// Returns how often in a row the peer has rejected this node for this reason.
  std::uint32_t rejected_by(raft::node_id peer, const codec::hello_reply& response);

  [[nodiscard]] bool is_connected(raft::node_id peer) const;
  /// Of all peers. One that sends frames responds, whatever becomes of this node's link to it.
  [[nodiscard]] std::map<raft::node_id, reach> reaches(clock::time_point now) const;
  /// The highest level that all nodes support; the floor while any is not connected. A node that
  /// only --members names, and that has never been seen, does not count.
  [[nodiscard]] codec::group_level common_level(codec::group_level own) const;
  /// The highest level that all connected nodes support.
  [[nodiscard]] codec::group_level connected_level(codec::group_level own) const;
  /// The peers whose latest response was a rejection.
  [[nodiscard]] std::map<raft::node_id, rejection_reason> rejecting_peers() const;
  void set_other_foundings(raft::node_id peer, std::set<raft::group_id> groups);
  /// The peers whose replica of the group is from another founding.
  [[nodiscard]] std::vector<raft::node_id> other_foundings_of(raft::group_id group) const;
  /// Whether `peer` is one of those. Its log has nothing in common with the one on this node.
  [[nodiscard]] bool has_other_history(raft::node_id peer, raft::group_id group) const {
    return std::ranges::count(other_foundings_of(group), peer) != 0;
  }

  // ---- rejections, for operators ----------------------------------------------------------------

  /// At most 64 are kept, as any process that reaches the port can cause them; more are dropped.
  void note(rejection what, clock::time_point now = clock::now());
  /// Those of the last 10 s, unless the same process has been accepted since, or its node has been
  /// added or replaced. A fenced node lists only that by its rescuer, which causes all others.
  [[nodiscard]] std::vector<rejection> rejections(clock::time_point now = clock::now()) const;
  [[nodiscard]] std::vector<std::string> rejection_messages() const;

  // ---- rescues; see fence.hpp -------------------------------------------------------------------

  /// Before the first handshake.
  void set_rescues(rescue_records stored);
  [[nodiscard]] rescue_records rescues() const;
  /// A rescue on this node continues without these nodes. The oldest records make room for them.
  void give_up(const std::vector<raft::node_id>& lost, std::uint64_t own_storage);
  /// The encoded notice that accompanies a rejection of this peer; empty if there is none.
  [[nodiscard]] std::string notice_for(const codec::node_storage& peer) const;
  /// True if this rejection fences the node. It accepts no peer from then on.
  bool fence_if_given_up(raft::node_id peer, const codec::hello_reply& rejection,
                         std::uint64_t own_storage);
  /// The node whose rescue has given this one up; none unless it is fenced.
  [[nodiscard]] raft::node_id fenced_by() const;

  // ---- processes; see process_choice.hpp --------------------------------------------------------

  /// A frame has arrived. False if another process runs as that node, or this one is fenced.
  bool heard(const codec::hello& from, clock::time_point now = clock::now());
  /// Drops the messages of a process that is not accepted, and those from other foundings.
  void filter(const codec::hello& from, std::vector<codec::group_message>& messages) const;
  [[nodiscard]] std::uint64_t round() const;
  [[nodiscard]] std::vector<codec::process_claim> claims(clock::time_point now) const;
  /// A report without an address is from the process that is claimed for its node.
  void receive(const codec::peer_report& report, std::uint64_t asked_in_round,
               clock::time_point now);
  std::vector<raft::node_id> settle(clock::time_point now);

 private:
  struct link {
    reach outcome = reach::untried;
    std::optional<codec::group_level> level;  ///< that the peer supports, while connected
    std::optional<rejection_reason> rejects;
    std::uint32_t rejections_in_a_row = 0;
    std::set<raft::group_id> other_foundings;
  };
  /// Peer, whether it is the one that rejects, its address, and the message.
  using rejection_key = std::tuple<raft::node_id, bool, std::string, std::string>;

  /// True when that is news.
  bool learn(const codec::member_record& record);
  bool learn_birth(const codec::address_book& in, const codec::member_record& told);
  [[nodiscard]] bool has_group(raft::node_id n) const;
  void notify(const std::function<void()>& listener) const;
  std::string rival_of(const introduction& peer, clock::time_point now);
  void move(raft::node_id n, const std::string& address);

  raft::node_id self_;
  mutable std::mutex guard_;
  codec::known_nodes nodes_;
  node_source source_ = node_source::unknown;
  cluster_identity cluster_;
  std::map<raft::node_id, link> links_;
  std::map<rejection_key, rejection> rejections_;
  rescue_records rescues_;
  process_choice processes_;
  std::function<void()> on_stored_;
  std::function<void()> on_contact_;
};

/// For operators: why a fenced node does not serve, and what they can do.
std::string why_fenced(raft::node_id self, raft::node_id rescuer);

/// E.g. "node 2, node 3".
std::string node_names(const std::vector<raft::node_id>& nodes);

}  // namespace troupe::groups
