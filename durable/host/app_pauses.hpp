// app_pauses: the directory's record of what is paused in all tenants of an app, from which a new
// tenant gets its pauses. Independent of how the existing ones get them. Thread-safe and
// non-blocking. See docs/internals/durable.md#a-group-for-each-tenant.
//
// A new tenant's gate adds the recorded pauses to its first `declare`, before which it runs
// nothing. The gate's view of the directory must have the tenant, so it also has every earlier
// change. Any later change reaches the tenant as a command, which fails until the schema is stored.
// So an old view cannot undo a change that has succeeded.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/placement/directory/commands.hpp"
#include "durable/host/host_services.hpp"

namespace troupe::durable {

/// Nullopt unless the command pauses or resumes the app or a type.
std::optional<placement::set_app_pause> pause_change_in(const std::string& app,
                                                        const shard_command& command);

/// As this node's view of the directory has them.
std::vector<type_pause> recorded_pauses(const host_services& node, const std::string& app);

/// Adds the recorded pauses to each declare_command. For the leader of a tenant without a schema.
/// Error: no_leader, if this node's view is older than the tenant.
[[nodiscard]] error pass_on_pauses(const host_services& node, const std::string& app,
                                   const std::string& exact_group,
                                   std::vector<raft::bytes>& commands);

}  // namespace troupe::durable
