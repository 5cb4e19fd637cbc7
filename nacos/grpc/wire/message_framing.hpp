// message_framing: gRPC's messages within the bytes of a call: before each stand one byte that says
// whether it is compressed, and four with its length. Knows nothing of calls and of what is in a
// message.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "nacos/grpc/message.hpp"

namespace troupe::grpc {

constexpr std::size_t message_prefix_bytes = 5;

/// As it goes over the wire.
std::string encode_message(const message& m);

/// Puts together what arrives in pieces.
class message_reader {
 public:
  enum class outcome : std::uint8_t {
    incomplete,  ///< all bytes were taken
    whole,       ///< take() has it; the bytes that are left belong to the next one
    compressed,  ///< that nobody has agreed on
    too_large,   ///< than `message_bytes_max`
  };

  explicit message_reader(std::size_t message_bytes_max) : message_bytes_max_(message_bytes_max) {}

  /// Takes bytes from the front, no further than a message goes. Not to be called any more after a
  /// refusal.
  [[nodiscard]] outcome put(std::string_view& bytes);
  /// The whole message, without the five bytes.
  [[nodiscard]] std::string take();

  /// Some of a message is here, and not all.
  [[nodiscard]] bool is_within() const { return prefix_size_ > 0; }
  [[nodiscard]] std::size_t held_bytes() const { return body_.size(); }

 private:
  /// How long the message will be once all of it is here.
  [[nodiscard]] std::size_t announced_bytes() const;

  std::size_t message_bytes_max_;
  std::array<char, message_prefix_bytes> prefix_{};
  std::size_t prefix_size_ = 0;
  std::string body_;
};

}  // namespace troupe::grpc
