// siblings: the names and bytes of the channels between the hashed shards of one app, which no
// other group can reach. Independent of what a shard's messages mean.
//
// These rules differ from those of channel_rules.hpp:
// - A shard from before a resharding has another count in its name. New shards also start with the
//   resharding's number as their `fence`.
// - One channel_message carries a *run* of up to 256 messages or 1 MiB. It has the `previous` of
//   the first, and the `sequence` of the last. The processor gets those above `received`.
// - A run has its stamp as its time, and does not advance the group's. The leader of a stopped
//   shard appends none.
// - Nothing is returned. After any rejection, the reply is `later`.
// - The queue has no limit, because the shard has its own. An acknowledgement therefore first gives
//   the shard a receipt.
// - The app holds its shards for a backup, and reports their queues and gaps. The group's status
//   shows only the number of its channels, and a freeze.
//
// A payload starts with its sequence, in 8 bytes. A channel_message has the payloads of its run,
// each as a msgpack `bin`. The processor gets these commands, as runs of msgpack values:
//
//   run      = 2, has_gap, has_longer_queue, n, then n messages
//   receipts = 3, then for each receiver: index, received, n, n messages, next message
//   message  = sequence, bytes (bin)
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "codec/channel_rows.hpp"

namespace troupe::actors {

/// A shard, as the others of its app name it. The count tells it from the shards of a resharding.
struct sibling {
  std::uint32_t index = 0;
  std::uint32_t count = 0;
};

/// A position is always the same tenant, whichever group holds it, and in whichever cluster.
inline constexpr codec::tenant_id sibling_tenant{1};

/// `#INDEX/COUNT`, which no group can be called.
std::string sibling_name(sibling shard);
std::optional<sibling> sibling_named(std::string_view name);
inline bool is_sibling(std::string_view name) {
  return name.starts_with('#') && sibling_named(name).has_value();
}

/// A shard numbers its own messages, because one that a rescue recreates starts its log again.
struct sibling_message {
  std::uint64_t sequence = 0;
  std::string_view bytes{};
};

/// For state_batch::send_owed(). The sequence must be above the last one for that receiver.
std::string encode_sibling_message(sibling_message message);
/// Its sequence is 0 if the payload is malformed.
sibling_message sibling_message_in(std::string_view payload);

/// The content of one channel_message: consecutive payloads.
std::string join_sibling_payloads(const std::vector<std::string_view>& payloads);
/// Empty if it is malformed.
std::vector<sibling_message> split_sibling_payloads(std::string_view joined);

/// The command that a shard gets from a sibling. It takes one or more of the messages, and replies
/// with their number in decimal digits. After any rejection they come again.
struct sibling_run {
  bool has_gap = false;           ///< before the first message
  bool has_longer_queue = false;  ///< the receiver's for the sender, than the other way round
  std::vector<sibling_message> messages{};
};

/// The command with this sender is a list of receipts. After a rejection, nothing is deleted.
inline constexpr std::string_view receipt_sender = "#received";

struct sibling_receipt {
  std::uint32_t receiver = 0;
  std::uint64_t received = 0;              ///< may be above all that was sent, after a rollback
  std::vector<sibling_message> deleted{};  ///< from the queue, with this command
  sibling_message next{};                  ///< its sequence is 0 if the queue is then empty
};

// The decoded messages point into `data`.
std::string encode_sibling_run(const sibling_run& run);
std::optional<sibling_run> decode_sibling_run(std::string_view data);
std::string encode_sibling_receipts(const std::vector<sibling_receipt>& receipts);
std::optional<std::vector<sibling_receipt>> decode_sibling_receipts(std::string_view data);

}  // namespace troupe::actors
