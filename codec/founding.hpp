// founding: the initial members of a group, and what nodes store and exchange to fix them once.
// Independent of the rules (cluster/founding/founder.hpp). Formats: founding.cpp.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "codec/decode_error.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"

namespace troupe::codec {

struct initial_member {
  raft::node_id id;
  std::uint64_t storage = 0;  ///< ID of its data directory; 0: unknown
  bool is_voter = true;
  friend bool operator==(const initial_member&, const initial_member&) = default;
  friend std::strong_ordering operator<=>(const initial_member&, const initial_member&) = default;
};

/// Sorted by id.
using initial_members = std::vector<initial_member>;

struct founding {
  initial_members members;  ///< empty: the group exists, but its initial members are unknown
  std::uint32_t order = 0;  ///< 0 for a cluster's first groups, else 1 more than the anchor's
  /// False if a node without this protocol took part; that node relied on its own flags.
  bool is_confirmed = false;
  friend bool operator==(const founding&, const founding&) = default;
  friend std::strong_ordering operator<=>(const founding&, const founding&) = default;
};

/// The nodes that decide on new groups, as one node sees them.
struct electorate {
  std::uint32_t order = 0;  ///< of the groups that it founds; 0: it comes from --members
  raft::group_id anchor{};  ///< whose members these are; none if no group can serve
  raft::log_index index{};  ///< an index at which the anchor had these members
  bool uses_entries = false;
  initial_members members{};  ///< without storage IDs
  friend bool operator==(const electorate&, const electorate&) = default;
  friend std::strong_ordering operator<=>(const electorate&, const electorate&) = default;
};

/// One node's agreement to a founding. Later ones compare greater.
struct confirmation {
  electorate by;
  founding value;
  friend bool operator==(const confirmation&, const confirmation&) = default;
  friend std::strong_ordering operator<=>(const confirmation&, const confirmation&) = default;
};

struct group_record {
  std::uint32_t removals = 0;  ///< how often a group of this name was removed
  std::optional<founding> founded{};
  std::optional<confirmation> confirmed{};  ///< only until it is founded
  std::uint64_t lineage = 0;                ///< the local replica's cluster ID (lineage.hpp)
  bool is_registered = false;               ///< this node has the group's processor
  bool is_held = false;                     ///< this node has a replica
  friend bool operator==(const group_record&, const group_record&) = default;
};

/// All that one node knows about foundings: its file DIR/foundings, and what it sends to peers.
struct founding_state {
  std::map<raft::group_id, group_record> groups{};
  std::optional<electorate> deciders{};
  std::set<raft::node_id> nodes_with_history{};  ///< that rejected this node while it was empty
  bool is_complete = false;  ///< `groups` includes all groups that are older than this protocol
  friend bool operator==(const founding_state&, const founding_state&) = default;
};

/// The process that a node believes to be another node.
struct process_claim {
  raft::node_id node;
  std::string address;  ///< from the process's hello
  /// The round in which the claim was made, once the process is accepted; 0 until then.
  std::uint64_t accepted_round = 0;
  friend bool operator==(const process_claim&, const process_claim&) = default;
};

constexpr std::uint32_t wanted_groups_max = 64;

/// The request and the response of the part `#peers`.
struct peer_report {
  raft::node_id node;
  std::string address;
  std::vector<process_claim> claims{};
  std::uint64_t version = 0;       ///< of the sender's founding_state
  std::uint64_t seen_version = 0;  ///< of the receiver's, as far as the sender has it
  std::string state{};             ///< encoded; empty if the receiver has this version
  /// Names of new groups for which a node without the processor is to run a stand-in replica.
  std::vector<std::string> wanted{};
  friend bool operator==(const peer_report&, const peer_report&) = default;
};

/// A `founding` entry is a founding_state in which only `removals` and `founded` are set.
std::string encode_founding_state(const founding_state& state);
raft::expected<founding_state, decode_error> decode_founding_state(std::string_view record);
std::string encode_peer_report(const peer_report& report);
raft::expected<peer_report, decode_error> decode_peer_report(std::string_view record);

}  // namespace troupe::codec
