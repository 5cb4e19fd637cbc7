// backlogs: the work that waits for each actor, and because of it
// (docs/internals/durable.md#overload): its inbox, the bytes that it is charged for, its pause, and
// the queue of turns in which actors work off their inboxes. Independent of handlers; admission.hpp
// decides who must wait.
//
// All of it belongs to level 3. Below that, the functions that count something do nothing.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "durable/shard/storage/shard_write.hpp"

namespace troupe::durable {

std::optional<backlog> find_backlog(const state_view& view, const actor_address& actor);
/// Valid until the end of the entry, and follows its changes.
const backlog& backlog_of(shard_write& w, const actor_address& actor);
/// Writes the changed rows and updates the status. Call it once, after the outbox is stored.
void store_backlogs(shard_write& w);

// Inboxes.

/// Whether work for this actor must join its inbox, although the shard could run it.
bool must_wait(shard_write& w, const actor_address& actor);
/// Adds the item at the end of its receiver's inbox, and gives that actor a turn.
void add_to_inbox(shard_write& w, const work_item& item);
/// The inbox must not be empty.
work_item first_in_inbox(const state_view& view, const backlog& of);
/// `offset` is below the inbox's count.
work_item item_in_inbox(const state_view& view, const backlog& of, std::uint64_t offset);
/// Moves an item to another offset, and shifts those in between. Returns the bytes written.
std::uint64_t move_in_inbox(shard_write& w, const backlog& of, std::uint64_t from,
                            std::uint64_t to);
void remove_from_inbox(shard_write& w, const work_item& first);
/// Replaces the item at `key` with the place of a timer that does not exist, which every turn
/// skips. So the other items keep their numbers, and a worker's result for this one is dropped.
void cancel_in_inbox(shard_write& w, const std::string& key, const work_item& item);
std::string first_inbox_key(const backlog& of);
/// Marks all that is in the inbox now, for the actor's next turns to discard. Returns how many
/// items it has marked.
std::uint64_t purge_inbox(shard_write& w, const actor_address& actor, bool is_deleted);
/// False if results and messages from outside the shard must wait where they are.
bool has_inbox_space(const shard_write& w);
/// The messages that are left in the shard's single queue.
std::uint64_t messages_of_level_2(const shard_status& status);

/// A due timer waits in an inbox as an item without a handler. The timer itself stays where it is,
/// so that an earlier item's handler can still cancel or replace it.
bool is_place_of_timer(const work_item& item);
bool may_become_obsolete(const work_item& item);
/// Whether its timer was cancelled or replaced, or its request has had another response.
bool is_obsolete(const state_view& view, const work_item& item);

// In a worker app all work waits in inboxes, and the commit_summary names the actors that have
// some. Their turns in the shard's queue only discard the items that no worker may get, and handle
// those of live runs.

bool may_have_turn(const backlog& of);
/// The key that add_to_inbox() gives the next item that has none.
std::string next_item_key(const shard_write& w);

// Turns.

/// Queues the actor behind the others, unless it is queued or its inbox is empty.
void add_turn(shard_write& w, const actor_address& actor);
bool has_turns(const shard_status& status);
/// Takes the first turn, of which there must be one. Nullopt if its actor no longer needs it.
std::optional<actor_address> take_turn(shard_write& w);

// Charges. A stored message or request counts against its sender, and a stored response or a
// pending effect against its owner. A count never falls below 0, so work that was stored at level
// 2, or forgiven, makes it too low only until it has drained.

void charge(shard_write& w, const work_item& item);
void refund(shard_write& w, const work_item& item);
/// Applies a work_kind::charge or work_kind::refund from another shard.
void apply_remote_charge(shard_write& w, const work_item& notice);
/// Resets the counts that are above their soft limits. A lost history may have left them there.
void forgive(shard_write& w, const actor_address& actor);

// Pauses.

/// Whether an operator has paused its type. A run also waits after that, until it has been told.
bool is_paused_with_type(const state_view& view, const shard_status& status,
                         const actor_address& actor);
/// An actor that is already paused for this reason keeps the start of its pause.
void set_pause(shard_write& w, const actor_address& actor, pause_reason reason);
void end_pause(shard_write& w, const actor_address& actor);
/// Gives a turn to an actor that the shard has paused, because its next handler may now add less.
void try_again(shard_write& w, const actor_address& actor);
/// Ends some of the pauses whose cause has gone, or that are to be tried again.
void end_pauses(shard_write& w);
std::vector<actor_address> longest_paused(const state_view& view, const shard_status& status,
                                          pause_reason reason, std::uint64_t count_max);
/// The bytes of all the messages and effects that wait in the shard.
std::uint64_t work_bytes(const shard_status& status);
/// Whether handlers that add work must wait, for that work or for the shard's dead letters.
bool is_shard_full(const shard_write& w);

// Results. An actor that is destroyed while it awaits some keeps its backlog row, and only so long,
// which distinguishes it from an actor that has never stored anything.

void expect_result(shard_write& w, const actor_address& actor);
void settle_result(shard_write& w, const actor_address& actor);
/// Marks the results that the actor awaits now as those of a destroyed actor.
void mark_destroyed(shard_write& w, const actor_address& actor);
/// After a handler that has made requests or started effects. Those of a destroyed actor's handler
/// are marked too, unless that would also mark those of a new actor with the same key.
void note_issued_ids(shard_write& w, const actor_address& actor, bool is_destroyed);

}  // namespace troupe::durable
