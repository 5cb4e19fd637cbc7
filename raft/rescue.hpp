// rescue: how a group continues after a majority of its voters is permanently lost. This is not
// part of Raft and gives up its guarantee: entries that only the lost members held are gone.
// Independent of links and of authorisation.
//
// The survivor with the most up-to-date log (Raft §5.4.1) appends a configuration of the survivors
// without consensus. It takes effect at once (Thesis §4.1), and an ordinary election follows.
//
// Clients may have seen the indexes of the lost entries, as versions, session IDs or fencing
// tokens. So a leap comes first: one entry without data that covers all indexes which the lost
// members can have used. Like a bundle, it stands for the entries that it covers, so Raft's rules
// are unchanged. Logs have no gaps, so a replica that has the new configuration has the leap too.
#pragma once

#include <cstdint>
#include <vector>

#include "raft/configuration.hpp"
#include "raft/output.hpp"

namespace troupe::raft {

/// The lost members may have reached terms that no survivor has seen. The forced entry skips past
/// them, so that index and term still identify one entry (Raft §5.3) and a lost member's log is
/// recognised as different if it reappears.
inline constexpr std::uint64_t rescue_term_leap = 1'000'000;

/// Whether the members that are not `unreachable` can elect a leader.
bool has_quorum_without(const configuration& peers, const std::vector<node_id>& unreachable);

/// A non-joint configuration of all members that are not `lost`. Learners stay learners, except for
/// `self`, which holds the authoritative log and must lead.
configuration survivors_of(const configuration& peers, const std::vector<node_id>& lost,
                           node_id self);

/// For a log that ends at `last`. A leap covers the indexes from there to `unused_after`, if that
/// is larger. The core must be recreated from storage afterwards.
write forced_configuration(const hard_state& hard, log_index last, log_index unused_after,
                           configuration peers, bytes context);

}  // namespace troupe::raft
