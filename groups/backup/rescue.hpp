// rescue: asks a running node's replica what is left of its group, and makes it continue without
// the members that it cannot reach (raft/rescue.hpp). Independent of other nodes' logs: the caller
// must choose the survivor with the most up-to-date one. docs/how-to/recover.md.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "codec/error.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"

namespace troupe {

class node;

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
};

using rescue_result = raft::expected<rescue_view, error>;

/// An empty `plan` changes nothing. Otherwise it must match the current view, whose quorum must be
/// lost; the group is rescued once it has applied the entry after `last_index`. Errors:
/// unknown_group, no_leader (the group is being loaded), refused. `done` runs on any thread.
void rescue(node& on, const std::string& group, std::string plan,
            std::function<void(rescue_result)> done);

}  // namespace troupe
