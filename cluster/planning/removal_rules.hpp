// removal_rules: what a group's channels need before the directory may remove the group. Otherwise
// it could take a transfer, pass it on and vanish before the sender knows, which would then refund
// the transfer too. Pure. See docs/internals/membership.md#removal-and-channels.
//
// A group that has channels is never removed for being faulty: its queued messages would be lost,
// and its senders would get back messages that it has applied. Repair it first. Settling needs no
// useful work from the processor, so skip the entry that stops it, or let the factory return any
// processor for that name. If a group does not respond, the node asks its voters:
//
//   voters                                                    it is removed without settling
//   one has a channel, even in a state whose factory fails    never
//   all are halted, suspended, stuck or without a processor   at once
//   only a minority is sound, and one of those has applied    at once
//   its whole log
//   any other                                                 after 5 election timeouts
//
// A fixed group and a whole kind are removed only once no program has their processor, so they are
// not settled. Removing a kind counts as a removal for messages, and so does adopting a group after
// a rescue, whose lost entries may include one.
//
// `restore --replace` settles a tenant like any other, but gives up after 5 election timeouts
// without progress and logs a warning. The groups that it waits for may be broken, or frozen by its
// own earlier attempt. That loses nothing among the restored groups, which discard what they have
// exchanged with that tenant. A group outside the restore can miss a message from it, or get back
// one that it had applied. Waiting longer would not make such a group consistent, because the
// restore discards the tenant's data in any case.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "codec/channel_rows.hpp"
#include "troupe/status.hpp"

namespace troupe::groups {

enum class settling_step : std::uint8_t {
  close,         ///< from then on, it takes no message
  await_thaw,    ///< of a restore
  await_queues,  ///< its receivers have yet to take its messages
  acknowledge,   ///< commit in each of its senders what it has received
  remove,
};

/// `group` is from a linearizable read.
settling_step next_settling_step(const codec::channel_summary& group);

/// What one voter knows of a group that does not respond. The values are on the wire.
enum class voter_channels : char {
  unknown = 'u',
  none = 'n',
  none_so_far = 'b',  ///< it has not applied all of its log
  some = 'c',
  faulty = 'f',  ///< it knows of no channel, and applies nothing until an operator acts
};

voter_channels channels_of(const group_status& replica);

/// Whether a group that does not respond is removed as it is. `voters` has an entry for each.
/// `is_overdue`: it has not responded for longer than an election or a restart takes.
bool may_remove_unsettled(std::span<const voter_channels> voters, bool is_overdue);

}  // namespace troupe::groups
