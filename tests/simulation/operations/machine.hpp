// machine: one host of the operations simulation: its flags, its data directory and the process
// that runs on it. Plain data; independent of what happens to it.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/founding/founder.hpp"
#include "groups/peers/process_choice.hpp"
#include "raft/core.hpp"
#include "tests/simulation/storage.hpp"

namespace troupe::simulation::operations {

/// Every program has group 0. Group 1 comes with a release.
inline constexpr std::uint32_t group_count = 2;

inline raft::group_id id_of(std::uint32_t group) {
  return raft::group_id{group + 1};
}

/// The data of an entry is a number: an index into one of the cluster's tables, or just unique.
inline std::uint64_t number_in(const raft::entry& e) {
  return std::stoull(std::string(e.data.view()));
}

struct peer_record {
  std::uint32_t address = 0;  ///< the index of a machine
  std::uint64_t added = 0;    ///< increases when the node is added with a new data directory
  std::uint64_t storage = 0;  ///< 0: never connected
  bool was_member = false;
  bool is_removed = false;
};
using peer_records = std::map<raft::node_id, peer_record>;

struct stored_replica {
  log_image log{{}};
  raft::log_index applied;
  raft::configuration applied_peers;
  raft::log_index applied_peers_index;
  std::uint64_t cluster_id = 0;
  bool has_founding_entry = false;
  raft::log_origin origin = raft::log_origin::own;
};

struct directory {
  std::uint64_t storage = 0;
  codec::founding_state foundings;
  peer_records peers;
  std::array<stored_replica, group_count> replicas;

  // Known to the simulation only.
  bool is_foreign = false;              ///< it founded a cluster of its own
  std::set<std::uint64_t> rejected_by;  ///< storage IDs of the nodes with history that did so
};

struct replica {
  std::optional<raft::core> core;  ///< none without the group's processor
  groups::replica_start start;
  bool is_reading = false;
  std::optional<raft::log_index> caught_up_at;
  raft::term proposed_cluster_id_in;
  raft::term proposed_founding_in;
  bool may_conflict = false;  ///< it was sent a message from another history
};

struct process {
  groups::founder founder;
  groups::process_choice choice;
  std::array<replica, group_count> replicas{};
  std::set<raft::node_id> down{};  ///< peers whose link is known to be down
  std::map<raft::node_id, std::set<raft::group_id>> conflicts{};
  std::uint64_t saved_version = 0;
  std::uint64_t asked_round = 0;
  bool has_update = true;  ///< for the founder
  std::set<std::uint64_t> rejected_by{};  ///< not yet in the disk's `rejected_by`
};

struct flags {
  std::vector<raft::node_id> members;
  bool joins = false;
  bool begins_incomplete = false;
};

struct machine {
  std::uint32_t address = 0;
  std::string host;  ///< the address as text
  raft::node_id id;
  flags given;
  bool has_release = false;
  std::uint32_t side = 0;  ///< of a partition
  std::uint64_t incarnation = 0;
  directory disk;
  std::optional<process> running;
};

}  // namespace troupe::simulation::operations
