// ownership: which shard owns an actor, by the shard separator that its type has in a schema
// (docs/specification/actor-format.md#several-shards). Independent of rows and of the network.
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

}  // namespace troupe::durable
