// loopback: the blocking TCP calls that a cluster of test processes needs, on 127.0.0.1 only.
// Independent of what is sent.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

namespace troupe::durable {

/// Owns a descriptor, or none.
class loopback_socket {
 public:
  loopback_socket() = default;
  explicit loopback_socket(int descriptor) : descriptor_(descriptor) {}
  loopback_socket(loopback_socket&& other) noexcept
      : descriptor_(std::exchange(other.descriptor_, -1)) {}
  loopback_socket& operator=(loopback_socket other) noexcept {
    std::swap(descriptor_, other.descriptor_);
    return *this;
  }
  ~loopback_socket();

  /// Bound to a free port, but not listening. Linux lets a server with SO_REUSEADDR listen on that
  /// port, and assigns it to no other socket while the server is down. Throws std::system_error.
  /// With `port`, it is bound to that one.
  static loopback_socket reserve(std::uint16_t port = 0);
  /// Has no descriptor if the connection fails. Connecting, sending and receiving time out in 2 s.
  static loopback_socket connect(std::uint16_t port);

  explicit operator bool() const { return descriptor_ >= 0; }
  [[nodiscard]] int descriptor() const { return descriptor_; }
  [[nodiscard]] std::uint16_t port() const;
  /// As host:port.
  [[nodiscard]] std::string address() const;

 private:
  int descriptor_ = -1;
};

/// The body of a 200 response; empty after any other result.
std::string loopback_get(std::uint16_t port, const std::string& path);
std::string loopback_post(std::uint16_t port, const std::string& path, const std::string& json);

}  // namespace troupe::durable
