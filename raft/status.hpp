// status: the values in which a replica reports its Raft state. They are public, through
// troupe/status.hpp, so they are independent of the core, its log and its messages.
#pragma once

#include <cstdint>
#include <vector>

#include "raft/configuration.hpp"
#include "raft/types.hpp"

namespace troupe::raft {

/// Raft figure 2, persistent state on all servers.
struct hard_state {
  raft::term term;
  node_id vote;  ///< none when the member has not voted in `term`
  friend bool operator==(const hard_state&, const hard_state&) = default;
};

enum class role : std::uint8_t { follower, pre_candidate, candidate, leader };

struct soft_state {
  raft::role role = role::follower;
  raft::term term;
  node_id leader;  ///< none when unknown
  friend bool operator==(const soft_state&, const soft_state&) = default;
};

enum class progress_state : std::uint8_t { probe, replicate, snapshot };

struct progress_status {
  node_id id;
  bool learner = false;
  progress_state state = progress_state::probe;
  log_index match;
  log_index next;
  bool paused = false;
  bool recently_active = false;
  std::uint32_t in_flight = 0;
  bool in_flight_full = false;
  log_index pending_snapshot;
  std::uint64_t in_flight_bytes = 0;
};

struct core_status {
  node_id self;
  soft_state soft;
  hard_state hard;
  log_index commit;
  log_index applied;
  log_index first;   ///< first index that the log holds
  log_index stable;  ///< last durable index
  log_index last;
  configuration peers;
  bool peers_committed = true;
  bool peers_applied = true;  ///< the entry that brought them is
  node_id transferee;         ///< none unless leadership is being handed over
  bool quiesced = false;
  bool is_first_election = false;         ///< nobody has ever led; see first_election_needs_all
  log_index differs_at;                   ///< the index of a conflict; none without one
  std::vector<progress_status> progress;  ///< leader only; sorted by id
  bool hears_leader = false;  ///< one is known, and was heard within an election timeout
  std::uint64_t uncommitted_bytes = 0;
  std::uint64_t unapplied_bytes = 0;  ///< handed out and not yet applied
};

}  // namespace troupe::raft
