// lock_messages: the commands and replies of the lock processor. Strings are views into the
// caller's data or into the decoded bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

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

using command = std::variant<acquire, release>;

struct reply {
  bool done = false;  ///< false: held by another client, or released while not held
  /// A fencing token that increases with every acquisition of any lock, so a guarded resource can
  /// reject smaller ones. 0 unless the lock was acquired.
  std::uint64_t fence = 0;
  friend bool operator==(const reply&, const reply&) = default;
};

std::string encode(const acquire& c);
std::string encode(const release& c);
std::string encode(const reply& r);

raft::expected<command, codec::decode_error> decode_command(std::string_view bytes);
raft::expected<reply, codec::decode_error> decode_reply(std::string_view bytes);

}  // namespace troupe::processors::locks
