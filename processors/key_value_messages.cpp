#include "processors/key_value_messages.hpp"

#include <algorithm>
#include <array>
#include <iterator>

#include "codec/msgpack_head.hpp"
#include "codec/packing.hpp"
#include "processors/payload.hpp"

namespace troupe::processors::kv {

namespace {

constexpr std::uint32_t format_version = 1;
/// What a message has beside its texts, at the most.
constexpr std::size_t other_bytes = 40;

/// In the log (put, erase) and on the wire: never renumber.
enum class operation : std::uint8_t { put = 1, erase = 2, get = 3, list = 4 };

template <class T>
using decoded = raft::expected<T, codec::decode_error>;

constexpr payload_format format{format_version};
constexpr auto put_type = format.command<put>(operation::put);
constexpr auto erase_type = format.command<erase>(operation::erase);
constexpr auto write_reply_type = format.reply<write_reply>(operation::put);
constexpr auto get_type = format.query<get>(operation::get);
constexpr auto get_reply_type = format.reply<get_reply>(operation::get);
constexpr auto list_type = format.query<list>(operation::list);
constexpr auto list_reply_type = format.reply<list_reply>(operation::list);

void key_field(auto& f, auto& key) {
  f("key", key, as::binary{key_bytes_max});
  f.require(!key.empty(), "key: is empty");
}

/// Holds a write_reply, which is short enough for a string that allocates nothing.
struct short_sink {
  std::array<char, 15> bytes{};
  std::size_t size = 0;

  void write(const char* data, std::size_t count) {
    std::copy_n(data, count, bytes.data() + size);
    size += count;
  }
};

/// Most commands are a put without a condition, as encode() writes it. The general decoder gives
/// the same result for those, but reads them twice. It fills `to` in place, because copying a value
/// right after it was written stalls the CPU.
[[gnu::flatten]] bool read_plain_put(std::string_view bytes, put& to) {
  constexpr std::string_view head = "\x97\x01\x01\x01";  // 7 fields; version, command, put
  constexpr std::string_view no_condition{"\0\0", 2};
  if (!bytes.starts_with(head) || !bytes.ends_with(no_condition)) return false;
  codec::head_reader in(bytes.substr(head.size()));
  const auto key = in.next();
  if (key.kind != codec::head_kind::binary) return false;
  const auto value = in.next();
  to.key = key.run;
  to.value = value.run;
  return value.kind == codec::head_kind::binary && in.left() == no_condition.size() &&
         !key.run.empty() && key.run.size() <= key_bytes_max && value.run.size() <= value_bytes_max;
}

}  // namespace

void fields(auto& f, is<condition> auto& m) {
  f("condition", m.kind, as::at_most{3});
  f("condition version", m.version);
}

void fields(auto& f, is<put> auto& m) {
  key_field(f, m.key);
  f("value", m.value, as::binary{value_bytes_max});
  f("condition", m.condition);
}

void fields(auto& f, is<erase> auto& m) {
  key_field(f, m.key);
  f("condition", m.condition);
}

void fields(auto& f, is<write_reply> auto& m) {
  f("swapped", m.swapped);
  f("existed", m.existed);
  f("version", m.version);
}

void fields(auto& f, is<get> auto& m) {
  key_field(f, m.key);
}

void fields(auto& f, is<get_reply> auto& m) {
  f("found", m.found);
  f("version", m.version);
  f("value", m.value, as::binary{});
}

void fields(auto& f, is<list> auto& m) {
  f("prefix", m.prefix, as::binary{key_bytes_max});
  f("from", m.from, as::binary{key_bytes_max});
  f("limit", m.limit, as::limit{list_limit_max});
}

void fields(auto& f, is<item> auto& m) {
  key_field(f, m.key);
  f("version", m.version);
  f("value", m.value, as::binary{});
}

void fields(auto& f, is<list_reply> auto& m) {
  bool more = m.next.has_value();
  auto next = m.next.value_or(std::string_view{});
  f("more", more);
  f("next", next, as::binary{key_bytes_max});
  if (more) f.set(m.next, next);
  f("items", m.items, as::list{list_limit_max, "item", as::tuple{3}});
}

std::string encode(const put& c) {
  return put_type.encode(c, c.key.size() + c.value.size() + other_bytes);
}

std::string encode(const erase& c) {
  return erase_type.encode(c, c.key.size() + other_bytes);
}

[[gnu::flatten]] std::string encode(const write_reply& r) {
  // Every replica encodes one for each write, so it avoids the calls of a field_writer.
  short_sink out;
  msgpack::packer<short_sink> p(out);
  p.pack_array(6).pack_uint32(format_version);
  p.pack_uint8(static_cast<std::uint8_t>(payload_kind::reply));
  p.pack_uint64(write_reply_type.tag.operation);
  r.swapped ? p.pack_true() : p.pack_false();
  r.existed ? p.pack_true() : p.pack_false();
  p.pack_uint64(r.version.value());
  return {out.bytes.data(), out.size};
}

std::string encode(const get& q) {
  return get_type.encode(q, q.key.size() + other_bytes);
}

std::string encode(const get_reply& r) {
  return get_reply_type.encode(r, r.value.size() + other_bytes);
}

std::string encode(const list& q) {
  return list_type.encode(q, other_bytes);
}

std::string encode(const list_reply& r) {
  return list_reply_type.encode(r, other_bytes);
}

decoded<command> decode_command(std::string_view bytes) {
  decoded<command> read(std::in_place);  // an empty put
  if (!read_plain_put(bytes, std::get<put>(*read))) {
    read = decode_any<command>(bytes, put_type, erase_type);
  }
  return read;
}

decoded<query> decode_query(std::string_view bytes) {
  return decode_any<query>(bytes, get_type, list_type);
}

bool is_list(std::string_view bytes) {
  codec::head_reader in(bytes);
  if (in.next().kind != codec::head_kind::array) return false;
  const std::uint64_t begins[] = {format_version, static_cast<std::uint64_t>(payload_kind::query),
                                  list_type.tag.operation};
  return std::all_of(std::begin(begins), std::end(begins), [&](std::uint64_t wanted) {
    const auto found = in.next();
    return found.kind == codec::head_kind::number && found.number == wanted;
  });
}

decoded<write_reply> decode_write_reply(std::string_view bytes) {
  return write_reply_type.decode(bytes);
}

decoded<get_reply> decode_get_reply(std::string_view bytes) {
  return get_reply_type.decode(bytes);
}

decoded<list_reply> decode_list_reply(std::string_view bytes) {
  return list_reply_type.decode(bytes);
}

}  // namespace troupe::processors::kv
