#include "nacos/grpc/wire/message_framing.hpp"

#include <algorithm>
#include <utility>

#include "nacos/grpc/wire/payload.hpp"

namespace troupe::grpc {

namespace {

/// Has capacity for `following_bytes` more.
std::string length_prefix(std::size_t size, std::size_t following_bytes) {
  std::string bytes;
  bytes.reserve(message_prefix_bytes + following_bytes);
  bytes.push_back('\0');
  for (const unsigned shift : {24U, 16U, 8U, 0U}) bytes.push_back(static_cast<char>(size >> shift));
  return bytes;
}

}  // namespace

std::string encode_message(const message& m) {
  const auto size = payload_size(m);
  auto bytes = length_prefix(size, size);
  append_payload(bytes, m);
  return bytes;
}

std::string encode_message_head(const message& m) {
  const auto size = payload_size(m);
  auto bytes = length_prefix(size, size - m.body.size());
  append_payload_head(bytes, m);
  return bytes;
}

message_reader::outcome message_reader::put(std::string_view& bytes) {
  if (prefix_size_ < message_prefix_bytes) {
    const auto taken = bytes.substr(0, message_prefix_bytes - prefix_size_);
    std::copy(taken.begin(), taken.end(), prefix_.begin() + prefix_size_);
    prefix_size_ += taken.size();
    bytes.remove_prefix(taken.size());
    if (prefix_size_ < message_prefix_bytes) return outcome::incomplete;
    if (prefix_.front() != 0) return outcome::compressed;
    if (announced_bytes() > message_bytes_max_) return outcome::too_large;
  }
  const auto taken = bytes.substr(0, announced_bytes() - body_.size());
  body_ += taken;
  bytes.remove_prefix(taken.size());
  return body_.size() == announced_bytes() ? outcome::whole : outcome::incomplete;
}

std::string message_reader::take() {
  prefix_size_ = 0;
  return std::exchange(body_, {});
}

std::size_t message_reader::announced_bytes() const {
  std::size_t size = 0;
  for (std::size_t i = 1; i < message_prefix_bytes; ++i) {
    size = size << 8U | static_cast<std::uint8_t>(prefix_[i]);
  }
  return size;
}

}  // namespace troupe::grpc
