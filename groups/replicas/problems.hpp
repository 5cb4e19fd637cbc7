// problems: a replica's faults in the words that operators read. Independent of where they are
// shown.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "actors/applying/apply_monitor.hpp"
#include "groups/cluster_view.hpp"

namespace troupe::groups {

class group_entry;

/// The fault that keeps the replica from working; none if it has none.
std::optional<group_problem> fault_of(const std::string& group, const actors::replica_facts& facts);

/// Adds the problems, the versions and the count of exceptions.
void describe_processor(const actors::apply_monitor& monitor, group_status& status);
/// Adds what the comparison of whole states has found. Call it after describe_processor().
void describe_difference(const group_entry& entry, group_status& status);

/// True in the states in which the replica serves no query, and accepts no proposal as a leader.
constexpr bool is_out_of_service(codec::replica_state state) {
  return state > codec::replica_state::stuck;
}

/// True in the states in which the replica's data may be wrong.
constexpr bool has_doubtful_data(codec::replica_state state) {
  return state >= codec::replica_state::applied_skipped;
}

/// The error from a replica that is out of service. The request was not applied.
error out_of_service(const std::string& group, codec::replica_state state);

/// The replica's reason for the node not to be ready, or nothing: a fault counts only while the
/// group can serve without this node, so that one group cannot take every node out of service.
std::string readiness_reason(const actors::apply_monitor& monitor);

}  // namespace troupe::groups
