// staged_change: splits an operator's request to add voters into stages. New nodes start as
// learners: as voters with an empty log they could block every commit, forever if an address is
// mistyped. Independent of the log and of addresses.
#pragma once

#include <string>
#include <vector>

#include "codec/membership.hpp"
#include "raft/configuration.hpp"
#include "raft/types.hpp"
#include "troupe/error.hpp"

namespace troupe::groups {

struct staged_change {
  codec::membership_request first;     ///< the change to propose now
  std::vector<raft::node_id> to_vote;  ///< learners that become voters once they have caught up
  /// The request also removes or demotes voters. That must wait until the new nodes can take over,
  /// and must be requested again.
  bool is_unfinished = false;
};

/// `to_vote`: the learners that are already scheduled for promotion.
staged_change staged(const codec::membership_request& asked, const raft::configuration& now,
                     const std::vector<raft::node_id>& to_vote);

/// Code ok if `change` fits the members that `group` has `now`. Only a node that is being added
/// comes with an address. That is how "add" differs from "promote" and "demote".
error misfit_of(const codec::wanted_change& change, const raft::configuration& now,
                const std::string& group);

}  // namespace troupe::groups
