// lock_messages: what one may ask of the locks, and what is answered. Structs own no texts: those
// point into what the caller holds, or into the bytes that were decoded.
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

/// Who holds a lock: a client that connects anew comes from the same address.
struct holder {
  std::string_view connection;
  std::string_view address;
  friend bool operator==(const holder&, const holder&) = default;
};

struct acquire {
  std::string_view name;
  holder by;
  std::uint64_t held_ms = 0;  ///< 1 to held_ms_max: then it is free again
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
  bool done = false;  ///< false: somebody else holds it; of a release also: nobody does
  /// Rises with each time that any lock is taken: whoever guards something by a lock can refuse
  /// those who come with a smaller one. 0 unless it was taken.
  std::uint64_t fence = 0;
  friend bool operator==(const reply&, const reply&) = default;
};

std::string encode(const acquire& c);
std::string encode(const release& c);
std::string encode(const reply& r);

raft::expected<command, codec::decode_error> decode_command(std::string_view bytes);
raft::expected<reply, codec::decode_error> decode_reply(std::string_view bytes);

}  // namespace troupe::processors::locks
