// channel_commands: the commands and queries with which nodes run the channels between groups, and
// their replies. A client can send none of them. Each command is idempotent, and safe if a deposed
// leader's copy arrives late. Independent of how they are applied
// (actors/channels/channel_rules.hpp) and of who sends them.
//
// From feature level 8. Each is a run of msgpack values without an enclosing array; [x?] is an
// array of no or one element, and channel_rows.hpp has `content` and the rows.
// tests/codec/channel_codec_test.cpp pins the bytes.
//
//   see         = 0, position
//   message     = 1, sender, tenant, proof, sequence, previous, is_head, is_closing, count, bytes,
//                 content
//   acknowledge = 2, [[receiver, tenant, received]…]
//   bind        = 3, receiver, [expected?], tenant, removal_before, proof
//   give_back   = 4, receiver, [expected?], sequence
//   forget      = 5, [[name, tenant]…]
//   thaw        = 6, restore
//   close       = 7
//   reply       = outcome, received, fence, why (bin), [[cc, cs]?]
//
// Queries run on the query threads, and never reach the processor:
//
//   rows        = 0, from (bin), only_queued
//   its reply   = cc, cs, [[outgoing row]…], [[incoming row]…], next (bin)
//   batches     = 1, [[receiver, after]…], messages_max
//   its reply   = cc, cs, n, then n times: outgoing row, m, then m messages
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "codec/channel_rows.hpp"

namespace troupe::codec {

/// In one list of a command, a query or a reply.
constexpr std::size_t channel_list_max = 1'024;

/// Messages that are sent from now on may be for groups that were created after this removal.
struct see_removals {
  raft::log_index position{};  ///< in the directory's log
  friend bool operator==(const see_removals&, const see_removals&) = default;
};

/// Propose it to the receiver's exact name. Make it with actors::message_for().
struct channel_message {
  std::string_view sender{};  ///< points into the decoded buffer
  tenant_id sender_tenant{};
  raft::log_index proof{};
  std::uint64_t sequence = 0;
  std::uint64_t previous = 0;  ///< 0 in the first message after the row was bound
  bool is_head = false;        ///< the sender has no earlier message left
  bool is_sender_closing = false;
  queue_size sender_queue{};  ///< for this receiver
  message_content content{};
  friend bool operator==(const channel_message&, const channel_message&) = default;
};

struct channel_receipt {
  std::string receiver{};
  tenant_id tenant{};
  std::uint64_t received = 0;
  friend bool operator==(const channel_receipt&, const channel_receipt&) = default;
};

/// Deletes the messages that these tenants have received. The reply is `unfinished` if there were
/// too many for one entry.
struct acknowledge_messages {
  std::vector<channel_receipt> receipts{};
  friend bool operator==(const acknowledge_messages&, const acknowledge_messages&) = default;
};

/// Binds the row to `tenant`, or only changes the proof if it is bound to that tenant. The reply is
/// `mismatch` unless it is bound as `expected`, and while its head is for a predecessor.
struct bind_channel {
  std::string receiver{};
  std::optional<tenant_id> expected{};
  tenant_id tenant{};
  raft::log_index removal_before{};  ///< the directory's last removal when `tenant` was created
  raft::log_index proof{};
  friend bool operator==(const bind_channel&, const bind_channel&) = default;
};

/// Returns a message to the group's own processor with unknown_group, or drops it if it is a
/// return. The reply is `mismatch` unless the row is bound as `expected`, and this is its head.
struct give_back {
  std::string receiver{};
  std::optional<tenant_id> expected{};
  std::uint64_t sequence = 0;
  friend bool operator==(const give_back&, const give_back&) = default;
};

struct channel_peer {
  std::string name{};
  tenant_id tenant{};
  friend bool operator==(const channel_peer&, const channel_peer&) = default;
};

/// Deletes the incoming rows, and the empty outgoing rows, of tenants that were removed. It ends a
/// sweep, so the list may be empty. Deleting an incoming row sets the group's fence, or a late copy
/// of that tenant's first message would look new.
struct forget_peers {
  std::vector<channel_peer> peers{};
  friend bool operator==(const forget_peers&, const forget_peers&) = default;
};

/// Ends a restore, which installs each state frozen: the group sends and receives nothing until
/// then. The reply is `mismatch` if `restore` is below channel_control::restore.
struct thaw_channels {
  std::uint64_t restore = 0;
  friend bool operator==(const thaw_channels&, const thaw_channels&) = default;
};
/// For a removal, and irreversible: the group takes no new message, and only empties its queues.
struct close_channels {
  friend bool operator==(const close_channels&, const close_channels&) = default;
};

/// An alternative's index is in logs and on the wire: only append.
using channel_command =
    std::variant<see_removals, channel_message, acknowledge_messages, bind_channel, give_back,
                 forget_peers, thaw_channels, close_channels>;

/// The alternatives of channel_command, in order.
enum class channel_operation : std::uint8_t {
  see_removals,
  message,
  acknowledge,
  bind,
  give_back,
  forget,
  thaw,
  close,
};

/// Values are on the wire: never renumber.
enum class channel_outcome : std::uint8_t {
  done = 0,          ///< now or earlier; also a message that was rejected, and so is returned
  later = 1,         ///< nothing has changed; try again after a pause
  stale_proof = 2,   ///< of a message: bind the row again, with `fence` as its proof
  out_of_order = 3,  ///< of a message: continue after `received`
  mismatch = 4,      ///< nothing has changed, as the state is not what the command expects
  unfinished = 5,    ///< of acknowledge_messages: repeat it
};

/// The data of a successful response. Only a malformed command fails.
struct channel_reply {
  channel_outcome outcome = channel_outcome::done;
  std::uint64_t received = 0;  ///< of a message: the receiver's position afterwards
  raft::log_index fence{};     ///< of a message: the receiver's
  std::string why{};           ///< with later, for people
  /// Afterwards. Only of a thaw or close, whatever the outcome.
  std::optional<channel_summary> summary{};
  friend bool operator==(const channel_reply&, const channel_reply&) = default;
};

/// It goes into an entry of type `timed`, behind a stamp of the kind `channel` (time_stamp.hpp).
raft::bytes encode_channel_command(const channel_command& command);
raft::expected<channel_command, decode_error> decode_channel_command(const raft::bytes& data);
/// Reads only the first byte.
std::optional<channel_operation> channel_operation_of(std::string_view command);
std::string encode_channel_reply(const channel_reply& reply);
raft::expected<channel_reply, decode_error> decode_channel_reply(std::string_view data);

// ---- queries -----------------------------------------------------------------------------------

/// The reply is a channel_page.
struct channel_rows_query {
  std::string from{};        ///< empty, or channel_page::next
  bool only_queued = false;  ///< only the outgoing rows that have messages
  friend bool operator==(const channel_rows_query&, const channel_rows_query&) = default;
};

struct channel_page {
  channel_summary summary{};
  std::vector<outgoing_row> outgoing{};
  std::vector<incoming_row> incoming{};
  std::string next{};  ///< empty in the last page; an earlier one may have no rows
  friend bool operator==(const channel_page&, const channel_page&) = default;
};

struct queue_position {
  std::string receiver{};
  std::uint64_t after = 0;  ///< a sequence number; 0 reads from the head
  friend bool operator==(const queue_position&, const queue_position&) = default;
};

/// The reply is a channel_batches. With no queues, it reads only the summary.
struct channel_batches_query {
  std::vector<queue_position> queues{};
  std::uint32_t messages_max = channel_list_max;  ///< in each batch; 0 reads only the rows
  friend bool operator==(const channel_batches_query&, const channel_batches_query&) = default;
};

struct outgoing_batch {
  outgoing_row row{};  ///< has only the receiver if there is no row
  /// Consecutive, and up to the one that exceeds 1 MiB. More follow unless the last is `row.sent`.
  std::vector<queued_message> messages{};
  friend bool operator==(const outgoing_batch&, const outgoing_batch&) = default;
};

struct channel_batches {
  channel_summary summary{};
  /// In the query's order. After 4 MiB, the remaining queues are left out: ask for them again.
  std::vector<outgoing_batch> batches{};
  friend bool operator==(const channel_batches&, const channel_batches&) = default;
};

/// An alternative's index is on the wire: only append.
using channel_query = std::variant<channel_rows_query, channel_batches_query>;

raft::bytes encode_channel_query(const channel_query& query);
raft::expected<channel_query, decode_error> decode_channel_query(std::string_view data);
std::string encode_channel_page(const channel_page& page);
raft::expected<channel_page, decode_error> decode_channel_page(std::string_view data);
std::string encode_channel_batches(const channel_batches& batches);
/// The payloads share the buffer of `data`.
raft::expected<channel_batches, decode_error> decode_channel_batches(const raft::bytes& data);

}  // namespace troupe::codec
