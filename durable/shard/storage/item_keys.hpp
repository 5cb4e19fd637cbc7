// item_keys: the idempotency keys that workers get with their items. Independent of how items are
// stored.
//
// A key must be the same in every history that has the item, so it may depend only on the entry
// that created the item and those before it. IDs alone would not do, because a restore repeats
// them. A key is two hashes in hexadecimal, of two parts in both orders:
//
//   joins an inbox in its own entry   the entry ID; `i` and the count of inbox items
//   timer, delayed message, deadline  the entry ID; `d` and the item's ID
//   the same, stored at level 3       the oldest `history` of the shard's epochs; the stored item
//   any other in a channel            its sequence; the stored item
//
// An item keeps its key as a dead letter, and in another shard count.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "durable/shard/storage/rows.hpp"

namespace troupe::durable {

// Below level 4, an item's key comes from the entry that moves it into an inbox instead.

/// For an item that this entry creates. `number` is unique to the entry and the `purpose`.
std::string new_item_key(std::string_view entry_id, char purpose, std::uint64_t number);

/// Of a stored timer, delayed message or deadline, even if level 3 has stored it without a key.
std::string scheduled_key(const state_view& view, const shard_record& shard, const work_item& item);

/// Of a message in a channel, which must have an item.
std::string travelling_key(const channel_message& message);

/// From the key of a repeating timer's run. The result does not depend on the runs between the two.
std::string key_of_later_run(std::string_view key, std::uint64_t due_ms, std::uint64_t later_ms);

}  // namespace troupe::durable
