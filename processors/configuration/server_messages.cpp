#include "processors/configuration/server_messages.hpp"

#include "processors/configuration/configuration_part.hpp"
#include "processors/payload.hpp"

namespace troupe::processors::servers {

namespace {

template <class T>
using decoded = raft::expected<T, codec::decode_error>;

constexpr payload_format format{configuration_format};
constexpr auto announcement_type = format.command<announcement>(verb_announce);
constexpr auto record_type = format.record<record>();

void server_fields(auto& f, auto& m) {
  f("address", m.address, as::text{address_bytes_max});
  f.require(m.address.find(':') != std::string_view::npos, "address: is not host:port");
  f("version", m.version, as::text{version_bytes_max});
}

}  // namespace

void fields(auto& f, is<announcement> auto& m) {
  f("node id", m.node);
  f.require(!m.node.is_none(), "node id: is none");
  server_fields(f, m);
}

void fields(auto& f, is<record> auto& m) {
  server_fields(f, m);
  f("announced", m.announced);
}

std::string encode(const announcement& c) {
  return announcement_type.encode(c);
}

std::string encode_record(const record& r) {
  return record_type.encode(r);
}

decoded<announcement> decode_command(std::string_view bytes) {
  return decode_any<announcement>(bytes, announcement_type);
}

decoded<record> decode_record(std::string_view bytes) {
  return record_type.decode(bytes);
}

}  // namespace troupe::processors::servers
