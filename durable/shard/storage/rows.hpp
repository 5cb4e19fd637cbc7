// rows: the keys and values of a shard's state. Independent of when they are written.
// tests/durable/shard/format_test.cpp pins the bytes, and protocol_fields.hpp has the notation.
//
// A key starts with its row_kind. In a key, numbers are big-endian u64, `$x` is a u16 length and
// the bytes of x, and `owner` is an actor's `$type $key`. No key has a log index, because a restore
// can lower it. Hashes are XXH3-64. A value is a list of fields, unless it is `raw`.
//
// The shard:
//   m                           shard_record
//   s, E                        raw: the active schema; the one to which workers have gone back
//   V                           versions_reply, in shard 0 of a worker app
//   y                           mark ([paused_type…] [paused_actor…])
//   g id                        raw: the key at which the deletion of an actor's tables continues
//                               or, for a cleared table or a dropped index: prefix:bin from:bin
// Actors and their tables:
//   a $type key                 actor_record
//   t tables_id $table row      raw; after a clear, `0000 generation` precedes `$table`
//   T tables_id ff table        generation count uncounted_from?
//   T tables_id ff              stamp
//   T tables_id table           raw: the name of the row type
//   T 0 $type $table name       row_type_record
//   O type                      type_options
//   I index_id $value key       empty; a long value is empty here, and its hash follows
//   X time $type key            actor; the idle index
//   S owner $handler hash       empty; a start message that was sent below level 8
// Waiting work:
//   b owner                     backlog
//   j owner number              item; an inbox
//   k number                    actor time_ms; the queue of turns
//   k                           epoch next_key:bin; see send_last_mail()
//   v reason position $type key actor; the paused actors
//   P owner                     actor; a run that is paused with its type
//   R queue $type key           actor; a live run that needs a worker
//   W oldest_ms key             waiting_limit
//   w owner name                item; a timer
//   D owner id                  item; a delayed message, a deadline or a retry
//   d due_ms id                 actor name id; indexes w, and with an empty name D
//   f id                        item; an effect
//   z id                        effect_result, until the schema is declared
//   o number                    item; the single queue of level 2
//   l id                        item; a dead letter
//   L owner id                  raw: the key of its l row
//   L                           raw: the l key at which indexing continues
//   N owner                     the bytes of its dead letters
// Other shards and tenants:
//   M shard                     mail_queue
//   p shard, u shard sequence   channel, message; the queues of level 7
//   Q owner Q waiter:owner id   item; see owed_answers.hpp. For a child, `id` is 0, and a slash and
//                               the decimal ID or the tag of its start follow.
// Events:
//   e owner number              previous value
//   n number                    actor bytes
//   h epoch                     the cursor at its end
// Calls:
//   c lane                      sequence position expires_ms large_bytes call_reply:bin
//   r position, q position      call_reply that is too long for its c row; the size of that
//   F part                      first_position forgotten_position; see call_record.hpp
//   K period_id slot:u16 hash   before_end_ms command_hash call_reply:bin; see key_periods.hpp
//   i owner $caller key         command_hash call_reply:bin; at level 2, or while it is pending
//   x expires_ms c_or_i_key     the size of the i row, or 0
//
// A call writes the rows m, c and a, and scans nothing.
#pragma once

#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "durable/protocol.hpp"
#include "durable/protocol_fields.hpp"
#include "troupe/processor.hpp"

namespace troupe::durable {

/// The first byte of a key.
enum class row_kind : char {
  delayed = 'D',
  earlier_schema = 'E',
  former_lanes = 'F',
  index = 'I',
  period_key = 'K',
  dead_letter_index = 'L',
  mail_queue = 'M',
  dead_letter_bytes = 'N',
  type_options = 'O',
  paused_run = 'P',
  farewell = 'Q',
  queued_run = 'R',
  start = 'S',
  table_type = 'T',
  versions = 'V',
  permit_waits = 'W',
  idle_index = 'X',
  actor = 'a',
  backlog = 'b',
  lane = 'c',
  timer_index = 'd',
  event = 'e',
  effect = 'f',
  garbage = 'g',
  epoch = 'h',
  idempotency_key = 'i',
  inbox = 'j',
  turn = 'k',
  dead_letter = 'l',
  shard = 'm',
  event_index = 'n',
  message = 'o',
  channel = 'p',
  response_index = 'q',
  response = 'r',
  schema = 's',
  table = 't',
  outgoing = 'u',
  pause_index = 'v',
  timer = 'w',
  expiry_index = 'x',
  restore = 'y',
  undeclared_result = 'z',
};

std::string row_key(row_kind kind);
/// The kind, then a big-endian number.
std::string row_key(row_kind kind, std::uint64_t number);
/// The kind, then the address in a form that is no prefix of another address.
std::string row_key(row_kind kind, const actor_address& actor);
/// Sorts the actors of a type by key.
std::string actor_key(std::string_view type, std::string_view key);
void append_number(std::string& key, std::uint64_t number);
/// Appends a 16-bit length and the text.
void append_sized(std::string& key, std::string_view text);
/// The number that follows the kind.
std::uint64_t number_in(std::string_view key);

/// The idempotency keys that expire in one period of time; see key_periods.hpp.
struct key_period {
  std::uint64_t end_ms = 0;
  std::uint64_t id = 0;
  queue_size keys{};
};

void fields(auto& f, codec::is<key_period> auto& m) {
  f("end_ms", m.end_ms);
  f("id", m.id);
  f("keys", m.keys);
}

/// The one row that every entry reads and writes. Each `first_` or `next_…_ms` is a lower bound at
/// which a scan starts, so that it does not pass over deleted rows.
struct shard_record {
  shard_status status{};
  std::uint64_t schema_hash = 0;
  std::uint64_t last_index = 0;
  std::uint64_t last_term = 0;
  event_cursor cursor{.event = 1};
  std::uint64_t last_revision = 0;
  std::uint64_t last_orphan_event = 0;  ///< the newest event of any destroyed actor
  std::uint64_t first_message = 0;
  std::uint64_t first_dead_letter = 0;
  std::uint64_t first_response = 0;
  std::uint64_t response_bytes = 0;
  std::uint64_t forgotten_position = 0;  ///< the last use of any lane that was deleted
  std::uint64_t next_timer_ms = never_ms;
  std::uint64_t next_expiry_ms = never_ms;
  std::uint64_t first_garbage = 0;
  std::uint64_t garbage = 0;  ///< ranges of rows that are not deleted yet; see garbage.hpp
  // See type_options.hpp.
  bool has_options = false;  ///< in any schema so far
  bool is_filling = false;
  std::uint64_t next_idle_ms = never_ms;
  std::vector<key_period> key_periods{};  ///< by end_ms
  std::uint64_t reset_epoch = 0;          ///< the one that the last reset_time_command began
  /// Only in a tenant's shard: a random number, at which its IDs and positions began.
  std::uint64_t incarnation = 0;
};

void fields(auto& f, codec::is<shard_record> auto& m) {
  fields_before_place(f, m.status);
  f("schema_hash", m.schema_hash);
  f("last_index", m.last_index);
  f("last_term", m.last_term);
  f("cursor", m.cursor);
  f("last_revision", m.last_revision);
  f("last_orphan_event", m.last_orphan_event);
  f("first_message", m.first_message);
  f("first_dead_letter", m.first_dead_letter);
  f("first_response", m.first_response);
  f("response_bytes", m.response_bytes);
  f("forgotten_position", m.forgotten_position);
  f("next_timer_ms", m.next_timer_ms);
  f("next_expiry_ms", m.next_expiry_ms);
  f("first_garbage", m.first_garbage);
  f("garbage", m.garbage);
  fields_from_place(f, m.status);
  const bool has_last_fields = m.reset_epoch != 0 || m.incarnation != 0;
  if (!final_part(f, m.has_options || !m.key_periods.empty() || has_last_fields)) return;
  f("has_options", m.has_options);
  f("is_filling", m.is_filling);
  f("next_idle_ms", m.next_idle_ms);
  if (!final_part(f, !m.key_periods.empty() || has_last_fields)) return;
  f("key_periods", m.key_periods, codec::as::list{UINT32_MAX, "key period", codec::as::tuple{4}});
  if (final_part(f, has_last_fields)) f("reset_epoch", m.reset_epoch);
  if (final_part(f, m.incarnation != 0)) f("incarnation", m.incarnation);
}

/// The values are stored: never renumber them.
enum class counted_run : std::uint8_t {
  none = 0,
  running = 1,
  stuck = 2,
  // From level 8. Both count as running.
  held = 3,     ///< it has completed, and its parent may still undo it
  waiting = 4,  ///< also in shard_status::restart_waits
};

struct actor_record {
  std::uint32_t version = 0;
  std::uint64_t revision = 0;    ///< 0: the actor does not exist
  std::uint64_t last_event = 0;  ///< none of its events is newer
  std::uint64_t tables_id = 0;   ///< 0: it has no table rows
  std::uint64_t timers = 0;
  std::string state{};
  // See type_options.hpp.
  std::uint64_t active_ms = 0;          ///< of its last handler; 0 if it does not expire
  std::uint64_t idle_check_ms = 0;      ///< of its row in the idle index; 0 if it has none
  counted_run run = counted_run::none;  ///< where shard_status::runs counts it
  std::uint32_t run_version = 0;
};

void fields(auto& f, codec::is<actor_record> auto& m) {
  f("version", m.version);
  f("revision", m.revision);
  f("last_event", m.last_event);
  f("tables_id", m.tables_id);
  f("timers", m.timers);
  f("state", m.state, codec::as::binary{});
  if (!final_part(f, m.active_ms != 0 || m.run != counted_run::none)) return;
  f("active_ms", m.active_ms);
  f("idle_check_ms", m.idle_check_ms);
  f("run", m.run, codec::as::at_most{static_cast<std::uint64_t>(counted_run::waiting)});
  f("run_version", m.run_version);
}

/// Throws std::runtime_error, which undoes the entry, if the value is corrupt.
template <class Record>
Record decode_row(std::string_view value) {
  codec::field_reader r(value);
  Record record{};
  fields(r, record);
  r.finish();
  if (!r.ok()) throw std::runtime_error("a shard row is corrupt: " + r.error().what);
  return record;
}

template <class Record>
std::optional<Record> find_row(const state_view& view, std::string_view key) {
  const auto value = view.get(key);
  if (!value) return std::nullopt;
  return decode_row<Record>(*value);
}

/// For a row that must exist. A failed read looks like a missing row, so this throws and does not
/// abort.
template <class Record>
Record get_row(const state_view& view, std::string_view key) {
  auto record = find_row<Record>(view, key);
  if (!record) throw std::runtime_error("a shard row is missing");
  return *std::move(record);
}

shard_record load_shard(const state_view& view);
actor_record load_actor(const state_view& view, const shard_record& shard,
                        const actor_address& actor);

/// The first row of this kind whose number is at least `from`.
std::optional<std::pair<std::string, std::string>> first_row(const state_view& view, row_kind kind,
                                                             std::uint64_t from);

/// For shard_record::schema_hash; never 0.
std::uint64_t hash_of_schema(std::string_view bytes);

/// What an item counts against a byte limit.
std::uint64_t size_of(const work_item& item);

}  // namespace troupe::durable
