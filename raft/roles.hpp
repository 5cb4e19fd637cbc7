// roles: the state that a replica has only in one role. Independent of the roles' behaviour.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "raft/progress.hpp"
#include "raft/quorum.hpp"
#include "raft/types.hpp"

namespace troupe::raft {

/// A read that was forwarded to the leader on behalf of this replica's host.
struct forwarded_read {
  read_id id;
  std::uint64_t asked_at_ticks;
};

struct follower_state {
  std::vector<forwarded_read> forwarded;  ///< in request order
};
struct pre_candidate_state {
  votes answers;
};
struct candidate_state {
  votes answers;  ///< our own counts once it is durable
};
struct leader_state {
  std::vector<progress> followers;  ///< all other members, sorted by id
  std::uint32_t heartbeat_elapsed = 0;  ///< ticks since heartbeats, or appends that replace them
  std::uint64_t heartbeats_at = 0;      ///< in ticks: when real heartbeats were last sent
  bool has_committed = false;  ///< an entry of this term is committed (Raft §8, Thesis §6.4)
  node_id transferee;          ///< none unless a leadership transfer is in progress
  std::uint32_t transfer_elapsed = 0;
  bool has_sent_timeout_now = false;  ///< from then on a lease proves nothing in this term
  std::uint64_t makes_way_at = 0;     ///< in ticks: earliest transfer because of stalled storage
  std::uint32_t idle_elapsed = 0;     ///< ticks since the last activity other than heartbeats
  std::optional<std::uint64_t> commit_notice_at;  ///< in ticks; none: all followers are notified
};

}  // namespace troupe::raft
