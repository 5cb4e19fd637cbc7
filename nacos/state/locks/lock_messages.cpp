#include "nacos/state/locks/lock_messages.hpp"

#include "processors/payload.hpp"

namespace troupe::processors::locks {

namespace {

constexpr std::uint32_t format_version = 1;

/// In the log: never renumber.
enum class operation : std::uint8_t {
  acquire = 1,
  release = 2,
  renew = 3,
  owned = 4,
  availability = 5
};

constexpr payload_format format{format_version};
constexpr auto acquire_type = format.command<acquire>(operation::acquire);
constexpr auto release_type = format.command<release>(operation::release);
constexpr auto renew_type = format.command<acquire>(operation::renew);
constexpr auto owned_type = format.command<owned_command>(operation::owned);
constexpr auto reply_type = format.reply<reply>(operation::acquire);
constexpr auto owned_reply_type = format.reply<owned_reply>(operation::owned);
constexpr auto query_type = format.query<availability_query>(operation::availability);
constexpr auto availability_type = format.reply<availability_reply>(operation::availability);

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

void fields(auto& f, is<owned_name> auto& m) {
  f("name", m.name, as::name{name_bytes_max});
  f("reentrant", m.is_reentrant);
}

void fields(auto& f, is<owned_command> auto& m) {
  f("action", m.action, as::at_most{static_cast<std::uint64_t>(owned_action::cancel_wait)});
  f("lock", m.lock);
  f("owner", m.owner, as::name{holder_bytes_max});
  f("held_ms", m.held_ms, as::at_most{held_ms_max});
  f.require(m.held_ms != 0, "held_ms: is 0");
  f("wait_ms", m.wait_ms, as::at_most{held_ms_max});
  f("stamp", m.stamp);
}

void fields(auto& f, is<owned_reply> auto& m) {
  f("done", m.done);
  f("fence", m.fence);
  f("holds", m.holds);
  f("position", m.position);
}

void fields(auto& f, is<availability_query> auto& m) {
  f("now_ms", m.now_ms);
  f("locks", m.locks, as::list{queried_locks_max, "lock", as::tuple{2}});
}

void fields(auto& f, is<availability> auto& m) {
  f("free", m.is_free);
  f("reserved for", m.reserved_for);
}

void fields(auto& f, is<availability_reply> auto& m) {
  f("locks", m.locks, as::list{queried_locks_max, "lock", as::tuple{2}});
}

std::string encode(const acquire& c) {
  return acquire_type.encode(c);
}

std::string encode(const release& c) {
  return release_type.encode(c);
}

std::string encode(const renew& c) {
  return renew_type.encode(c);
}

std::string encode(const owned_command& c) {
  return owned_type.encode(c);
}

std::string encode(const reply& r) {
  return reply_type.encode(r);
}

std::string encode(const owned_reply& r) {
  return owned_reply_type.encode(r);
}

std::string encode(const availability_query& q) {
  return query_type.encode(q);
}

std::string encode(const availability_reply& r) {
  return availability_type.encode(r);
}

raft::expected<command, codec::decode_error> decode_command(std::string_view bytes) {
  auto r = acquire_type.open(bytes);
  const auto found = acquire_type.read_tag(r);
  if (found == acquire_type.tag) return r.finish<command>(r.read<acquire>());
  if (found == release_type.tag) return r.finish<command>(r.read<release>());
  if (found == renew_type.tag) return r.finish<command>(renew{r.read<acquire>()});
  if (found == owned_type.tag) return r.finish<command>(r.read<owned_command>());
  // As in earlier versions, an invalid name or holder is reported before an unknown operation.
  release ignored;
  lock_fields(r, ignored);
  fail_unknown(r, found);
  return raft::unexpected(r.error());
}

raft::expected<reply, codec::decode_error> decode_reply(std::string_view bytes) {
  return reply_type.decode(bytes);
}

raft::expected<owned_reply, codec::decode_error> decode_owned_reply(std::string_view bytes) {
  return owned_reply_type.decode(bytes);
}

raft::expected<availability_query, codec::decode_error> decode_query(std::string_view bytes) {
  return query_type.decode(bytes);
}

raft::expected<availability_reply, codec::decode_error> decode_availability(
    std::string_view bytes) {
  return availability_type.decode(bytes);
}

}  // namespace troupe::processors::locks
