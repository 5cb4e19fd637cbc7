// configuration_change: what a membership change asks for, and the configuration that it leads to.
// Thesis §4.1 (one voter at a time), §4.3 (joint consensus). Knows nothing of logs and roles.
#pragma once

#include <string>
#include <vector>

#include "raft/bytes.hpp"
#include "raft/configuration.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"

namespace troupe::raft {

struct member_change {
  change_kind kind = change_kind::update;
  node_id id;
};

struct configuration_change {
  joint_transition transition = joint_transition::automatic;
  std::vector<member_change> changes;  ///< empty: leave the joint phase
  bytes context;                       ///< becomes the data of the entry
};

/// The configuration that follows `now`, or why there is none: the change names no member, leaves
/// no voter, begins a joint phase inside of one or ends none.
expected<configuration, std::string> next_configuration(const configuration& now,
                                                        const configuration_change& change);

}  // namespace troupe::raft
