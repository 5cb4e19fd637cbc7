#include "nacos/state/locks/lock_messages.hpp"

#include "processors/payload.hpp"

namespace troupe::processors::locks {

namespace {

constexpr std::uint32_t format_version = 1;

/// In the log: never renumber.
enum class operation : std::uint8_t { acquire = 1, release = 2 };

constexpr payload_format format{format_version};
constexpr auto acquire_type = format.command<acquire>(operation::acquire);
constexpr auto release_type = format.command<release>(operation::release);
constexpr auto reply_type = format.reply<reply>(operation::acquire);

/// The fields that both commands start with.
void lock_fields(auto& f, auto& m) {
  f("name", m.name, as::name{name_bytes_max});
  f("connection", m.by.connection, as::text{holder_bytes_max});
  f("address", m.by.address, as::text{holder_bytes_max});
}

}  // namespace

void fields(auto& f, is<acquire> auto& m) {
  lock_fields(f, m);
  f("held_ms", m.held_ms, as::at_most{held_ms_max});
  f.require(m.held_ms != 0, "held_ms: is 0");
  f("stamp", m.stamp);
}

void fields(auto& f, is<release> auto& m) {
  lock_fields(f, m);
  f("stamp", m.stamp);
}

void fields(auto& f, is<reply> auto& m) {
  f("done", m.done);
  f("fence", m.fence);
}

std::string encode(const acquire& c) {
  return acquire_type.encode(c);
}

std::string encode(const release& c) {
  return release_type.encode(c);
}

std::string encode(const reply& r) {
  return reply_type.encode(r);
}

raft::expected<command, codec::decode_error> decode_command(std::string_view bytes) {
  auto r = acquire_type.open(bytes);
  const auto found = acquire_type.read_tag(r);
  if (found == acquire_type.tag) return r.finish<command>(r.read<acquire>());
  if (found == release_type.tag) return r.finish<command>(r.read<release>());
  // As in earlier versions, an invalid name or holder is reported before an unknown operation.
  release ignored;
  lock_fields(r, ignored);
  fail_unknown(r, found);
  return raft::unexpected(r.error());
}

raft::expected<reply, codec::decode_error> decode_reply(std::string_view bytes) {
  return reply_type.decode(bytes);
}

}  // namespace troupe::processors::locks
