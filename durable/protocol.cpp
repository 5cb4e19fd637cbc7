// The bytes of a shard's requests and replies, which tests/durable/shard/format_test.cpp pins.
// protocol_fields.hpp has the notation and the shared parts. u8 and u64 are big-endian.
//
//   command = 01 operation:u8 time_ms:u64 origin:u64 fields
//   query   = 01 operation:u8 fields
//
// For example, `01 06 00000000000003e8 0000000000000007 09 c2` drops dead letter 9 at time 1,000 in
// cluster 7. The operations that are not listed have no fields.
//
//   call              actor name message caller idempotency_key lane:bin sequence position
//                     (trace (is_async (incarnation)))
//   declare           schema (place (by? ([paused_type…])))
//                     by = [account worker is_by_operator earlier_schema is_extension]
//   effect_done       id key error value (is_rejection (is_claim (spends_permit)))
//   resolve           id retry
//   receive           from:place to version received queued_bytes [[message]…] (restore_number)
//   acknowledge       [[peer sequence]…]
//   resync            to
//   control           action actor timer (idempotency_key)
//   cancel_effect     id
//   resolve_all       retry actor name reason from until
//   restore           mark
//   record_row_type   version actor_type table name structs:bin
//   turn_done         turns:bin                                     see turns.cpp
//
//   query             actor name message caller (trace)
//   poll              actor [cursor]? revision? limit wait_ms
//   list_actors       type from limit (prefix [[field value]…] wants_states)
//   inspect           actor
//   list_effects      from limit                                    likewise list_dead_letters
//   read_batches      [[peer sequence]…]
//   list_paused       limit
//   read_turns        search:bin                                    see turns.cpp
//
//   poll_reply        is_expired [[value cursor]…] cursor revision
//   actors_reply      [key…] next ([state…])
//   inspect_reply     exists state version [[item]…] is_truncated ([backlog]?)
//   work_reply        [[item]…] next has_more
//   control_reply     count skipped next until has_more (was_absent)
//   receive_reply     received
//   acknowledge_reply has_more
//   channels_reply    place [[channel]…]
//   batches_reply     outgoing_added [[to command:bin sent size:queue]…]
//   paused_reply      [[backlog]…]
//   versions_reply    active {version: schema} [[version time_ms account worker is_by_operator]…]
#include "durable/protocol.hpp"

#include <xxhash.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "codec/big_endian.hpp"
#include "codec/feature.hpp"
#include "codec/utf8.hpp"
#include "durable/app_definition.hpp"
#include "durable/protocol_fields.hpp"

namespace troupe::durable {

// The field lists are found by argument-dependent lookup, so they cannot have internal linkage.

void fields(auto& f, codec::is<call_command> auto& m) {
  f("actor", m.actor);
  f("name", m.name);
  f("message", m.message, codec::as::binary{});
  f("caller", m.caller, codec::as::text{caller_bytes_max});
  f("idempotency key", m.idempotency_key);
  f("lane", m.id.lane, codec::as::binary{lane_bytes});
  f.require(m.id.lane.empty() || m.id.lane.size() == lane_bytes, "lane: must have 0 or 16 bytes");
  f("sequence", m.id.sequence);
  f("position", m.id.position);
  if (!final_part(f, !m.trace.empty() || m.is_async || m.incarnation != 0)) return;
  f("trace", m.trace, codec::as::binary{trace_link_bytes});
  const bool has_flag = final_part(f, m.is_async || m.incarnation != 0);
  f.require(m.trace.size() == trace_link_bytes || (m.trace.empty() && has_flag),
            "trace: must have 56 bytes");
  if (!has_flag) return;
  f("is_async", m.is_async);
  if (final_part(f, m.incarnation != 0)) {
    f("incarnation", m.incarnation);
    return f.require(m.incarnation != 0, "incarnation: must be left out if it is 0");
  }
  f.require(m.is_async, "is_async: must be left out if it is false");
}

void fields(auto& f, codec::is<turn_done_command> auto& m) {
  f("turns", m.turns, codec::as::binary{});
}

void fields(auto& f, codec::is<turns_query> auto& m) {
  f("search", m.search, codec::as::binary{});
}

void fields(auto& f, codec::is<activation_request> auto& m) {
  f("account", m.account, codec::as::text{caller_bytes_max});
  f("worker", m.worker, codec::as::text{caller_bytes_max});
  f("is_by_operator", m.is_by_operator);
  f("earlier schema", m.earlier_schema, codec::as::binary{});
  f("is_extension", m.is_extension);
  f.require(m.is_by_operator || m.earlier_schema.empty(), "earlier schema: needs an operator");
}

void fields(auto& f, codec::is<declare_command> auto& m) {
  f("schema", m.schema, codec::as::binary{});
  if (!final_part(f, m.place.count > 1 || m.by || !m.paused.empty())) return;
  f("place", m.place);
  if (!final_part(f, m.by || !m.paused.empty())) {
    return f.require(m.place.count > 1, "shard count: must be left out if it is 1");
  }
  f("by", m.by, codec::as::optional{codec::as::tuple{5}});
  if (!final_part(f, !m.paused.empty())) {
    return f.require(m.by.has_value(), "by: must be left out if there is none");
  }
  f("paused", m.paused, codec::as::list{UINT32_MAX, "type", codec::as::plain{}});
  f.require(!m.paused.empty(), "paused: must be left out if it is empty");
}

void fields(auto& f, codec::is<activation> auto& m) {
  f("version", m.version);
  f("time_ms", m.time_ms);
  f("account", m.account);
  f("worker", m.worker);
  f("is_by_operator", m.is_by_operator);
}

/// The rule for schemas by version.
struct as_schemas {
  static void write(codec::field_writer& w, const std::map<std::uint32_t, std::string>& all) {
    w.map(all.size());
    for (const auto& [version, bytes] : all) {
      w.integer(version);
      w.binary(bytes);
    }
  }
  static void read(codec::field_reader& r, std::string_view field,
                   std::map<std::uint32_t, std::string>& all) {
    for (auto left = r.map(field, kept_schemas_max + 1); left > 0 && r.ok(); --left) {
      const auto version = static_cast<std::uint32_t>(r.integer("version", UINT32_MAX));
      r.require(all.empty() || all.rbegin()->first < version, "schemas: must be in order");
      all[version] = r.binary("schema");
    }
  }
};

void fields(auto& f, codec::is<versions_reply> auto& m) {
  f("active", m.active);
  f("schemas", m.schemas, as_schemas{});
  f("history", m.history, codec::as::list{activations_max, "activation", codec::as::tuple{5}});
}

void fields(auto& f, codec::is<effect_done_command> auto& m) {
  f("id", m.id);
  f("key", m.key);
  f("failure", m.failure, as_error{});
  f("value", m.value, codec::as::binary{});
  if (!final_part(f, m.is_rejection || m.is_claim || m.spends_permit)) return;
  f("is_rejection", m.is_rejection);
  if (m.is_rejection) return;
  f("is_claim", m.is_claim);
  if (m.is_claim) return;
  f("spends_permit", m.spends_permit);
  f.require(m.spends_permit, "spends_permit: must be left out if it is false");
}

void fields(auto& f, codec::is<row_type_command> auto& m) {
  f("version", m.version);
  f("actor type", m.actor_type, codec::as::text{256});
  f("table", m.table, codec::as::text{256});
  f("name", m.name);
  f("structs", m.structs, codec::as::binary{});
}

void fields(auto& f, codec::is<control_command> auto& m) {
  f("action", m.action,
    codec::as::at_most{static_cast<std::uint64_t>(actor_action::retry_steps_now)});
  f("actor", m.actor);
  f("timer", m.timer);
  if (!final_part(f, !m.idempotency_key.empty())) return;
  f("idempotency key", m.idempotency_key);
  f.require(!m.idempotency_key.empty() && m.idempotency_key.size() <= key_bytes_max,
            "idempotency key: must have 1 to 256 bytes, or be left out");
}

void fields(auto& f, codec::is<cancel_effect_command> auto& m) {
  f("id", m.id);
}

void fields(auto& f, codec::is<resolve_all_command> auto& m) {
  f("retry", m.retry);
  f("actor", m.filter.actor);
  f("name", m.filter.name);
  f("reason", m.filter.reason, codec::as::text{error_message_bytes_max});
  f("from", m.from);
  f("until", m.until);
}

void fields(auto& f, codec::is<resolve_command> auto& m) {
  f("id", m.id);
  f("retry", m.retry);
}

void fields(auto& f, codec::is<receive_command> auto& m) {
  f("from", m.from);
  f("to", m.to, as_shard_index);
  f("version", m.version);
  f("received", m.received);
  f("queued_bytes", m.queued_bytes);
  f("messages", m.messages, codec::as::list{page_items_max, "message", codec::as::tuple{3}});
  if (!final_part(f, m.restore != 0)) return;
  f("restore", m.restore);
  f.require(m.restore != 0, "restore: must be left out if it is 0");
}

void fields(auto& f, codec::is<restore_command> auto& m) {
  f("mark", m.mark);
}

void fields(auto& f, codec::is<channel_position> auto& m) {
  f("peer", m.peer, as_shard_index);
  f("sequence", m.sequence);
}

constexpr codec::as::list channel_position_list{shard_count_max, "position", codec::as::tuple{2}};

void fields(auto& f, codec::is<acknowledge_command> auto& m) {
  f("received", m.received, channel_position_list);
}

void fields(auto& f, codec::is<resync_command> auto& m) {
  f("to", m.to, as_shard_index);
}

template <class Empty>
  requires std::is_empty_v<Empty>
void fields(auto& /*f*/, Empty& /*m*/) {}

void fields(auto& f, codec::is<actor_query> auto& m) {
  fields_before_trace(f, m);
  f("trace", m.trace, as_final_trace{});
}

void fields(auto& f, codec::is<poll_query> auto& m) {
  f("actor", m.actor);
  f("cursor", m.after, codec::as::optional{codec::as::tuple{3}});
  f("revision", m.revision, codec::as::optional{codec::as::plain{}});
  f("limit", m.limit, codec::as::limit{page_items_max});
  f("wait_ms", m.wait_ms);
}

void fields(auto& f, codec::is<field_condition> auto& m) {
  f("field", m.field);
  f("value", m.value, codec::as::binary{});
}

void fields(auto& f, codec::is<actors_query> auto& m) {
  f("actor type", m.type);
  f("from", m.from);
  f("limit", m.limit, codec::as::limit{page_items_max});
  const auto has_filter = [&] {
    return !m.prefix.empty() || !m.conditions.empty() || m.wants_states;
  };
  if (!final_part(f, has_filter())) return;
  f("prefix", m.prefix);
  f("conditions", m.conditions,
    codec::as::list{actor_indexes_max, "condition", codec::as::tuple{2}});
  f("wants_states", m.wants_states);
  f.require(has_filter(), "prefix: must be left out if there is no filter");
}

void fields(auto& f, codec::is<inspect_query> auto& m) {
  f("actor", m.actor);
}

void fields(auto& f, codec::is<effects_query> auto& m) {
  f("from", m.from);
  f("limit", m.limit, codec::as::limit{page_items_max});
}

void fields(auto& f, codec::is<dead_letters_query> auto& m) {
  f("from", m.from);
  f("limit", m.limit, codec::as::limit{page_items_max});
}

void fields(auto& f, codec::is<batches_query> auto& m) {
  f("after", m.after, channel_position_list);
}

void fields(auto& f, codec::is<paused_query> auto& m) {
  f("limit", m.limit, codec::as::limit{page_items_max});
}

void fields(auto& f, codec::is<published_event> auto& m) {
  f("value", m.value, codec::as::binary{});
  f("cursor", m.cursor);
}

void fields(auto& f, codec::is<poll_reply> auto& m) {
  f("is_expired", m.is_expired);
  f("events", m.events, codec::as::list{page_items_max, "event", codec::as::tuple{4}});
  f("cursor", m.cursor);
  f("revision", m.revision);
}

void fields(auto& f, codec::is<actors_reply> auto& m) {
  f("keys", m.keys, codec::as::list{page_items_max, "key"});
  f("next", m.next);
  if (!final_part(f, !m.states.empty())) return;
  f("states", m.states, codec::as::list{page_items_max, "state", codec::as::binary{}});
  f.require(!m.states.empty() && m.states.size() == m.keys.size(), "states: must match the keys");
}

constexpr codec::as::list work_item_list{page_items_max, "item", as_listed_item{}};
constexpr codec::as::tuple as_listed_backlog{17};

void fields(auto& f, codec::is<inspect_reply> auto& m) {
  f("exists", m.exists);
  f("state", m.state, codec::as::binary{});
  f("version", m.version);
  f("pending", m.pending, work_item_list);
  f("is_truncated", m.is_truncated);
  if (!final_part(f, m.backlog.has_value())) return;
  f("backlog", m.backlog, codec::as::optional{as_listed_backlog});
  f.require(m.backlog.has_value(), "backlog: must be left out if there is none");
}

void fields(auto& f, codec::is<paused_reply> auto& m) {
  f("actors", m.actors,
    codec::as::list{pause_reasons.size() * page_items_max, "actor", as_listed_backlog});
}

void fields(auto& f, codec::is<control_reply> auto& m) {
  f("count", m.count);
  f("skipped", m.skipped);
  f("next", m.next);
  f("until", m.until);
  f("has_more", m.has_more);
  if (!final_part(f, m.was_absent)) return;
  f("was_absent", m.was_absent);
  f.require(m.was_absent, "was_absent: must be left out if it is false");
}

void fields(auto& f, codec::is<work_reply> auto& m) {
  f("items", m.items, work_item_list);
  f("next", m.next);
  f("has_more", m.has_more);
}

void fields(auto& f, codec::is<receive_reply> auto& m) {
  f("received", m.received);
}

void fields(auto& f, codec::is<acknowledge_reply> auto& m) {
  f("has_more", m.has_more);
}

void fields(auto& f, codec::is<channels_reply> auto& m) {
  f("place", m.place);
  f("channels", m.channels, codec::as::list{shard_count_max, "channel", codec::as::tuple{9}});
}

void fields(auto& f, codec::is<outgoing_batch> auto& m) {
  f("to", m.to, as_shard_index);
  f("command", m.command, codec::as::binary{});
  f("sent", m.sent);
  f("size", m.size);
}

void fields(auto& f, codec::is<batches_reply> auto& m) {
  f("outgoing_added", m.outgoing_added);
  f("batches", m.batches, codec::as::list{shard_count_max, "batch", codec::as::tuple{5}});
}

namespace {

constexpr char request_format = 1;
constexpr std::size_t query_header_bytes = 2;
constexpr std::size_t stamp_time_offset = 2;
constexpr std::size_t stamp_origin_offset = 10;
constexpr std::size_t command_header_bytes = 18;

// The alternatives of each variant are in the order of their operations.
constexpr auto first_command = static_cast<std::size_t>(operation::call);
constexpr auto first_query = static_cast<std::size_t>(operation::query);
static_assert(static_cast<std::size_t>(operation::turn_done) + 1 - first_command ==
              std::variant_size_v<shard_command>);
static_assert(static_cast<std::size_t>(operation::list_versions) + 1 - first_query ==
              std::variant_size_v<shard_query>);

/// Which alternative of `Variant` the bytes claim to be.
template <class Variant>
std::optional<std::size_t> alternative_of(std::string_view bytes, std::size_t first,
                                          std::size_t header_bytes) {
  if (bytes.size() < header_bytes || bytes[0] != request_format) return std::nullopt;
  const std::size_t number = static_cast<unsigned char>(bytes[1]);
  if (number < first || number - first >= std::variant_size_v<Variant>) return std::nullopt;
  return number - first;
}

std::optional<std::size_t> command_alternative(std::string_view bytes) {
  return alternative_of<shard_command>(bytes, first_command, command_header_bytes);
}

std::optional<std::size_t> query_alternative(std::string_view bytes) {
  return alternative_of<shard_query>(bytes, first_query, query_header_bytes);
}

template <class Variant>
std::string encode_request(const Variant& request, std::size_t first, std::size_t header_bytes) {
  auto bytes = std::visit([](const auto& one) { return encode_fields(one); }, request);
  bytes.insert(0, header_bytes, '\0');
  bytes[0] = request_format;
  bytes[1] = static_cast<char>(first + request.index());
  return bytes;
}

/// `request` has its default value.
template <class Variant, std::size_t Index = 0>
void read_alternative(codec::field_reader& r, std::size_t alternative, Variant& request) {
  if constexpr (Index < std::variant_size_v<Variant>) {
    if (alternative != Index) return read_alternative<Variant, Index + 1>(r, alternative, request);
    if (request.index() != Index) request.template emplace<Index>();
    fields(r, std::get<Index>(request));
    r.finish();
  }
}

raft::unexpected<error> malformed(std::string why) {
  return raft::unexpected(error{error_code::invalid_argument, std::move(why), {}});
}

}  // namespace

std::optional<operation> operation_of(std::string_view request) {
  if (!command_alternative(request) && !query_alternative(request)) return std::nullopt;
  return static_cast<operation>(request[1]);
}

codec::group_level level_of(const shard_command& command) {
  const auto* const declare = std::get_if<declare_command>(&command);
  if (declare != nullptr && !declare->paused.empty()) {
    return codec::level_of(codec::feature::tenant_apps);
  }
  if (declare != nullptr && declare->by) return codec::level_of(codec::feature::activations);
  const auto* const control = std::get_if<control_command>(&command);
  if (control != nullptr && !control->idempotency_key.empty()) {
    return codec::level_of(codec::feature::control_keys);
  }
  if (control != nullptr && control->action >= actor_action::pause_type) {
    return codec::level_of(codec::feature::operator_pauses);
  }
  if (control != nullptr && control->action >= actor_action::terminate_run) {
    return codec::level_of(codec::feature::run_operations);
  }
  const auto* const restore = std::get_if<restore_command>(&command);
  if (restore != nullptr && restore->mark.is_resharding) {
    return codec::level_of(codec::feature::resharding);
  }
  const auto is_new_kind = [](const channel_message& message) {
    return message.item && (message.item->kind > work_kind::effect ||
                            message.item->has_deadline() || optional_fields_of(*message.item) > 1);
  };
  const auto* const call = std::get_if<call_command>(&command);
  if (call != nullptr && call->incarnation != 0) {
    return codec::level_of(codec::feature::tenant_apps);
  }
  const auto* const done = std::get_if<effect_done_command>(&command);
  if (done != nullptr && done->spends_permit) return codec::level_of(codec::feature::rates);
  const auto* const batch = std::get_if<receive_command>(&command);
  const bool is_new =
      first_command + command.index() >= static_cast<std::size_t>(operation::control) ||
      (call != nullptr && call->is_async) || (done != nullptr && done->is_rejection) ||
      (batch != nullptr &&
       (batch->restore != 0 || std::ranges::any_of(batch->messages, is_new_kind)));
  return is_new ? codec::level_of(codec::feature::extended_commands)
                : codec::level_of(codec::feature::shards);
}

bool dead_letter_filter::matches(const work_item& letter) const {
  const auto allows = [](const std::string& wanted, const std::string& value) {
    return wanted.empty() || wanted == value;
  };
  return allows(actor.type, letter.actor.type) && allows(actor.key, letter.actor.key) &&
         allows(name, letter.name) && letter.reason.message.find(reason) != std::string::npos;
}

void set_stamp(std::string& command, const leader_stamp& stamp) {
  if (!command_alternative(command)) return;
  codec::store_big_endian(stamp.time_ms, command.data() + stamp_time_offset);
  codec::store_big_endian(stamp.origin, command.data() + stamp_origin_offset);
}

std::uint32_t shard_of(std::string_view type, std::string_view key, std::uint32_t shard_count,
                       std::string_view separator) {
  if (shard_count == 1) return 0;
  std::string name;
  if (separator.empty()) {
    name.reserve(type.size() + 1 + key.size());
    name.append(type).append(1, '/').append(key);
  } else {
    name = key.substr(0, key.find(separator));
  }
  const auto slot = XXH64(name.data(), name.size(), 0) >> 48U;
  return static_cast<std::uint32_t>((slot * shard_count) >> 16U);
}

void as_shard_set::write(codec::field_writer& w, const std::bitset<shard_count_max>& shards) {
  std::string bytes;
  for (auto rest = shards; rest.any(); rest >>= 8) {
    bytes += static_cast<char>((rest & std::bitset<shard_count_max>(0xff)).to_ulong());
  }
  w.binary(bytes);
}

void as_shard_set::read(codec::field_reader& r, std::string_view field,
                        std::bitset<shard_count_max>& shards) {
  std::size_t shift = 0;
  for (const char byte : r.binary(field, shard_count_max / 8)) {
    shards |= std::bitset<shard_count_max>(static_cast<unsigned char>(byte)) << shift;
    shift += 8;
  }
}

std::string to_string(const event_cursor& cursor) {
  constexpr std::size_t digits_max = 16;
  std::array<char, 3 * (digits_max + 1)> text{};
  auto* end = text.data();
  for (const auto part : {cursor.epoch, cursor.history, cursor.event}) {
    end = std::to_chars(end, end + digits_max, part, 16).ptr;
    *end++ = '-';
  }
  return {text.data(), end - 1};
}

raft::expected<event_cursor, error> parse_cursor(std::string_view text) {
  event_cursor cursor;
  auto rest = text;
  for (auto* part : {&cursor.epoch, &cursor.history, &cursor.event}) {
    const auto* end = std::from_chars(rest.data(), rest.data() + rest.size(), *part, 16).ptr;
    rest.remove_prefix(std::min(rest.size(), static_cast<std::size_t>(end - rest.data()) + 1));
  }
  if (to_string(cursor) != text) return malformed("cursor: is not a cursor from a response");
  return cursor;
}

workflow_runs& runs_of_version(std::vector<workflow_runs>& all, std::uint32_t version) {
  const auto at = std::ranges::lower_bound(all, version, {}, &workflow_runs::version);
  return at != all.end() && at->version == version ? *at : *all.insert(at, {version});
}

void merge_pages(actors_reply& total, actors_reply more, std::uint32_t limit) {
  auto known = std::exchange(total, {});
  const bool ends_first = !more.next.empty() && (known.next.empty() || more.next < known.next);
  total.next = ends_first ? more.next : known.next;
  std::size_t bytes = 0;
  for (std::size_t i = 0, j = 0; i < known.keys.size() || j < more.keys.size();) {
    const bool is_known =
        j == more.keys.size() || (i < known.keys.size() && known.keys[i] < more.keys[j]);
    auto& page = is_known ? known : more;
    const auto at = is_known ? i++ : j++;
    if (!total.next.empty() && page.keys[at] >= total.next) return;
    if (total.keys.size() == limit || bytes >= page_states_bytes) {
      total.next = page.keys[at];
      return;
    }
    total.keys.push_back(std::move(page.keys[at]));
    if (page.states.empty()) continue;
    bytes += total.states.emplace_back(std::move(page.states[at])).size();
  }
}

bool has_update(const poll_query& query, const poll_reply& reply) {
  return reply.is_expired || !reply.events.empty() ||
         (query.revision && *query.revision != reply.revision);
}

std::string_view name_of(work_kind kind) {
  constexpr std::array<std::string_view, 8> names{"message", "request", "response", "timer",
                                                  "effect",  "charge",  "refund",   "call"};
  return names.at(static_cast<std::size_t>(kind));
}

std::string_view name_of(pause_reason reason) {
  constexpr std::array<std::string_view, 5> names{"", "operator", "own_sends", "shard_full",
                                                  "exception"};
  return names.at(static_cast<std::size_t>(reason));
}

error as_final(error failure) {
  if (failure.code < error_code::unknown_group) failure.code = error_code::refused;
  failure.message.resize(codec::cut_text(failure.message, error_message_bytes_max).size());
  failure.leader.clear();
  return failure;
}

std::string encode(const shard_command& command) {
  return encode_request(command, first_command, command_header_bytes);
}

std::string encode(const shard_query& query) {
  return encode_request(query, first_query, query_header_bytes);
}

raft::expected<stamped_command, error> decode_command(std::string_view bytes) {
  // Every path returns it, so it never moves.
  raft::expected<stamped_command, error> decoded(std::in_place);
  const auto alternative = command_alternative(bytes);
  if (!alternative) {
    decoded = malformed("header: is not that of an actor command");
    return decoded;
  }
  decoded->stamp = {codec::load_big_endian<std::uint64_t>(&bytes[stamp_time_offset]),
                    codec::load_big_endian<std::uint64_t>(&bytes[stamp_origin_offset])};
  codec::field_reader r(bytes.substr(command_header_bytes));
  // So that adding a duration cannot overflow.
  r.require(decoded->stamp.time_ms < std::uint64_t{1} << 62U, "stamp: is too far in the future");
  read_alternative(r, *alternative, decoded->command);
  if (!r.ok()) decoded = malformed(r.error().what);
  return decoded;
}

raft::expected<shard_query, error> decode_query(std::string_view bytes) {
  const auto alternative = query_alternative(bytes);
  if (!alternative) return malformed("header: is not that of an actor query");
  shard_query decoded;
  codec::field_reader r(bytes.substr(query_header_bytes));
  read_alternative(r, *alternative, decoded);
  if (!r.ok()) return malformed(r.error().what);
  return decoded;
}

template <class Reply>
std::string encode_reply(const Reply& reply) {
  return encode_fields(reply);
}

template <class Reply>
raft::expected<Reply, error> decode_reply(std::string_view bytes) {
  return decode_fields<Reply>(bytes);
}

template std::string encode_reply(const call_reply&);
template std::string encode_reply(const poll_reply&);
template std::string encode_reply(const shard_status&);
template std::string encode_reply(const actors_reply&);
template std::string encode_reply(const inspect_reply&);
template std::string encode_reply(const work_reply&);
template std::string encode_reply(const receive_reply&);
template std::string encode_reply(const acknowledge_reply&);
template std::string encode_reply(const channels_reply&);
template std::string encode_reply(const batches_reply&);
template std::string encode_reply(const paused_reply&);
template std::string encode_reply(const control_reply&);
template std::string encode_reply(const versions_reply&);
template raft::expected<call_reply, error> decode_reply(std::string_view);
template raft::expected<poll_reply, error> decode_reply(std::string_view);
template raft::expected<shard_status, error> decode_reply(std::string_view);
template raft::expected<actors_reply, error> decode_reply(std::string_view);
template raft::expected<inspect_reply, error> decode_reply(std::string_view);
template raft::expected<work_reply, error> decode_reply(std::string_view);
template raft::expected<receive_reply, error> decode_reply(std::string_view);
template raft::expected<acknowledge_reply, error> decode_reply(std::string_view);
template raft::expected<channels_reply, error> decode_reply(std::string_view);
template raft::expected<batches_reply, error> decode_reply(std::string_view);
template raft::expected<paused_reply, error> decode_reply(std::string_view);
template raft::expected<control_reply, error> decode_reply(std::string_view);
template raft::expected<versions_reply, error> decode_reply(std::string_view);

}  // namespace troupe::durable
