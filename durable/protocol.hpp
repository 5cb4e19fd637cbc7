// protocol: the commands, queries and replies of a shard, and their bytes (protocol.cpp).
// Independent of how a shard stores or runs anything.
//
// A failed troupe::result means that this attempt changed nothing, unless it is outcome_unknown. A
// handler's rejection is recorded, so it travels inside a successful result, in call_reply.
#pragma once

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "codec/feature.hpp"
#include "codec/group_level.hpp"
#include "raft/expected.hpp"
#include "troupe/error.hpp"

namespace troupe::durable {

/// The second byte of a request. The values are in the log: never renumber them.
enum class operation : std::uint8_t {
  // Commands of clients.
  call = 1,
  // Commands of the driver. Accept them only from nodes.
  declare = 2,
  deliver = 3,
  tick = 4,
  effect_done = 5,
  receive = 9,
  acknowledge = 10,
  record_row_type = 18,
  turn_done = 19,
  // Of another group of the app, through state_batch::send(). decode_command() rejects it.
  mail = 20,
  // Commands of administrators.
  resolve = 6,
  reset_time = 7,
  start = 8,
  hold = 11,
  release = 12,
  resync = 13,
  control = 14,
  cancel_effect = 15,
  resolve_all = 16,
  // Of a node that restores a backup. Accept it only from nodes.
  restore = 17,
  // Queries of clients.
  query = 64,
  poll = 65,
  get_schema = 66,
  // Queries of administrators and the driver.
  get_status = 67,
  list_actors = 68,
  inspect = 69,
  list_effects = 70,
  list_dead_letters = 71,
  list_channels = 72,
  read_batches = 73,
  list_paused = 74,
  read_turns = 75,
  list_versions = 76,
};

/// Nullopt if the bytes do not start like a request. Does not validate the rest.
std::optional<operation> operation_of(std::string_view request);

/// What the leader adds to every command before it appends it. encode() leaves it zero, and a shard
/// rejects a command whose time is zero with no_leader.
struct leader_stamp {
  std::uint64_t time_ms = 0;  ///< cluster time, since 1970
  /// Identifies the cluster, and must differ after a restore. A shard that was written under
  /// another origin is stopped until it gets a start_command.
  std::uint64_t origin = 0;
};

/// Overwrites the stamp, which has a fixed offset. Does nothing if `command` is not a command.
void set_stamp(std::string& command, const leader_stamp& stamp);

/// A node puts this byte before a command that an operator has skipped. The shard then runs no
/// handler, and fails the work that the command would have handled. No decoder accepts it, so a
/// client cannot send it.
inline constexpr char skipped_mark = '\xff';

struct actor_address {
  std::string type{};
  std::string key{};
  friend auto operator<=>(const actor_address&, const actor_address&) = default;
};

/// The built-in actor type that keeps permits; see workflow/permits.hpp.
inline constexpr std::string_view limit_type = "troupe_limit";

inline constexpr std::uint32_t shard_count_max = 256;

constexpr bool is_valid_shard_count(std::uint32_t count) {
  return count >= 1 && count <= shard_count_max && (count & (count - 1)) == 0;
}

/// The shard that owns an actor. Its slot is the top 16 bits of XXH64 of `type/key`, and the shards
/// own equal ranges of slots, in order. With a `separator`, only the key is hashed, up to the first
/// one in it. ownership.hpp takes that from a schema. On disk: do not change.
std::uint32_t shard_of(std::string_view type, std::string_view key, std::uint32_t shard_count,
                       std::string_view separator = {});

/// The shard that issued the ID of a request, timer, effect or dead letter.
constexpr std::uint32_t shard_of_id(std::uint64_t id, std::uint32_t shard_count) {
  return static_cast<std::uint32_t>(id % shard_count);
}

/// Which of an app's shards.
struct shard_place {
  std::uint32_t index = 0;
  std::uint32_t count = 1;
  friend bool operator==(const shard_place&, const shard_place&) = default;
};

/// A place between two events of a shard. The default is the start of a new shard.
struct event_cursor {
  std::uint64_t epoch = 0;    ///< counts the terms and restores in the shard's history
  std::uint64_t history = 0;  ///< a hash of the index, term and stamp of the epoch's first entry
  std::uint64_t event = 0;    ///< the number of the next event
  friend bool operator==(const event_cursor&, const event_cursor&) = default;
};

/// Hexadecimal digits and '-', at most 50 bytes.
std::string to_string(const event_cursor& cursor);
/// Error: invalid_argument.
raft::expected<event_cursor, error> parse_cursor(std::string_view text);

/// Makes the attempts of one call take effect once. Get it from call_lanes (call_lanes.hpp), and
/// send the same one in every attempt. With the default, every attempt runs the handler.
struct call_id {
  std::string lane{};          ///< empty, or lane_bytes random bytes; has one call at a time
  std::uint64_t sequence = 0;  ///< rises with each call of the lane
  std::uint64_t position = 0;  ///< a shard position that was seen before the first attempt
  friend bool operator==(const call_id&, const call_id&) = default;
};
inline constexpr std::size_t lane_bytes = 16;
inline constexpr std::size_t caller_bytes_max = 1024;

/// The values are stored: never renumber them.
enum class work_kind : std::uint8_t {
  message = 0,
  request = 1,
  response = 2,
  timer = 3,
  effect = 4,
  // Only between shards: `id` bytes of the messages of `actor` have entered or left the inboxes of
  // the shard that sends this.
  charge = 5,
  refund = 6,
  call = 7,  ///< only in a worker app; `id` is the sequence of its lane
};
std::string_view name_of(work_kind kind);

inline constexpr std::string_view async_mark = "async";

/// A queued message, a timer, an effect, or the dead letter that one of them became.
struct work_item {
  work_kind kind = work_kind::message;
  std::uint64_t id = 0;       ///< of the request, timer or effect; a response repeats it
  std::uint64_t time_ms = 0;  ///< when a timer is due; otherwise when the item was created
  actor_address actor{};      ///< the receiver; for a timer or an effect, its owner
  actor_address sender{};     ///< of a message or request; of an effect, the limit that permits it
  std::string name{};         ///< of the receiver's handler, or of the effect
  std::string payload{};
  error failure{};  ///< a response's error
  std::string timer_name{};
  std::string effect_key{};  ///< attempt::key; in a worker app, turn_item::key
  // Only in a dead letter.
  std::uint64_t dead_letter_id = 0;
  std::uint64_t failed_ms = 0;
  error reason{};          ///< also in the first item of an inbox, while its handler throws
  bool can_retry = false;  ///< false if the sender has already received the error

  std::string trace{};     ///< see trace_link.hpp
  std::string schedule{};  ///< of a repeating timer; see shard/queues/schedule.hpp
  // Only in a worker app, except for an effect's permit; see shard/handlers/effect_permits.cpp.
  std::string tag{};        ///< of a request, which its response repeats
  std::string caller{};     ///< of a call
  std::string reply_row{};  ///< the key of a call's lane or idempotency row, if it has one

  /// From level 4, a response to a request whose handler has failed has `can_retry`: unlike a
  /// rejection, that is a bug, and the request can be repeated after a fix.
  [[nodiscard]] bool has_thrown() const {
    return kind == work_kind::response && can_retry && dead_letter_id == 0;
  }
  /// From level 8, a call whose client does not wait for the result has async_mark as its tag.
  [[nodiscard]] bool is_async_call() const { return kind == work_kind::call && tag == async_mark; }
  /// Of a pending effect; see effect_done_command::is_claim.
  [[nodiscard]] bool is_claimed() const { return kind == work_kind::effect && can_retry; }
  /// A request with a deadline, and each response to it, has deadline_mark as its timer_name.
  [[nodiscard]] bool has_deadline() const {
    return kind != work_kind::timer && !timer_name.empty();
  }
};
inline constexpr std::string_view deadline_mark = "deadline";

// Commands.

/// Runs a public command handler. Reply: call_reply. Errors: invalid_argument, too_large,
/// overloaded; no_leader until the schema is declared; refused while the app is stopped.
struct call_command {
  actor_address actor{};
  std::string name{};
  std::string message{};
  std::string caller{};           ///< set by the node that authenticated the client
  std::string idempotency_key{};  ///< if not empty, `id` is ignored
  call_id id{};
  std::string trace{};    ///< see trace_link.hpp
  bool is_async = false;  ///< the reply may be pending; only for a worker app
  /// Only for a tenant's shard. Unless it is 0 or the shard's own, the call does not run, and the
  /// reply is_stale. So a retry cannot reach a later tenant of the same name.
  std::uint64_t incarnation = 0;
};
/// The call_command::incarnation of a client that has not had a reply yet. No shard has it.
inline constexpr std::uint64_t unknown_incarnation = 1;

/// One message of a channel, the queue from one shard to another.
struct channel_message {
  std::uint64_t sequence = 0;       ///< rises, but not always by one
  std::uint64_t previous = 0;       ///< the sequence of its predecessor; 0 for the first
  std::optional<work_item> item{};  ///< nullopt after a resync_command
};

/// Handles the messages of another shard that have not been handled yet, as far as the entry's
/// budget lasts. Reply: receive_reply. Errors: overloaded if the sender must try again later;
/// invalid_argument.
struct receive_command {
  shard_place from{};
  std::uint32_t to = 0;
  std::uint32_t version = 1;  ///< the sender's
  // The sender's channel::received and channel::queued for this pair of shards.
  std::uint64_t received = 0;
  std::uint64_t queued_bytes = 0;
  std::vector<channel_message> messages{};
  std::uint64_t restore = 0;  ///< the sender's restore_mark::number; needs level 3 unless it is 0
};

/// How far another shard has received this one's messages.
struct channel_position {
  std::uint32_t peer = 0;
  std::uint64_t sequence = 0;
};

/// Deletes messages that have been received. Reply: acknowledge_reply.
struct acknowledge_command {
  std::vector<channel_position> received{};
};

// The reply to each of the following commands is a shard_status.

/// Who asks for a version of a worker app.
struct activation_request {
  std::string account{};
  std::string worker{};  ///< whose registration has the schema, if any
  bool is_by_operator = false;
  /// Only from an operator: workers of this schema get the turns, instead of the declared one's.
  std::string earlier_schema{};
  /// Only on a development cluster: the schema may add to the stored one of the same version.
  bool is_extension = false;
};
/// Stores the schema of the active version.
struct declare_command {
  std::string schema{};
  shard_place place{};
  std::optional<activation_request> by{};  ///< only for a worker app; needs level 4
  /// Types with which a new tenant starts paused. The empty one is the whole app. Needs level 8.
  std::vector<std::string> paused{};
};
/// Handles the oldest queued messages.
struct deliver_command {};
/// Fires the timers that are due and deletes expired rows.
struct tick_command {};
/// Ends an effect. Does nothing if it has already ended.
struct effect_done_command {
  std::uint64_t id = 0;
  std::string key{};  ///< work_item::effect_key, because IDs repeat after a restore
  error failure{};
  std::string value{};
  /// `failure` is the effect handler's own result, not the end of its retries. Needs level 3.
  bool is_rejection = false;
  /// The effect does not end, but only the sender may attempt it. Needs level 4. Error: refused, if
  /// it has ended or was claimed before.
  bool is_claim = false;
  /// The effect does not end, but spends the permit of its rate, or else asks for one. Needs level
  /// 5. Reply: control_reply, with a count of 1 if an attempt may begin. Error: refused, if it has
  /// ended.
  bool spends_permit = false;
};
/// Retries or drops a dead letter. Error: invalid_argument, if it is unknown or cannot be retried.
struct resolve_command {
  std::uint64_t id = 0;
  bool retry = false;
};
/// Sets the shard's time to this entry's stamp, even if that is earlier. Timers keep their times.
struct reset_time_command {};
/// Starts a restored app. Does nothing if the app is running.
struct start_command {};
/// Rejects each receive_command for the next hold_ms, so that a backup can save all shards. Like
/// release_command, it does nothing in a shard that is not running.
struct hold_command {};
inline constexpr std::uint64_t hold_ms = 10'000;
/// Ends a hold.
struct release_command {};
/// Sends an empty message to another shard. If either has lost history, the receiver records the
/// gap, and the channel then satisfies the condition for a backup again.
struct resync_command {
  std::uint32_t to = 0;
};

// The following commands need level 3. The reply to each is a control_reply.

/// The values are in the log: never renumber them.
enum class actor_action : std::uint8_t {
  /// Calls get `overloaded`, and other work waits in the inbox. Queries still run.
  pause = 0,
  /// Ends any pause. An actor that was paused for its own sends may send as much again. Without an
  /// actor: every actor that the shard paused tries its next handler again, and a pause of the
  /// whole app ends.
  resume = 1,
  /// Removes what is in the inbox now. A requester gets an error for each request or response.
  purge = 2,
  /// Deletes the state, tables, timers and inbox, and ends a pause. Pending effects continue. From
  /// level 4, a workflow's run is terminated first.
  erase = 3,
  cancel_timer = 4,
  // These are for a workflow's run, and need level 4. Error: refused, with the reason.
  terminate_run = 5,  ///< ends it as failed, with its steps and children
  retry_run = 6,      ///< continues a failed one
  // These take an actor without a key, or without a type for the whole app; see type_pauses.hpp.
  // They need level 5.
  pause_type = 7,
  resume_type = 8,
  /// Ends the pauses between the attempts of a run's effects. Needs level 5. Error: refused.
  retry_steps_now = 9,
};

/// Error: invalid_argument, for an unknown type or timer, or an actor of another shard.
struct control_command {
  actor_action action = actor_action::pause;
  actor_address actor{};
  /// For cancel_timer. From level 7, terminate_run spares a finished run unless it is empty.
  std::string timer{};
  /// Only with an actor's key, and from level 8. A repeat gets the first reply that was a success.
  std::string idempotency_key{};
};
/// Ends a pending effect; its actor gets `outcome_unknown`. Error: invalid_argument if it has
/// ended.
struct cancel_effect_command {
  std::uint64_t id = 0;
};

/// An empty field matches every dead letter.
struct dead_letter_filter {
  actor_address actor{};
  std::string name{};    ///< of the handler or effect
  std::string reason{};  ///< part of the error message

  [[nodiscard]] bool matches(const work_item& letter) const;
};
/// Retries or drops the matching dead letters with IDs from `from` and below `until`, as far as the
/// entry's budget lasts. While the reply has_more, repeat it with the reply's `next` and `until`.
/// Error: overloaded.
struct resolve_all_command {
  bool retry = false;
  dead_letter_filter filter{};
  std::uint64_t from = 0;
  std::uint64_t until = 0;  ///< 0: all that exist now, but not those that fail again
};

/// The last restore that has begun in a shard. It describes the cluster: a restore keeps it, and
/// backups and content hashes leave it out.
struct restore_mark {
  std::uint64_t number = 0;  ///< rises with each restore; 0 if there was none
  bool is_unfinished = false;
  /// The number is that of a resharding, which has frozen the shard. In a command that is not
  /// `is_unfinished`, it thaws the shard.
  bool is_resharding = false;

  [[nodiscard]] bool is_restoring() const { return is_unfinished && !is_resharding; }
};
/// Begins or finishes a restore in one of several shards, from level 3. Freezes or thaws any shard,
/// from level 5. See restore_mark.hpp.
/// Reply: shard_status.
struct restore_command {
  restore_mark mark{};
};

/// Records the fields of a table's row type; see table_types.hpp. Reply: shard_status.
struct row_type_command {
  std::uint32_t version = 0;  ///< of the program that describes the type
  std::string actor_type{};
  std::string table{};
  std::string name{};     ///< row_type::name
  std::string structs{};  ///< row_type::structs
};

/// Commits the results of workers; see turns.hpp. The reply is empty.
struct turn_done_command {
  std::string turns{};
};

using shard_command =
    std::variant<call_command, declare_command, deliver_command, tick_command, effect_done_command,
                 resolve_command, reset_time_command, start_command, receive_command,
                 acknowledge_command, hold_command, release_command, resync_command,
                 control_command, cancel_effect_command, resolve_all_command, restore_command,
                 row_type_command, turn_done_command>;

/// The lowest feature level at which a shard applies the command.
codec::group_level level_of(const shard_command& command);

// Queries.

inline constexpr std::uint32_t page_items_max = 1000;

/// Runs a public query handler. Reply: call_reply. Errors: invalid_argument, too_large.
struct actor_query {
  actor_address actor{};
  std::string name{};
  std::string message{};
  std::string caller{};
  std::string trace{};  ///< for a worker; see trace_link.hpp
};
/// An actor's events after a cursor. The shard responds at once; the node that hosts it may hold
/// the query for `wait_ms` while has_update() is false. Send it as a linearizable query, because a
/// replica that is behind the cursor reports it as expired. Reply: poll_reply.
struct poll_query {
  actor_address actor{};
  std::optional<event_cursor> after{};      ///< nullopt: from now on
  std::optional<std::uint64_t> revision{};  ///< also stop waiting if the actor's revision differs
  std::uint32_t limit = page_items_max;
  std::uint32_t wait_ms = 0;
};
/// Reply: the bytes of the active schema, for decode_schema(). Empty until a worker app has one.
struct schema_query {};
/// Reply: shard_status.
struct status_query {};
struct field_condition {
  std::string field{};  ///< an indexed one
  std::string value{};  ///< encoded
};
/// The matching keys of one type in byte order, starting at `from`. The work is bounded, so a page
/// that is not the last may be short or empty. Reply: actors_reply. Errors: invalid_argument;
/// overloaded while an index is being filled; refused for a condition below level 3.
struct actors_query {
  std::string type{};
  std::string from{};
  std::uint32_t limit = 100;
  std::string prefix{};
  std::vector<field_condition> conditions{};
  bool wants_states = false;
};
/// Reply: inspect_reply.
struct inspect_query {
  actor_address actor{};
};
/// Pending effects by ID, starting at `from`. Reply: work_reply.
struct effects_query {
  std::uint64_t from = 0;
  std::uint32_t limit = 100;
};
/// Dead letters by ID, starting at `from`. Reply: work_reply.
struct dead_letters_query {
  std::uint64_t from = 0;
  std::uint32_t limit = 100;
};
/// Reply: channels_reply.
struct channels_query {};
/// The next batch for each of these shards. Reply: batches_reply.
struct batches_query {
  std::vector<channel_position> after{};
};

/// The actors that have been paused longest: up to `limit` for each reason.
/// Reply: paused_reply.
struct paused_query {
  std::uint32_t limit = 100;
};

/// Only for a worker app; see turns.hpp. Reply: found_turns.
struct turns_query {
  std::string search{};
};

/// For shard 0 of a worker app. Reply: versions_reply.
struct versions_query {};

using shard_query = std::variant<actor_query, poll_query, schema_query, status_query, actors_query,
                                 inspect_query, effects_query, dead_letters_query, channels_query,
                                 batches_query, paused_query, turns_query, versions_query>;

// Replies.

struct call_reply {
  /// This attempt did not run, because call_id::position is 0 or too old. See call_lanes.hpp.
  bool is_stale = false;
  error failure{};  ///< the handler's rejection or exception; never a retriable code
  std::string value{};
  event_cursor cursor{};       ///< just after the handler's own events
  std::uint64_t revision = 0;  ///< differs whenever the actor has changed; 0 if it does not exist
  std::uint64_t position = 0;  ///< shard_status::position
  /// Not empty while the call waits for a worker: the key of its item. The leader holds such a
  /// reply, unless the call is_async.
  std::string pending_key{};
  std::uint64_t incarnation = 0;  ///< the shard's, only if the call has named another one
};

struct published_event {
  std::string value{};
  event_cursor cursor{};  ///< just after this event
};

struct poll_reply {
  /// Events after the cursor were dropped, or the cursor is from a lost history. `events` is empty.
  bool is_expired = false;
  std::vector<published_event> events{};
  event_cursor cursor{};  ///< for the next poll
  std::uint64_t revision = 0;
};

/// Whether a poll that waits must end with this reply.
bool has_update(const poll_query& query, const poll_reply& reply);

struct queue_size {
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;
};

inline constexpr std::uint64_t never_ms = UINT64_MAX;

/// The values are stored: never renumber them.
enum class pause_reason : std::uint8_t {
  none = 0,
  by_operator = 1,
  own_sends = 2,   ///< its next handler sends more, and too many of its sends are waiting
  shard_full = 3,  ///< its next handler adds work, and the shard holds too much
  exception = 4,   ///< its next handler has thrown; from level 8, see item_retries.hpp
};
inline constexpr std::array pause_reasons{pause_reason::by_operator, pause_reason::own_sends,
                                          pause_reason::shard_full, pause_reason::exception};
/// "operator", "own_sends", "shard_full" or "exception"; empty for none.
std::string_view name_of(pause_reason reason);

/// The work that waits for one actor or because of it. An actor without any has no such row.
struct backlog {
  actor_address actor{};
  queue_size inbox{};
  std::uint64_t first = 0;           ///< the number of the inbox's first item
  std::uint64_t purged_to = 0;       ///< an operator has purged the items below this number
  std::uint64_t deleted_to = 0;      ///< likewise, by deleting the actor
  std::uint64_t turn = 0;            ///< its number in the queue of turns; 0 if it is not queued
  std::uint64_t message_bytes = 0;   ///< of its messages and requests that are not handled yet
  std::uint64_t response_bytes = 0;  ///< of the responses in its inbox
  std::uint64_t effect_bytes = 0;    ///< of its pending effects
  std::uint64_t awaited = 0;         ///< requests and effects whose result it has not handled yet
  std::uint64_t destroyed_id = 0;    ///< it was destroyed after it had issued the IDs below this
  bool is_revived = false;           ///< since then, a new actor with this key has issued IDs
  pause_reason pause = pause_reason::none;
  std::uint64_t paused_position = 0;  ///< shard_status::position when the pause began
  std::uint64_t paused_ms = 0;

  /// An actor whose handler throws counts as paused, but that handler runs again by itself.
  [[nodiscard]] bool runs_nothing() const {
    return pause != pause_reason::none && pause != pause_reason::exception;
  }
};

/// The actors that are paused for one reason. The other fields are those of the longest pause.
struct paused_actors {
  std::uint64_t count = 0;
  std::uint64_t position = 0;
  std::uint64_t since_ms = 0;  ///< 0 if there is none
};

/// All backlogs of a shard.
struct backlog_totals {
  std::uint64_t rows = 0;
  queue_size inboxes{};           ///< also counted in shard_status::messages
  std::uint64_t items_added = 0;  ///< to inboxes, over the shard's life
  std::uint64_t first_turn = 1;
  std::uint64_t next_turn = 1;
  std::array<paused_actors, pause_reasons.size()> pauses{};
  std::uint64_t retry_position = 0;  ///< actors that the shard paused before it try again
  /// Results of effects that wait for the active version's schema; also counted as messages.
  std::uint64_t undeclared_results = 0;
  bool has_deliveries = false;

  paused_actors& paused(pause_reason why) { return pauses.at(static_cast<std::size_t>(why) - 1); }
  [[nodiscard]] const paused_actors& paused(pause_reason why) const {
    return pauses.at(static_cast<std::size_t>(why) - 1);
  }
};

/// The unfinished runs of workflows that have one version.
struct workflow_runs {
  std::uint32_t version = 0;
  std::uint64_t running = 0;  ///< from level 8, including held children
  std::uint64_t stuck = 0;
};
/// Adds that version if it is missing, and keeps `all` sorted.
workflow_runs& runs_of_version(std::vector<workflow_runs>& all, std::uint32_t version);

/// The runs whose restart has waited long for a child.
struct waiting_restarts {
  std::uint64_t count = 0;
  std::string run{};  ///< TYPE/KEY of the one that was written last; empty if that waits no more
  std::string why{};  ///< its error, which names the child
};

/// Requests that wait for a permit.
struct waiting_requests {
  std::uint64_t count = 0;
  std::uint64_t oldest_ms = 0;  ///< since when one has waited; 0 if there is none
  friend bool operator==(const waiting_requests&, const waiting_requests&) = default;
};

/// The current or the last pause of a type; see type_pauses.hpp.
struct type_pause {
  std::string type{};  ///< empty for the whole app
  std::uint64_t since_ms = 0;
  std::uint64_t until_ms = never_ms;
  /// The key of the next row whose actor must follow the last change; nullopt once all have.
  std::optional<std::string> review_from{};

  [[nodiscard]] bool is_active() const { return until_ms == never_ms; }
  friend bool operator==(const type_pause&, const type_pause&) = default;
};

struct shard_status {
  std::uint64_t position = 1;  ///< rises with every entry that writes
  std::uint64_t now_ms = 0;    ///< the highest stamp, or time of a finished turn
  std::uint64_t origin = 0;
  std::uint32_t version = 1;              ///< active at the last entry
  std::uint32_t schema_version = 0;       ///< 0 until the first declare_command
  std::uint64_t next_tick_ms = never_ms;  ///< no timer or row is due earlier
  std::uint64_t next_id = 1;              ///< of requests, timers, effects and much else
  std::uint64_t last_effect_id = 0;
  std::uint64_t oldest_message_ms = 0;  ///< since when a deliver_command has had work; 0 if none
  std::uint64_t actors = 0;
  std::uint64_t timers = 0;
  std::uint64_t lanes = 0;
  queue_size messages{};
  queue_size effects{};
  queue_size events{};
  queue_size idempotency_keys{};
  queue_size dead_letters{};
  std::uint64_t dead_letters_dropped = 0;  ///< for lack of space, below level 8

  // The rest keeps its defaults in an app with one shard.
  shard_place place{};
  queue_size outgoing{};                        ///< the messages that are queued for other shards
  std::uint64_t oldest_outgoing_ms = 0;         ///< when the oldest of them was sent; 0 if none
  std::uint64_t outgoing_added = 0;             ///< over the shard's life
  std::bitset<shard_count_max> destinations{};  ///< for which messages are queued
  std::uint64_t held_until_ms = 0;
  /// How often a message did not follow the last one received, because a shard had lost history.
  std::uint64_t gaps = 0;
  std::uint64_t last_gap_ms = 0;
  std::uint32_t last_gap_from = 0;

  // The rest keeps its defaults until an entry is applied at level 3.
  codec::group_level level = codec::level_of(codec::feature::shards);  ///< of the last entry
  backlog_totals backlogs{};
  std::uint32_t options_version = 0;  ///< of the schema whose options the shard applies
  std::vector<workflow_runs> runs{};  ///< by version

  // From level 5.
  waiting_requests permit_waits{};  ///< at the limits that this shard owns
  std::vector<type_pause> type_pauses{};

  waiting_restarts restart_waits{};  ///< from level 8

  restore_mark restore{};  ///< from a row of its own

  /// For this replica's driver to propose. Only in a commit_summary: it is never encoded.
  std::shared_ptr<const row_type_command> unrecorded{};

  [[nodiscard]] bool supports(codec::feature wanted) const {
    return codec::supports(level, wanted);
  }
  /// Whether a deliver_command would have work.
  [[nodiscard]] bool has_deliveries() const {
    return supports(codec::feature::inboxes) ? backlogs.has_deliveries : messages.count > 0;
  }
  /// Whether the shard is frozen or being restored, or was restored and has not been started.
  [[nodiscard]] bool is_stopped(std::uint64_t own_origin) const {
    return restore.is_unfinished || (position > 1 && origin != own_origin);
  }
};

struct actors_reply {
  std::vector<std::string> keys{};
  std::string next{};                 ///< `from` for the next page; empty after the last
  std::vector<std::string> states{};  ///< one for each key, if the query wants them
};
/// A page ends with the state that reaches this.
inline constexpr std::size_t page_states_bytes = std::size_t{1} << 20U;
/// Adds another shard's page. The result ends where the first of the two does, because that shard
/// may have more below the rest.
void merge_pages(actors_reply& total, actors_reply more, std::uint32_t limit);

struct inspect_reply {
  bool exists = false;
  std::string state{};
  std::uint32_t version = 0;  ///< that stored the state
  /// Its timers, the queued messages to and from it, and its effects: at most page_items_max.
  std::vector<work_item> pending{};
  bool is_truncated = false;
  std::optional<durable::backlog> backlog{};
};

struct paused_reply {
  std::vector<backlog> actors{};  ///< by reason, then the longest pause first
};

struct activation {
  std::uint32_t version = 0;
  std::uint64_t time_ms = 0;
  std::string account{};
  std::string worker{};
  bool is_by_operator = false;
};
inline constexpr std::size_t activations_max = 100;
inline constexpr std::size_t kept_schemas_max = 16;

struct versions_reply {
  std::uint32_t active = 0;                        ///< 0 until a schema is stored
  std::map<std::uint32_t, std::string> schemas{};  ///< always with the active and the newest one
  std::vector<activation> history{};               ///< the oldest first
};

struct control_reply {
  /// The items that were purged or deleted, or the dead letters that were retried or dropped.
  std::uint64_t count = 0;
  // Only for a resolve_all_command.
  std::uint64_t skipped = 0;  ///< they match, but cannot be retried
  std::uint64_t next = 0;
  std::uint64_t until = 0;
  bool has_more = false;
  /// From level 7, for a deletion: the actor had no state, and no work in its inbox.
  bool was_absent = false;
};

struct work_reply {
  std::vector<work_item> items{};
  std::uint64_t next = 0;  ///< `from` for the next page, or for items that are added later
  bool has_more = false;
};

struct receive_reply {
  /// channel::received, or 0 if the batch is from before the receiver's last restore.
  std::uint64_t received = 0;
};

struct acknowledge_reply {
  bool has_more = false;  ///< the entry's budget did not suffice
};

/// A shard's row for one other shard. The numbers are sequences; 0 is none.
struct channel {
  std::uint32_t peer = 0;
  std::uint64_t sent = 0;          ///< the last message that was queued for the peer
  std::uint64_t acknowledged = 0;  ///< the last one that was deleted
  std::uint64_t received = 0;      ///< the last message from the peer that was handled
  queue_size queued{};
  std::uint64_t oldest_ms = 0;  ///< when the oldest queued message was sent; 0 if none
  std::uint64_t gaps = 0;       ///< in the messages from the peer
  std::uint64_t history = 0;    ///< event_cursor::history when `sent` was queued
};

struct channels_reply {
  shard_place place{};
  std::vector<channel> channels{};  ///< by peer; without those that were never used
};

struct outgoing_batch {
  std::uint32_t to = 0;
  std::string command{};   ///< an encoded receive_command; empty if no message is left
  std::uint64_t sent = 0;  ///< channel::sent
  queue_size size{};       ///< of the messages in `command`
};

struct batches_reply {
  std::uint64_t outgoing_added = 0;  ///< of the state that was read
  /// In the order of the query, but only as many as fit in one reply.
  std::vector<outgoing_batch> batches{};
};

std::string encode(const shard_command& command);
std::string encode(const shard_query& query);

struct stamped_command {
  leader_stamp stamp;
  shard_command command;
};

// Decoders accept any bytes. Error: invalid_argument, naming the field.
raft::expected<stamped_command, error> decode_command(std::string_view bytes);
raft::expected<shard_query, error> decode_query(std::string_view bytes);

/// For shard_status and the types whose names end in `_reply`.
template <class Reply>
std::string encode_reply(const Reply& reply);
template <class Reply>
raft::expected<Reply, error> decode_reply(std::string_view bytes);

}  // namespace troupe::durable
