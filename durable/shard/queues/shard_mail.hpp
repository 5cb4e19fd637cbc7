// shard_mail: the work items that a hashed shard sends to its siblings through the engine's
// channels, and its count of those that wait (docs/internals/durable.md#messages-between-shards).
// Independent of handlers; admission.hpp decides who must wait for a full queue.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "actors/channels/siblings.hpp"
#include "durable/shard/storage/shard_write.hpp"

namespace troupe::durable {

/// What the shard has sent to one other. The messages themselves are in the engine's records.
struct mail_queue {
  std::uint64_t sent = 0;     ///< the last sequence number
  std::uint64_t history = 0;  ///< event_cursor::history when that was given out
  queue_size queued{};
  std::uint64_t oldest_ms = 0;  ///< when the oldest queued item was sent; 0 if there is none
};

void fields(auto& f, codec::is<mail_queue> auto& m) {
  f("sent", m.sent);
  f("history", m.history);
  f("queued", m.queued);
  f("oldest_ms", m.oldest_ms);
}

struct shard_mail {
  std::uint32_t version = 1;        ///< that was active in the sender
  std::optional<work_item> item{};  ///< none in a message that only shows a gap
};

std::string encode_shard_mail(std::uint32_t version, const std::optional<work_item>& item);
/// Throws std::runtime_error if it is corrupt.
shard_mail decode_shard_mail(std::string_view bytes);

// The sender.

/// Charges the item, and queues it for shard `to`.
void send_to_shard(shard_write& w, std::uint32_t to, work_item item);
/// The bytes of the items that wait for shard `to`.
std::uint64_t bytes_queued_for(const shard_write& w, std::uint32_t to);
/// Queues an empty message, unless one that serves the same purpose is on its way.
void resync_mail(shard_write& w, std::uint32_t to);
/// Stops counting the messages that the engine deletes. Queues an empty message for a receiver
/// whose position is beyond all that were sent.
void settle_mail(shard_write& w, std::span<const actors::sibling_receipt> receipts);

// The receiver.

/// Messages of one other shard, in order.
struct arriving_mail {
  std::uint32_t version = 1;  ///< the highest that was active in the sender
  std::span<const channel_message> messages{};
  bool is_for_this_shard = false;
  /// This shard has more queued for the sender than is_backlogged() allows, and than the sender has
  /// queued for it.
  bool sender_must_wait = false;
};

/// Responses are exempt from the limit, so a sender that takes none must be slowed down. The shard
/// with the shorter queue always accepts, so two shards never wait for each other.
bool is_backlogged(const shard_write& w, std::uint64_t queued_bytes);
/// Whether the shard may handle the messages in an entry with this stamp. Errors: overloaded if the
/// sender must try again later; invalid_argument.
[[nodiscard]] error check_arrival(const shard_write& w, const arriving_mail& mail,
                                  std::uint64_t stamp_ms);
/// In a worker app the item gets its key here, so that a queue need not store it.
channel_message arrived_message(const shard_mode& mode, std::uint64_t sequence, shard_mail mail);
void note_gap(shard_write& w, std::uint32_t from);

// Also for the queues of level 7; see channels.hpp.

/// What a message counts against a limit.
std::uint64_t queued_size(const std::optional<work_item>& item);
/// The number after `sent`, which was given out in the epoch with this `history`.
std::uint64_t next_sequence(std::uint64_t sent, std::uint64_t history, const shard_record& shard);
/// A number above `sequence`, unless a wrong clock has used all of them up.
std::uint64_t jump_from(std::uint64_t sequence, const shard_record& shard);
/// `oldest_ms` is 0 if there is none yet.
void note_oldest(std::uint64_t& oldest_ms, std::uint64_t time_ms);
void update_oldest_outgoing(shard_write& w);

}  // namespace troupe::durable
