// group_change: applies a membership change to one group, retrying on transient errors.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "apps/ctl/commands.hpp"
#include "apps/ctl/membership.hpp"

namespace troupe::apps {

enum class group_outcome { done, already };

struct meant_groups {
  std::vector<std::string> names;
  bool is_placed = false;          ///< all groups are meant, and placement decides their members
  bool shards_follow = false;      ///< by themselves, after the other groups have changed
  std::set<std::string> shards{};  ///< then those among `names`, with the groups of kinds

  /// The groups that a command has to change.
  [[nodiscard]] std::vector<std::string> without_shards() const;
};

/// The given group, or all groups that are on every node if none is given.
raft::expected<meant_groups, failure> member_groups(session& s, const std::string& group);
/// Only their names.
raft::expected<std::vector<std::string>, failure> groups_meant(session& s,
                                                               const std::string& group);

enum class evidence {
  none,
  likely,  ///< in a follower's view, which may be stale
  certain  ///< in the leader's view
};

/// Whether the group has these changes already.
evidence is_done_already(session& s, const std::string& group, const member_changes& changes,
                         const std::string& transition);

/// Whether the leader's rejection is the one that it gives for a change that has been made.
bool may_mean_done(const failure& failed);

/// Fails if `address` is an endpoint at which a node serves HTTP.
outcome check_peer_address(const session& s, const std::string& address);

/// Asks a node whether every group would keep a responding majority. Changes nothing.
outcome check_all_groups(session& s, const member_changes& changes, const std::string& transition);

/// The error for node `id` if an endpoint rejects it or is rejected by it.
std::optional<failure> rejection_of(const session& s, std::uint64_t id);

/// Checks the current membership before each attempt, so that retrying after an unknown outcome is
/// safe. `transition` may be empty.
raft::expected<group_outcome, failure> change_group(session& s, const std::string& group,
                                                    const member_changes& changes,
                                                    const std::string& transition);

/// Once the other groups have these changes: waits until the shards have followed, including those
/// that were created meanwhile. The timeout starts again whenever fewer are left. Returns those
/// that the caller must change itself: they are stuck, or an operator has changed them alone.
raft::expected<std::set<std::string>, failure> await_shards(session& s,
                                                            const member_changes& changes);

/// The address that `endpoint` has for node `id`; empty if it has none or does not respond.
std::string address_known_at(const session& s, const std::string& endpoint, std::uint64_t id);

/// After a node has left `group`, or all groups if that is empty: waits until the endpoints have
/// applied that, and after a few seconds warns of those that have not. A leader that has not would
/// add the node again with its old data directory.
void await_removal(const session& s, std::uint64_t id, const std::string& group = {});

}  // namespace troupe::apps
