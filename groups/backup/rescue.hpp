// rescue: asks the member of a running node what is left of its group, and has it go on without the
// members that it does not reach (raft/rescue.hpp). Knows nothing of other nodes' logs: choosing
// the survivor with the most up-to-date one is the caller's job. docs/rescue.md.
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
  outside,  ///< this node was removed, or has nothing of the group
};

struct rescue_view {
  raft::node_id self;
  quorum_state quorum = quorum_state::outside;
  raft::log_index last_index;
  raft::term last_term;
  std::vector<raft::node_id> reached;  ///< members, this one included
  std::vector<raft::node_id> lost;     ///< the other members
  std::string plan;                    ///< changes with the end of the log and with who is lost
  bool is_copy = false;                ///< its vote waits for all voters, the lost ones too
};

using rescue_result = raft::expected<rescue_view, error>;

/// With an empty `plan` nothing changes. Else it has to be that of the present view, whose quorum
/// is lost; the group is rescued once it has applied the entry after `last_index`. Errors:
/// unknown_group, no_leader (the group is being loaded), refused. `done` runs on any thread.
void rescue(node& on, const std::string& group, std::string plan,
            std::function<void(rescue_result)> done);

}  // namespace troupe
