// group_change: carries a change of members through in one group, trying again while that
// may help. Prints nothing.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "apps/ctl/commands.hpp"
#include "apps/ctl/membership.hpp"

namespace troupe::apps {

enum class group_outcome { done, already };

/// The group; all that a node knows when none is named.
raft::expected<std::vector<std::string>, failure> groups_meant(session& s,
                                                               const std::string& group);

enum class evidence {
  none,
  likely,  ///< in a follower's view, which may be old
  certain  ///< in the leader's view
};

/// Whether the group has these changes already.
evidence is_done_already(session& s, const std::string& group, const member_changes& changes,
                         const std::string& transition);

/// Whether the leader's rejection is the one that it gives for a change that has been made.
bool may_mean_done(const failure& failed);

/// Asks a node whether every group would keep a responding majority. Changes nothing.
outcome check_all_groups(session& s, const member_changes& changes, const std::string& transition);

/// The error for node `id` if an endpoint rejects it or is rejected by it.
std::optional<failure> rejection_of(const session& s, std::uint64_t id);

/// Looks before each try what has happened already, so that a try whose outcome is unknown may be
/// followed by another one. `transition` may be empty.
raft::expected<group_outcome, failure> change_group(session& s, const std::string& group,
                                                    const member_changes& changes,
                                                    const std::string& transition);

/// Where the node at `endpoint` knows another node; empty when it does not, or does not answer.
std::string address_known_at(const session& s, const std::string& endpoint, std::uint64_t id);

/// After a node has left `group`, or all groups if that is empty: waits until the endpoints have
/// applied that, and after a few seconds warns of those that have not. A leader that has not would
/// add the node again with its old data directory.
void await_removal(const session& s, std::uint64_t id, const std::string& group = {});

}  // namespace troupe::apps
