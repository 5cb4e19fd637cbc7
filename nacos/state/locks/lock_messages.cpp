#include "nacos/state/locks/lock_messages.hpp"

#include "processors/payload.hpp"

namespace troupe::processors::locks {

namespace {

constexpr std::uint32_t format_version = 1;

/// In the log: never renumber.
enum class operation : std::uint8_t { acquire = 1, release = 2 };

std::uint64_t number_of(operation o) {
  return static_cast<std::uint64_t>(o);
}

payload_writer begin(payload_kind kind, operation o, std::uint32_t fields) {
  payload_writer w(format_version, kind, fields + 1);
  w.integer(number_of(o));
  return w;
}

holder read_holder(payload_reader& r) {
  holder h;
  h.connection = r.text("connection", holder_bytes_max);
  h.address = r.text("address", holder_bytes_max);
  return h;
}

}  // namespace

std::string encode(const acquire& c) {
  auto w = begin(payload_kind::command, operation::acquire, 5);
  w.text(c.name).text(c.by.connection).text(c.by.address).integer(c.held_ms);
  write_stamp(w, c.stamp);
  return std::move(w).take();
}

std::string encode(const release& c) {
  auto w = begin(payload_kind::command, operation::release, 4);
  w.text(c.name).text(c.by.connection).text(c.by.address);
  write_stamp(w, c.stamp);
  return std::move(w).take();
}

std::string encode(const reply& r) {
  auto w = begin(payload_kind::reply, operation::acquire, 2);
  w.boolean(r.done).integer(r.fence);
  return std::move(w).take();
}

raft::expected<command, codec::decode_error> decode_command(std::string_view bytes) {
  payload_reader r(bytes, format_version, payload_kind::command);
  const auto which = r.integer("operation");
  const auto name = r.name("name", name_bytes_max);
  const auto by = read_holder(r);
  if (which == number_of(operation::acquire)) {
    acquire c{name, by, 0, {}};
    c.held_ms = r.integer("held_ms", held_ms_max);
    if (c.held_ms == 0) r.fail("held_ms: is 0");
    c.stamp = read_stamp(r);
    return r.finish<command>(c);
  }
  if (which != number_of(operation::release)) {
    r.fail("operation: " + std::to_string(which) + " is unknown");
  }
  const release c{name, by, read_stamp(r)};
  return r.finish<command>(c);
}

raft::expected<reply, codec::decode_error> decode_reply(std::string_view bytes) {
  payload_reader r(bytes, format_version, payload_kind::reply);
  r.expect(number_of(operation::acquire));
  reply answer;
  answer.done = r.boolean("done");
  answer.fence = r.integer("fence");
  return r.finish(answer);
}

}  // namespace troupe::processors::locks
