#include "durable/testing/link_relay.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <optional>
#include <system_error>

#include "codec/frame.hpp"
#include "codec/hello.hpp"

namespace troupe::durable {
namespace {

/// How soon the relay notices a healed link or its own end.
constexpr int poll_timeout_ms = 20;

/// The sender's node ID; 0 for a client or anything unknown; nullopt if bytes are missing.
std::optional<int> sender_of(std::string_view received) {
  if (received.size() < codec::frame_header_bytes) return std::nullopt;
  const auto header = codec::decode_frame_header(received.substr(0, codec::frame_header_bytes));
  if (!header || header->kind != codec::frame_kind::hello) return 0;
  const auto body = received.substr(codec::frame_header_bytes, header->body_bytes);
  if (body.size() < header->body_bytes) return std::nullopt;
  const auto hello = codec::decode_hello(body);
  return hello ? static_cast<int>(hello->node.value()) : 0;
}

// These two return false if the connection has ended.

bool receive_some(const loopback_socket& from, std::string& bytes) {
  std::array<char, 65536> chunk;
  const auto size = recv(from.descriptor(), chunk.data(), chunk.size(), MSG_DONTWAIT);
  if (size > 0) bytes.append(chunk.data(), static_cast<std::size_t>(size));
  return size > 0 || (size < 0 && (errno == EAGAIN || errno == EINTR));
}

bool send_some(const loopback_socket& to, std::string& bytes) {
  if (bytes.empty()) return true;
  const auto size = send(to.descriptor(), bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  if (size > 0) bytes.erase(0, static_cast<std::size_t>(size));
  return size >= 0 || errno == EAGAIN || errno == EINTR;
}

void disable_nagle(const loopback_socket& s) {
  const int on = 1;
  setsockopt(s.descriptor(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

}  // namespace

link_relay::link_relay(const std::vector<std::uint16_t>& ports) {
  for (int node = 0; const auto port : ports) open(++node, 0, port);
  thread_ = std::thread([this] { run(); });
}

link_relay::~link_relay() {
  is_stopping_ = true;
  thread_.join();
}

void link_relay::open(int node, std::uint16_t port, std::uint16_t node_port) {
  auto listener = loopback_socket::reserve(port);
  if (listen(listener.descriptor(), SOMAXCONN) != 0) {
    throw std::system_error(errno, std::generic_category(), "cannot listen on a loopback port");
  }
  const std::lock_guard lock(mutex_);
  routes_[node] = {std::move(listener), node_port};
}

void link_relay::close(int node) {
  const std::lock_guard lock(mutex_);
  auto& listener = routes_[node].listener;
  // A socket that the relay's thread is polling would keep its port after a mere close.
  shutdown(listener.descriptor(), SHUT_RDWR);
  listener = {};
}

void link_relay::set_link(int node, int peer, bool is_cut) {
  const std::lock_guard lock(mutex_);
  if (is_cut) {
    cut_.insert(std::minmax(node, peer));
  } else {
    cut_.erase(std::minmax(node, peer));
  }
}

bool link_relay::is_cut(const connection& c) const {
  return cut_.contains(std::minmax(c.from, c.to));
}

void link_relay::run() {
  while (!is_stopping_) {
    wait_for_input();
    const std::lock_guard lock(mutex_);
    accept_all();
    connections_.remove_if([&](connection& c) { return !is_cut(c) && !forward(c); });
  }
}

void link_relay::wait_for_input() {
  std::vector<pollfd> watched;
  const auto watch = [&](const connection_end& end, bool reads, bool writes) {
    const auto events = static_cast<short>((reads ? POLLIN : 0) | (writes ? POLLOUT : 0));
    if (end.socket && events != 0) watched.push_back({end.socket.descriptor(), events, 0});
  };
  {
    const std::lock_guard lock(mutex_);
    watched.reserve(routes_.size() + (2 * connections_.size()));
    for (const auto& [node, to] : routes_) watched.push_back({to.listener.descriptor(), POLLIN, 0});
    for (const auto& c : connections_) {
      if (is_cut(c)) continue;
      watch(c.dialer, c.from < 0 || c.dialer.unsent.empty(), !c.node.unsent.empty());
      watch(c.node, c.node.unsent.empty(), !c.dialer.unsent.empty());
    }
  }
  poll(watched.data(), watched.size(), poll_timeout_ms);
}

void link_relay::accept_all() {
  for (const auto& [node, to] : routes_) {
    while (
        loopback_socket dialer{accept4(to.listener.descriptor(), nullptr, nullptr, SOCK_CLOEXEC)}) {
      disable_nagle(dialer);
      connections_.push_back({.to = node, .dialer = {std::move(dialer)}});
    }
  }
}

bool link_relay::forward(connection& c) {
  if (c.from < 0) {
    if (!receive_some(c.dialer.socket, c.dialer.unsent)) return false;
    c.from = sender_of(c.dialer.unsent).value_or(-1);
    if (c.from < 0) return true;
    // Held connections would pile up, as the node dials again and again.
    if (is_cut(c)) return false;
    c.node.socket = loopback_socket::connect(routes_.at(c.to).node_port);
    if (!c.node.socket) return false;
    disable_nagle(c.node.socket);
  }
  const auto pass = [](connection_end& from, const connection_end& to) {
    return (!from.unsent.empty() || receive_some(from.socket, from.unsent)) &&
           send_some(to.socket, from.unsent);
  };
  return pass(c.dialer, c.node) && pass(c.node, c.dialer);
}

}  // namespace troupe::durable
