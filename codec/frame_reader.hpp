// frame_reader: frames out of bytes that arrive in pieces of any size. Knows nothing of sockets and
// of what frames mean.
#pragma once

#include <cstddef>
#include <list>
#include <optional>
#include <string>
#include <string_view>

#include "codec/decode_error.hpp"
#include "codec/frame.hpp"
#include "raft/bytes.hpp"
#include "raft/expected.hpp"

namespace troupe::codec {

struct frame {
  frame_kind kind = frame_kind::ping;
  raft::bytes body;
  friend bool operator==(const frame&, const frame&) = default;
};

class frame_reader {
 public:
  /// Grows with what arrived, never with what a header claims.
  void append(std::string_view received);

  /// The next whole frame; nothing until more bytes arrive. A header is refused as soon as it is
  /// there, a body over `body_bytes_max` with it; after a refusal the reader is of no more use.
  raft::expected<std::optional<frame>, decode_error> next(std::size_t body_bytes_max);

  /// Of the body whose header is there; 0 between two frames.
  [[nodiscard]] std::size_t awaited_bytes() const {
    return arrived_.empty() ? 0 : arrived_.front().header.body_bytes;
  }

 private:
  /// A body is copied once, into the string that its frame then shares.
  struct begun_frame {
    frame_header header;
    std::string body;

    [[nodiscard]] bool is_whole() const { return body.size() == header.body_bytes; }
  };

  /// Takes the rest of a header from the start of `received`. True if a frame begins with it.
  bool take_header(std::string_view& received);

  std::list<begun_frame> arrived_;         ///< all but the last are whole
  std::string header_;                     ///< the start of the next one
  std::optional<decode_error> malformed_;  ///< the header that follows `arrived_`
};

}  // namespace troupe::codec
