#include "nacos/state/configuration/namespace_messages.hpp"

#include "processors/configuration/configuration_part.hpp"
#include "processors/payload.hpp"

namespace troupe::processors::spaces {

namespace {

/// Of replies and records: on the wire and on disk, never renumber.
enum class operation : std::uint8_t { write = 1, record = 3 };

template <class T>
using decoded = raft::expected<T, codec::decode_error>;

constexpr payload_format format{configuration_format};
constexpr auto write_reply_type = format.reply<write_reply>(operation::write);
constexpr auto record_type = format.record<record>(operation::record);

}  // namespace

void fields(auto& f, is<record> auto& m) {
  f("show name", m.show_name, as::text{show_name_bytes_max});
  f("description", m.description, as::text{description_bytes_max});
}

void fields(auto& f, is<command> auto& m) {
  f("namespace id", m.id, as::name{id_bytes_max});
  f("record", m.record);
}

void fields(auto& f, is<write_reply> auto& m) {
  f("changed", m.changed);
}

std::string encode(const command& c) {
  return format.command<command>(c.verb).encode(c);
}

std::string encode(const write_reply& r) {
  return write_reply_type.encode(r);
}

std::string encode_record(const record& r) {
  return record_type.encode(r);
}

decoded<command> decode_command(std::string_view bytes) {
  payload_reader r(bytes, format.version, payload_kind::command);
  const auto verb = r.text("verb");
  if (verb != verb_add && verb != verb_update && verb != verb_remove) fail_unknown(r, verb);
  return r.finish(r.read(command{verb, {}, {}}));
}

decoded<write_reply> decode_write_reply(std::string_view bytes) {
  return write_reply_type.decode(bytes);
}

decoded<record> decode_record(std::string_view bytes) {
  return record_type.decode(bytes);
}

}  // namespace troupe::processors::spaces
