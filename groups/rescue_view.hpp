// rescue_view: what one replica knows about the quorum of its group. Independent of other nodes.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "raft/types.hpp"

namespace troupe {

enum class quorum_state : std::uint8_t {
  present,  ///< the members that this one reaches can elect a leader
  fading,   ///< they cannot, but a leader is still known
  lost,
  outside,  ///< this node was removed, or has no data of the group
};

struct rescue_view {
  raft::node_id self;
  quorum_state quorum = quorum_state::outside;
  raft::log_index last_index;
  raft::term last_term;
  std::vector<raft::node_id> reached;  ///< members, this one included
  std::vector<raft::node_id> lost;     ///< the other members
  std::string plan;                    ///< changes with the log's end and the lost members
  bool is_copy = false;                ///< its vote waits for all voters, the lost ones too
  raft::log_index applied{};
};

}  // namespace troupe
