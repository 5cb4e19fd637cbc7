// rescue: how a group goes on when a majority of its voters is lost for good. This is no part of
// Raft and gives up its guarantee: what only the lost members held is gone. Knows nothing of links,
// nor of who may ask for it.
//
// The survivor with the most up-to-date log (Raft §5.4.1) appends a configuration of the survivors
// that nobody agreed on. It is in force at once (Thesis §4.1), and an ordinary election follows.
#pragma once

#include <cstdint>
#include <vector>

#include "raft/configuration.hpp"
#include "raft/output.hpp"

namespace troupe::raft {

/// The lost members may have gone through terms that no survivor has heard of. The forced entry
/// leaps beyond them, so that index and term still name one entry (Raft §5.3): a log of theirs that
/// turns up is seen to differ.
inline constexpr std::uint64_t rescue_term_leap = 1'000'000;

/// Whether the members that are not `away` can elect a leader.
bool has_quorum_without(const configuration& peers, const std::vector<node_id>& away);

/// A stable configuration of all that are not `lost`. Learners stay learners, except for `self`,
/// which holds the log that counts and has to lead.
configuration survivors_of(const configuration& peers, const std::vector<node_id>& lost,
                           node_id self);

/// For a log that ends at `last`. The member's core has to be made anew from storage afterwards.
write forced_configuration(const hard_state& hard, log_index last, configuration peers,
                           bytes context);

}  // namespace troupe::raft
