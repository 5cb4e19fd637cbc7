// A payload is the msgpack array [1, kind, operation, fields…], where `kind` is 1 for a command, 2
// for a query and 3 for a reply or event. Keys and values are `bin`, and `x?` is an array of zero
// or one elements. tests/processors/kv_store_test.cpp pins the bytes.
//
//   5 transaction   [check…] [step…] [step…]      reply: succeeded version found_version [entry…]
//   6 range         is_key prefix from limit      reply: [entry…] next?
//   7 event         version [change…]
//
//   check  = [kind key version value]
//   step   = [kind key value ttl_ms?]
//   change = [kind key value? expires_ms]
//   entry  = [key version value expires_ms]
#include "processors/kv/messages.hpp"

#include "codec/msgpack_head.hpp"
#include "codec/reply_reasons.hpp"
#include "durable/shard/storage/limits.hpp"
#include "processors/payload.hpp"

namespace troupe::processors::kv {
namespace {

// These continue the operations of key_value_messages.cpp.
constexpr unsigned erase_number = 2;
constexpr unsigned transaction_number = 5;
constexpr unsigned range_number = 6;
constexpr unsigned event_number = 7;

constexpr payload_format store_format{1};
constexpr auto transaction_type = store_format.command<transaction>(transaction_number);
constexpr auto result_type = store_format.reply<transaction_result>(transaction_number);
constexpr auto range_type = store_format.query<range>(range_number);
constexpr auto page_type = store_format.reply<page>(range_number);
constexpr auto event_type = store_format.reply<event>(event_number);

void owned_key_field(auto& f, auto& key) {
  f("key", key, as::binary{key_bytes_max});
  f.require(!key.empty(), "key: is empty");
}

template <class Message>
outcome<Message> decode_as(const payload_type<Message>& type, std::string_view bytes) {
  auto message = type.decode(bytes);
  if (message) return *std::move(message);
  return raft::unexpected(error{error_code::invalid_argument, message.error().what, {}});
}

bool starts_as(std::string_view bytes, payload_kind kind, unsigned number) {
  codec::head_reader in(bytes);
  const auto next_is = [&in](std::uint64_t wanted) {
    const auto found = in.next();
    return found.kind == codec::head_kind::number && found.number == wanted;
  };
  return in.next().kind == codec::head_kind::array && next_is(store_format.version) &&
         next_is(static_cast<std::uint64_t>(kind)) && next_is(number);
}

}  // namespace

void fields(auto& f, is<check> auto& m) {
  f("condition", m.kind, as::at_most{static_cast<std::uint64_t>(check_kind::value)});
  owned_key_field(f, m.key);
  f("version", m.version);
  f("value", m.value, as::binary{value_bytes_max});
}

void fields(auto& f, is<step> auto& m) {
  f("step", m.kind, as::at_most{static_cast<std::uint64_t>(step_kind::get)});
  owned_key_field(f, m.key);
  f("value", m.value, as::binary{value_bytes_max});
  f("ttl_ms", m.ttl_ms, as::optional{as::plain{}});
  f.require(!m.ttl_ms || (*m.ttl_ms >= 1 && *m.ttl_ms <= ttl_ms_max),
            "ttl_ms: is not a number from 1 to 315360000000");
  f.require(!m.ttl_ms || m.kind == step_kind::put, "ttl_ms: only a put accepts it");
}

void fields(auto& f, is<transaction> auto& m) {
  constexpr as::list steps{transaction_items_max, "step", as::tuple{4}};
  f("conditions", m.conditions, as::list{transaction_items_max, "condition", as::tuple{4}});
  f("then", m.then, steps);
  f("otherwise", m.otherwise, steps);
  f.require(m.conditions.size() + m.then.size() + m.otherwise.size() <= transaction_items_max,
            "transaction: has more than 128 conditions and operations");
}

void fields(auto& f, is<entry> auto& m) {
  f("key", m.key, as::binary{});
  f("version", m.version);
  f("value", m.value, as::binary{});
  f("expires_ms", m.expires_ms);
}

void fields(auto& f, is<transaction_result> auto& m) {
  f("succeeded", m.succeeded);
  f("version", m.version);
  f("found_version", m.found_version);
  f("results", m.results, as::list{transaction_items_max, "result", as::tuple{4}});
}

void fields(auto& f, is<range> auto& m) {
  f("is_key", m.is_key);
  f(m.is_key ? "key" : "prefix", m.prefix, as::binary{key_bytes_max});
  f.require(!m.is_key || !m.prefix.empty(), "key: is empty");
  f("from", m.from, as::binary{key_bytes_max});
  f("limit", m.limit, as::limit{list_limit_max});
}

void fields(auto& f, is<page> auto& m) {
  f("entries", m.entries, as::list{list_limit_max, "entry", as::tuple{4}});
  f("next", m.next, as::optional{as::binary{}});
}

void fields(auto& f, is<change> auto& m) {
  f("change", m.kind, as::at_most{static_cast<std::uint64_t>(change_kind::expire)});
  f("key", m.key, as::binary{});
  f("value", m.value, as::optional{as::binary{}});
  f("expires_ms", m.expires_ms);
}

void fields(auto& f, is<event> auto& m) {
  f("version", m.version);
  f("changes", m.changes,
    as::list{durable::shard_limits{}.entry_handlers_max, "change", as::tuple{4}});
}

std::string encode(const transaction& sent) {
  return transaction_type.encode(sent);
}

std::string encode(const transaction_result& result) {
  return result_type.encode(result);
}

std::string encode(const range& wanted) {
  return range_type.encode(wanted);
}

std::string encode(const page& result) {
  return page_type.encode(result);
}

std::string encode(const event& recorded) {
  constexpr std::size_t header_bytes_max = 24;
  auto bytes = header_bytes_max;
  for (const auto& one : recorded.changes) {
    bytes += header_bytes_max + one.key.size() + (one.value ? one.value->size() : 0);
  }
  return event_type.encode(recorded, bytes);
}

outcome<transaction> decode_transaction(std::string_view bytes) {
  return decode_as(transaction_type, bytes);
}

outcome<transaction_result> decode_transaction_result(std::string_view bytes) {
  return decode_as(result_type, bytes);
}

outcome<range> decode_range(std::string_view bytes) {
  return decode_as(range_type, bytes);
}

outcome<page> decode_page(std::string_view bytes) {
  return decode_as(page_type, bytes);
}

outcome<event> decode_event(std::string_view bytes) {
  return decode_as(event_type, bytes);
}

outcome<std::vector<std::string_view>> keys_of_event(std::string_view bytes) {
  auto r = event_type.open(bytes);
  event_type.expect_tag(r);
  r.integer("version");
  std::vector<std::string_view> keys(r.array("changes", bytes.size()));
  for (auto& key : keys) {
    r.tuple("change", 4);
    r.integer("change");
    key = r.binary("key");
    if (r.array("value", 1) != 0) r.binary("value");
    r.integer("expires_ms");
  }
  if (r.ok()) return keys;
  return raft::unexpected(error{error_code::invalid_argument, r.error().what, {}});
}

bool is_range(std::string_view bytes) {
  return starts_as(bytes, payload_kind::query, range_number);
}

bool is_erase(std::string_view bytes) {
  return starts_as(bytes, payload_kind::command, erase_number);
}

error explained(error failure) {
  if (codec::reason_of_built_in(failure) == error_reason::unsupported) {
    failure.message =
        "this request needs processors::key_value itself rather than a subclass on every node (" +
        failure.message + ")";
  }
  return failure;
}

}  // namespace troupe::processors::kv
