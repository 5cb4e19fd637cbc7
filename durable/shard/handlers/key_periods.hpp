// key_periods: the replies of calls with an idempotency key, from level 3 on. Keys that expire in
// the same period share a prefix, so they need no index and are deleted together. Independent of
// lanes, handlers and the rows of level 2.
//
// A key counts for exactly the app's time to live. Its period ends at the first multiple of the
// period's length that is not before the key's expiry, and that length is the time to live, but at
// least a minute. Shorter periods would free the space sooner, but each costs every call a lookup.
//
// A row's key ends with the first 14 bytes of the SHA-256 of the key that an `i` row would have.
// The actor's slot precedes them, because the row does not name its actor. `command_hash` covers
// the handler's name, a zero byte and the message.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "durable/shard/storage/shard_write.hpp"

namespace troupe::durable {

struct idempotency_record {
  std::uint64_t command_hash = 0;
  std::string response{};
};

void fields(auto& f, codec::is<idempotency_record> auto& m) {
  f("command_hash", m.command_hash);
  f("response", m.response, codec::as::binary{});
}

/// What identifies a key within a period. `name` must contain the actor, the caller and the key.
std::string period_key_id(const shard_write& w, const actor_address& actor, std::string_view name);

/// Nullopt if the key is unknown or has expired.
std::optional<idempotency_record> find_in_periods(const shard_write& w, std::string_view id);
void store_in_period(shard_write& w, std::string_view id, idempotency_record record,
                     std::uint64_t ttl_ms);
/// Deletes the oldest period if it has ended.
void expire_period(shard_write& w);

[[nodiscard]] std::uint64_t keys_in_periods(const shard_record& shard);

}  // namespace troupe::durable
