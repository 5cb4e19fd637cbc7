// channels: the rows that carry messages from one shard to another below level 8, and until a pair
// of shards has emptied them. From then on, shard_mail.hpp does that. Independent of handlers and
// of how a batch travels.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "durable/shard/storage/shard_write.hpp"

namespace troupe::durable {

channel load_channel(const state_view& view, std::uint32_t peer);

// The sender.

/// Queues an item, or an empty message, for shard `to`.
void add_outgoing(shard_write& w, std::uint32_t to, std::optional<work_item> item);
/// Queues an empty message, unless one that serves the same purpose is on its way.
void resync_channel(shard_write& w, std::uint32_t to);
/// Deletes the messages up to these positions. Returns false if the entry's budget left some.
/// Queues an empty message for a receiver whose position is beyond all that were sent.
bool delete_received(shard_write& w, std::span<const channel_position> received);
/// In a worker app the items get their keys here, so that a channel need not store them.
batches_reply read_batches(const state_view& view, const shard_status& status,
                           const shard_limits& limits, const batches_query& query, shard_mode mode);

// The receiver.

/// Whether the shard may handle the batch in an entry with this stamp. See receive_command.
[[nodiscard]] error check_batch(const shard_write& w, const receive_command& batch,
                                std::uint64_t stamp_ms);
/// Stores that the messages, which are not empty, have been handled, and records their gaps.
void mark_received(shard_write& w, std::uint32_t from, std::span<const channel_message> handled);

}  // namespace troupe::durable
