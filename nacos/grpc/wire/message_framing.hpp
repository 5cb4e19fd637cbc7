// message_framing: gRPC's length-prefixed messages. Each is preceded by a one-byte compression flag
// and a four-byte length. Independent of calls and message contents.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "nacos/grpc/message.hpp"

namespace troupe::grpc {

constexpr std::size_t message_prefix_bytes = 5;

/// Returns the message with its prefix.
std::string encode_message(const message& m);
/// The same without the body, which must follow.
std::string encode_message_head(const message& m);

/// Reassembles a message that arrives in pieces.
class message_reader {
 public:
  enum class outcome : std::uint8_t {
    incomplete,  ///< all bytes were consumed
    whole,       ///< ready for take(); the remaining bytes belong to the next message
    compressed,  ///< compression was not negotiated
    too_large,   ///< larger than `message_bytes_max`
  };

  explicit message_reader(std::size_t message_bytes_max) : message_bytes_max_(message_bytes_max) {}

  /// Consumes bytes from the front, up to the end of one message. Do not call again after a
  /// rejection.
  [[nodiscard]] outcome put(std::string_view& bytes);
  /// The complete message, without its prefix.
  [[nodiscard]] std::string take();

  /// Whether a message is partially received.
  [[nodiscard]] bool is_within() const { return prefix_size_ > 0; }
  [[nodiscard]] std::size_t held_bytes() const { return body_.size(); }

 private:
  /// The size of the message according to its prefix.
  [[nodiscard]] std::size_t announced_bytes() const;

  std::size_t message_bytes_max_;
  std::array<char, message_prefix_bytes> prefix_{};
  std::size_t prefix_size_ = 0;
  std::string body_;
};

}  // namespace troupe::grpc
