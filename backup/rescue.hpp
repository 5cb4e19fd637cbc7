// rescue: asks a running node's replica what is left of its group, and makes it continue without
// the members that it cannot reach (raft/rescue.hpp). Independent of other nodes' logs: the caller
// must choose the survivor with the most up-to-date one. docs/how-to/backup.md#lost-quorum.
#pragma once

#include <functional>
#include <string>

#include "groups/rescue_view.hpp"
#include "raft/expected.hpp"
#include "troupe/error.hpp"

namespace troupe {

class node;

using rescue_result = raft::expected<rescue_view, error>;

/// An empty `plan` changes nothing. Otherwise it must match the current view, whose quorum must be
/// lost; the group is rescued once it has applied the entry after `last_index`. Errors:
/// unknown_group, no_leader (the group is being loaded), refused. `done` runs on any thread.
void rescue(node& on, const std::string& group, std::string plan,
            std::function<void(rescue_result)> done);

}  // namespace troupe
