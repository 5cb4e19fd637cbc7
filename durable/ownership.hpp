// ownership: which shard owns an actor, by the shard separator that its type has in a schema
// (docs/internals/durable.md#messages-between-shards). Independent of rows and of the network.
//
// No version may change a type's separator, so any schema that has the type gives the same shard.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "durable/encoding/schema.hpp"
#include "durable/protocol.hpp"

namespace troupe::durable {

/// Empty if the type has none, or is not in the schema.
std::string_view separator_of(const schema& described, std::string_view type);

/// The part of the actor's key before its type's separator, by which waiting work takes turns. A
/// type without a separator has only the empty tenant.
std::string_view tenant_of(const schema& described, const actor_address& actor);

std::uint32_t shard_of(const schema& described, const actor_address& actor,
                       std::uint32_t shard_count);

/// Error: invalid_argument, which tells a client the type's separator.
[[nodiscard]] error check_owner(const schema& described, const actor_address& actor,
                                const shard_place& place);
/// Nullopt unless the error is from check_owner(). Empty if the type has no separator.
std::optional<std::string> separator_named_by(const error& why);

/// Error: refused, if the schema has a separator and the level is below 4.
[[nodiscard]] error check_separators_at(const schema& described, codec::group_level level);

// For an app with a group for each tenant.

/// Checks the separators and the start messages. Error: invalid_argument.
[[nodiscard]] error check_tenant_schema(const schema& described);

/// `APP:TENANT`.
std::string tenant_group_name(std::string_view app, std::string_view tenant);
/// The tenant whose group has this name, which may be an exact one. Empty if it is not the app's.
std::string_view tenant_in_group_name(std::string_view app, std::string_view group);

/// The part of `key` before the separator, or all of it. The view is into `key`.
/// Error: invalid_argument, if no group can have that name.
raft::expected<std::string_view, error> tenant_named_by(std::string_view key,
                                                        std::string_view separator);
/// Likewise with the separator of the actor's type. Error: invalid_argument, also for an unknown
/// type.
raft::expected<std::string_view, error> tenant_named_by(const schema& described,
                                                        const actor_address& actor);
/// For the prefix of a list, which must start with a whole name. Error: invalid_argument.
raft::expected<std::string_view, error> tenant_in_prefix(std::string_view prefix,
                                                         std::string_view separator);
/// Error: invalid_argument, if the actor is another tenant's or its key names none. Each tenant has
/// its own actors of limit_type.
[[nodiscard]] error check_tenant(const schema& described, const actor_address& actor,
                                 std::string_view tenant);

/// The response to an empty query of groups::shard_count_name(), in place of the count. It gives a
/// client the separators.
std::string describe_tenant_layout(const schema& described);
/// The separators by type. Nullopt if the bytes are no such response.
std::optional<by_name<std::string>> read_tenant_layout(std::string_view response);

}  // namespace troupe::durable
