// channel_rules: what state_batch::send() and each channel command do to a group's records.
// Deterministic. Independent of what messages mean, and of how commands reach the log.
// docs/internals/write-path.md#a-message-between-groups has the design.
//
// Receiving. The first rule that holds decides about a message:
//   1. If its `sequence` is at most `received`, it is a duplicate, and done.
//   2. A frozen group replies `later`. So does a closing one, unless the sender is closing too.
//   3. If its `proof` is not the group's `fence`, the proof is stale. A sender that still exists
//      learns the fence, and binds its row again.
//   4. If `previous` is above `received`, and the sender still has an earlier message, it is out of
//      order. Otherwise a `previous` other than `received` shows that one end was rolled back, and
//      the receiver counts a *gap*.
//   5. A tenant's first message binds the group's own row for that name, so that a response reaches
//      it. While that row has messages and is not bound to the sender, the reply is `later`.
//   6. If the group's own queue for the sender has four times its limit, and is longer than the
//      sender's, the reply is `later`.
//   7. A closing group returns a command with unknown_group.
//   8. Otherwise the processor applies it, and `received` advances.
//
// Returns. If the processor rejects a message or throws, or an operator skips it, its writes are
// undone and a *return* is queued for the sender. That leaves out an exception's text, which could
// tell one tenant about another. A rejected return is dropped and counted, or two groups could pass
// it back and forth for ever. If the processor itself replies overloaded or no_leader, nothing
// changes and the reply is `later`. But a send_error for a full queue returns the message, because
// two full groups would otherwise wait for each other.
//
// A name that is used again. A message is delivered only through a row that is *bound* to one
// tenant in committed state. The row is not bound to a new tenant while its head may be for an
// earlier one (is_for_predecessor()): that message is given back first. A return for an earlier
// tenant that is behind the head is sent without content, so that it leaves no gap.
//
// After a restore, `as_of` may count in another cluster's directory, which proves nothing in this
// one. So a message from before the restore is only for the tenant that its row is bound to. If the
// row is not bound, a message for a kind's group is returned, and one for a fixed group is
// delivered.
//
// A frozen group's processor runs and may queue messages, but the group applies only see_removals
// and thaw_channels. In a closing group, only a returned command can send. A command wakes a query
// that waits with `after` only if the processor has accepted what it delivers.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "actors/channels/channel_records.hpp"
#include "persistence/group_state.hpp"
#include "troupe/processor.hpp"

namespace troupe::actors {

using persistence::message_claim;

// Replicas must agree on these limits: change them only with a new feature level.

/// The queue for one receiver is full once it has reached either number.
inline constexpr codec::queue_size channel_queue_max{65'536, std::uint64_t{16} << 20U};
/// Beyond this multiple of the limit, a group slows down the receiver's messages to it.
inline constexpr std::uint64_t channel_backlog_factor = 4;
/// The multiple of the limit for messages that are owed.
inline constexpr std::uint64_t channel_owed_factor = 16;
/// One acknowledgement deletes messages until it has reached either number.
inline constexpr codec::queue_size channel_deletion_max{8'192, std::uint64_t{8} << 20U};

/// Why a message of this size cannot be sent now; none if it can.
std::optional<send_error> objection_to_message(channel_records& records, std::string_view receiver,
                                               std::size_t bytes, message_claim claim);

/// Whether this encoded codec::channel_command brings messages of a sibling; see siblings.hpp.
bool is_sibling_run(const raft::bytes& command);

struct delivery {
  reply replied{};
  bool comes_again = false;  ///< the processor cannot take it yet
};
/// Runs the processor, and undoes its writes if it rejects the command.
using message_applier = std::function<delivery(const command&)>;

/// `entry.data` is an encoded codec::channel_command, and the reply's data a codec::channel_reply.
/// Nothing is written before `deliver` is called.
reply apply_channel_command(const command& entry, channel_records& records,
                            const message_applier& deliver);

}  // namespace troupe::actors
