#include "processors/string_list_messages.hpp"

#include "processors/payload.hpp"

namespace troupe::processors::strings {

namespace {

constexpr std::uint32_t format_version = 1;

/// In the log (push_back, remove, clear) and on the wire: never renumber.
enum class operation : std::uint8_t { push_back = 1, remove = 2, clear = 3, range = 4, length = 5 };

template <class T>
using decoded = raft::expected<T, codec::decode_error>;

constexpr payload_format format{format_version};
constexpr auto push_back_type = format.command<push_back>(operation::push_back);
constexpr auto remove_type = format.command<remove>(operation::remove);
constexpr auto clear_type = format.command<clear>(operation::clear);
constexpr auto write_reply_type = format.reply<write_reply>(operation::push_back);
constexpr auto range_type = format.query<range>(operation::range);
constexpr auto length_type = format.query<length>(operation::length);
constexpr auto range_reply_type = format.reply<range_reply>(operation::range);

void name_field(auto& f, auto& name) {
  f("name", name, as::binary{name_bytes_max});
  f.require(!name.empty(), "name: is empty");
}

}  // namespace

void fields(auto& f, is<push_back> auto& m) {
  name_field(f, m.name);
  f("elements", m.elements, as::list{push_elements_max, "element", as::binary{element_bytes_max}});
  f.require(!m.elements.empty(), "elements: are empty");
}

void fields(auto& f, is<remove> auto& m) {
  name_field(f, m.name);
  f("element", m.element, as::binary{element_bytes_max});
  f("count_max", m.count_max);
}

void fields(auto& f, is<clear> auto& m) {
  name_field(f, m.name);
}

void fields(auto& f, is<write_reply> auto& m) {
  f("changed", m.changed);
  f("length", m.length);
}

void fields(auto& f, is<range> auto& m) {
  name_field(f, m.name);
  f("from", m.from);
  f("limit", m.limit, as::limit{range_limit_max});
}

void fields(auto& f, is<length> auto& m) {
  name_field(f, m.name);
}

void fields(auto& f, is<range_reply> auto& m) {
  f("length", m.length);
  f("elements", m.elements, as::list{range_limit_max, "element", as::binary{element_bytes_max}});
}

std::string encode(const push_back& c) {
  return push_back_type.encode(c);
}

std::string encode(const remove& c) {
  return remove_type.encode(c);
}

std::string encode(const clear& c) {
  return clear_type.encode(c);
}

std::string encode(const write_reply& r) {
  return write_reply_type.encode(r);
}

std::string encode(const range& q) {
  return range_type.encode(q);
}

std::string encode(const length& q) {
  return length_type.encode(q);
}

std::string encode(const range_reply& r) {
  return range_reply_type.encode(r);
}

decoded<command> decode_command(std::string_view bytes) {
  return decode_any<command>(bytes, push_back_type, remove_type, clear_type);
}

decoded<query> decode_query(std::string_view bytes) {
  return decode_any<query>(bytes, range_type, length_type);
}

decoded<write_reply> decode_write_reply(std::string_view bytes) {
  return write_reply_type.decode(bytes);
}

decoded<range_reply> decode_range_reply(std::string_view bytes) {
  return range_reply_type.decode(bytes);
}

}  // namespace troupe::processors::strings
