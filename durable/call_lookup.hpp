// call_lookup: asks a shard for the stored response of a call, without running it.
#pragma once

namespace troupe::durable {

/// Put before a call's name. No handler has such a name, so the shard returns the response for the
/// call's lane or idempotency key, or else invalid_argument.
inline constexpr char call_lookup_mark = '?';

}  // namespace troupe::durable
