#include "durable/testing/loopback.hpp"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>

namespace troupe::durable {
namespace {

sockaddr_in loopback_address(std::uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

std::string loopback_exchange(std::uint16_t port, const std::string& target,
                              const std::string& json) {
  const auto server = loopback_socket::connect(port);
  const auto request =
      target + " HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n" +
      "Content-Type: application/json\r\nContent-Length: " + std::to_string(json.size()) +
      "\r\n\r\n" + json;
  if (!server || send(server.descriptor(), request.data(), request.size(), MSG_NOSIGNAL) < 0) {
    return {};
  }
  std::string received;
  std::array<char, 4096> chunk{};
  for (ssize_t size = 0; (size = recv(server.descriptor(), chunk.data(), chunk.size(), 0)) > 0;) {
    received.append(chunk.data(), static_cast<std::size_t>(size));
  }
  const auto head_end = received.find("\r\n\r\n");
  if (!received.starts_with("HTTP/1.1 200") || head_end == std::string::npos) return {};
  return received.substr(head_end + 4);
}

}  // namespace

loopback_socket::~loopback_socket() {
  if (descriptor_ >= 0) close(descriptor_);
}

loopback_socket loopback_socket::reserve(std::uint16_t port) {
  loopback_socket bound(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const int on = 1;
  const auto address = loopback_address(port);
  if (!bound || setsockopt(bound.descriptor_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
      bind(bound.descriptor_, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
    throw std::system_error(errno, std::generic_category(), "cannot reserve a loopback port");
  }
  return bound;
}

loopback_socket loopback_socket::connect(std::uint16_t port) {
  loopback_socket made(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const timeval timeout{2, 0};
  for (const int option : {SO_SNDTIMEO, SO_RCVTIMEO}) {
    setsockopt(made.descriptor_, SOL_SOCKET, option, &timeout, sizeof timeout);
  }
  const auto address = loopback_address(port);
  const auto* to = reinterpret_cast<const sockaddr*>(&address);
  if (::connect(made.descriptor_, to, sizeof address) != 0) return {};
  return made;
}

std::uint16_t loopback_socket::port() const {
  sockaddr_in address{};
  socklen_t size = sizeof address;
  getsockname(descriptor_, reinterpret_cast<sockaddr*>(&address), &size);
  return ntohs(address.sin_port);
}

std::string loopback_socket::address() const {
  return "127.0.0.1:" + std::to_string(port());
}

std::string loopback_get(std::uint16_t port, const std::string& path) {
  return loopback_exchange(port, "GET " + path, {});
}

std::string loopback_post(std::uint16_t port, const std::string& path, const std::string& json) {
  return loopback_exchange(port, "POST " + path, json);
}

}  // namespace troupe::durable
