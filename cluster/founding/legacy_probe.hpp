// legacy_probe: asks a peer that predates the part `#peers` with which members it would found
// groups, using only requests that such a peer understands and that change nothing.
#pragma once

#include <chrono>
#include <functional>
#include <vector>

#include "actors/links/peer_links.hpp"
#include "groups/messages.hpp"
#include "groups/tables/local_groups.hpp"

namespace troupe::groups {

/// `done` is called at most once, from any thread: not at all if the peer leaves a request
/// unanswered, or has not yet connected to `self`. Sends two requests, and one for each of
/// `groups`.
void probe_legacy_peer(const actors::peer_links& links, raft::node_id self, raft::node_id peer,
                       const std::vector<group_entry_ptr>& groups,
                       std::chrono::milliseconds timeout, std::function<void(legacy_report)> done);

}  // namespace troupe::groups
