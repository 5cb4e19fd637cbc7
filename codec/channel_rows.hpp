// channel_rows: what a group stores about its channels, among its own records. Independent of the
// rules that change them (actors/channels/channel_rules.hpp).
//
// From feature level 8. A value is a run of msgpack values without an enclosing array, and [x?] is
// an array of no or one element. tests/codec/channel_codec_test.cpp pins the bytes.
//
//   cc                         removals_seen, fence, is_frozen, is_closing, restore
//   cs                         rows, rows_after_sweep, count, bytes, gaps, dropped_returns
//   cro receiver               receiver, sent, acknowledged, base, [bound?], proof, count, bytes
//   cri sender 00 tenant(4)    sender, tenant, received, gaps
//   > receiver 00 previous(8)  sequence, previous, as_of, returns_to, content
//
//   content = 0                                          nothing
//           | 1, payload (bin)                           a command
//           | 2, payload (bin), code, reason, why (bin)  a return
//
// Rows name a peer by name and tenant, so a backup needs no rewriting. A message's key has the
// number of the one before it, which for the head of the queue is `acknowledged`. So a queue is
// read by lookups, and no replica must keep its recent writes sorted. A message's sequence is the
// last one plus 1, but at least 4,096 times the index of the command that sends it.
//
// A message counts in the replica's digest as a write of its payload. Its key is hashed from the
// receiver and the message's number within the command, from 0.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "codec/decode_error.hpp"
#include "raft/bytes.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"
#include "troupe/error.hpp"

namespace troupe::codec {

/// Tells the successive groups of one name apart. A restore keeps it, unlike the group's whole ID.
enum class tenant_id : std::uint32_t {};

constexpr tenant_id tenant_id_of(raft::group_id group) {
  return static_cast<tenant_id>(static_cast<std::uint32_t>(group.value()));
}

constexpr std::size_t channel_payload_bytes_max = std::size_t{4} << 20U;

struct queue_size {
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;  ///< of the payloads, and the errors of returns
  friend bool operator==(const queue_size&, const queue_size&) = default;
};

/// The part of the summary that describes the cluster. No backup has it, and a restore keeps it.
struct channel_control {
  raft::log_index removals_seen{};  ///< an index of the directory's log; see see_removals
  raft::log_index fence{};          ///< a message must have it as its proof
  bool is_frozen = false;
  bool is_closing = false;
  std::uint64_t restore = 0;  ///< the number of the last restore; higher for each
  friend bool operator==(const channel_control&, const channel_control&) = default;
};

/// The part of the summary that describes the data. It is first stored with the first row.
struct channel_counts {
  std::uint64_t rows = 0;  ///< outgoing and incoming
  std::uint64_t rows_after_sweep = 0;
  queue_size queued{};  ///< for all receivers
  std::uint64_t gaps = 0;
  std::uint64_t dropped_returns = 0;
  friend bool operator==(const channel_counts&, const channel_counts&) = default;
};

/// Stored as two records. One that is absent has its defaults.
struct channel_summary : channel_control, channel_counts {
  friend bool operator==(const channel_summary&, const channel_summary&) = default;
};

/// The queue for one receiver's name.
struct outgoing_row {
  std::string receiver{};
  std::uint64_t sent = 0;            ///< the last sequence number given out
  std::uint64_t acknowledged = 0;    ///< the messages up to here are deleted
  std::uint64_t base = 0;            ///< `acknowledged` when it was bound
  std::optional<tenant_id> bound{};  ///< the only tenant that may get the messages
  raft::log_index proof{};           ///< the receiver's fence, as far as it is known
  queue_size queued{};
  friend bool operator==(const outgoing_row&, const outgoing_row&) = default;
};

struct incoming_row {
  std::string sender{};
  tenant_id tenant{};
  std::uint64_t received = 0;
  std::uint64_t gaps = 0;
  friend bool operator==(const incoming_row&, const incoming_row&) = default;
};

/// Values are on disk and on the wire: never renumber.
enum class content_kind : std::uint8_t {
  nothing = 0,   ///< only advances the receiver's position
  command = 1,   ///< from state_batch::send()
  returned = 2,  ///< a command of the receiver that was rejected
};

struct message_content {
  content_kind kind = content_kind::nothing;
  raft::bytes payload{};
  // The next three fields are set only in a return.
  error_code code = error_code::ok;
  error_reason reason = error_reason::unspecified;
  std::string why{};
  friend bool operator==(const message_content&, const message_content&) = default;
};

struct queued_message {
  std::uint64_t sequence = 0;
  std::uint64_t previous = 0;  ///< the row's `sent` before it
  raft::log_index as_of{};     ///< `removals_seen` when it was sent
  tenant_id returns_to{};      ///< only in a return
  message_content content{};
  friend bool operator==(const queued_message&, const queued_message&) = default;
};

// Keys among the group's own records. On disk: do not change.

inline constexpr std::string_view channel_control_key = "cc";
inline constexpr std::string_view channel_counts_key = "cs";
/// Of the incoming rows, which the outgoing rows follow.
inline constexpr std::string_view channel_rows_prefix = "cr";
inline constexpr std::string_view incoming_rows_prefix = "cri";
inline constexpr std::string_view outgoing_rows_prefix = "cro";
/// A scan sorts all recent writes of keys with its first byte, so no other record shares this one.
inline constexpr std::string_view queued_messages_prefix = ">";

constexpr bool is_channel_key(std::string_view own_key) {
  return own_key == channel_control_key || own_key == channel_counts_key ||
         own_key.starts_with(channel_rows_prefix) || own_key.starts_with(queued_messages_prefix);
}

std::string outgoing_key(std::string_view receiver);
std::string incoming_key(std::string_view sender, tenant_id tenant);
/// Of all messages for this receiver.
std::string queue_prefix(std::string_view receiver);
std::string message_key(std::string_view receiver, std::uint64_t sequence);  ///< of the next one

std::string encode_row(const channel_control& row);
std::string encode_row(const channel_counts& row);
std::string encode_row(const outgoing_row& row);
std::string encode_row(const incoming_row& row);
std::string encode_row(const queued_message& row);
raft::expected<channel_control, decode_error> decode_channel_control(std::string_view value);
raft::expected<channel_counts, decode_error> decode_channel_counts(std::string_view value);
raft::expected<outgoing_row, decode_error> decode_outgoing_row(std::string_view value);
raft::expected<incoming_row, decode_error> decode_incoming_row(std::string_view value);
/// The payload shares the buffer of `value`.
raft::expected<queued_message, decode_error> decode_queued_message(const raft::bytes& value);

}  // namespace troupe::codec
