// lock_messages: the commands and replies of the lock processor. Strings are views into the
// caller's data or into the decoded bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "codec/decode_error.hpp"
#include "nacos/state/stamp.hpp"
#include "raft/expected.hpp"

namespace troupe::processors::locks {

constexpr std::size_t name_bytes_max = 512;
constexpr std::size_t holder_bytes_max = 256;
constexpr std::uint64_t held_ms_max = 1'800'000;

/// A lock holder. A client that reconnects is recognized by its address.
struct holder {
  std::string_view connection;
  std::string_view address;
  friend bool operator==(const holder&, const holder&) = default;
};

struct acquire {
  std::string_view name;
  holder by;
  std::uint64_t held_ms = 0;  ///< 1 to held_ms_max; then the lock expires
  processors::stamp stamp;
  friend bool operator==(const acquire&, const acquire&) = default;
};

struct release {
  std::string_view name;
  holder by;
  processors::stamp stamp;
  friend bool operator==(const release&, const release&) = default;
};

/// Makes a lock expire `held_ms` from now. From feature level 2.
struct renew : acquire {};

/// In the log: never renumber.
enum class owned_action : std::uint8_t { acquire = 0, release = 1, renew = 2, cancel_wait = 3 };

/// Names a lock that is held by an owner rather than a connection. Reentrant, non-reentrant and
/// plain locks of the same name are independent.
struct owned_name {
  std::string name;
  bool is_reentrant = false;
  friend auto operator<=>(const owned_name&, const owned_name&) = default;
};

/// From feature level 2.
struct owned_command {
  owned_action action = owned_action::acquire;
  owned_name lock;
  std::string_view owner;
  std::uint64_t held_ms = 0;  ///< 1 to held_ms_max; for acquire and renew
  std::uint64_t wait_ms = 0;  ///< how long a rejected acquire stays queued; at most held_ms_max
  processors::stamp stamp;
  friend bool operator==(const owned_command&, const owned_command&) = default;
};

using command = std::variant<acquire, release, renew, owned_command>;

struct reply {
  bool done = false;  ///< false: held by another client, or released while not held
  /// A fencing token that increases with every acquisition of any lock, so a guarded resource can
  /// reject smaller ones. 0 unless the lock was acquired.
  std::uint64_t fence = 0;
  friend bool operator==(const reply&, const reply&) = default;
};

struct owned_reply {
  bool done = false;
  std::uint64_t fence = 0;     ///< as in `reply`; the same for every hold of a reentrant lock
  std::uint32_t holds = 0;     ///< how often the owner holds the lock now
  std::uint32_t position = 0;  ///< in the queue, from 1; 0 if not queued
  friend bool operator==(const owned_reply&, const owned_reply&) = default;
};

constexpr std::size_t queried_locks_max = 1'000;

/// Asks which owner could acquire each lock at `now_ms`.
struct availability_query {
  std::uint64_t now_ms = 0;
  std::vector<owned_name> locks;
};

struct availability {
  bool is_free = false;
  std::string_view reserved_for;  ///< empty if the lock is free or held
};

struct availability_reply {
  std::vector<availability> locks;  ///< in the order of the query
};

std::string encode(const acquire& c);
std::string encode(const release& c);
std::string encode(const renew& c);
std::string encode(const owned_command& c);
std::string encode(const reply& r);
std::string encode(const owned_reply& r);
std::string encode(const availability_query& q);
std::string encode(const availability_reply& r);

raft::expected<command, codec::decode_error> decode_command(std::string_view bytes);
raft::expected<reply, codec::decode_error> decode_reply(std::string_view bytes);
raft::expected<owned_reply, codec::decode_error> decode_owned_reply(std::string_view bytes);
raft::expected<availability_query, codec::decode_error> decode_query(std::string_view bytes);
raft::expected<availability_reply, codec::decode_error> decode_availability(std::string_view bytes);

}  // namespace troupe::processors::locks
