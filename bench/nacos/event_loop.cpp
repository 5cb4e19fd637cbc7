#include "bench/nacos/event_loop.hpp"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <memory>
#include <stdexcept>

namespace troupe::bench::nacos {

double now_s() {
  return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

event_loop::event_loop() : epoll_(epoll_create1(0)), buffer_(std::size_t{1} << 18) {}

event_loop::~event_loop() {
  close(epoll_);
}

void event_loop::run_for(double seconds) {
  for (const auto end_s = now_s() + seconds; now_s() < end_s;) poll();
}

void event_loop::drain(double timeout_s) {
  for (const auto end_s = now_s() + timeout_s; calls_in_flight_ > 0; poll()) {
    if (now_s() > end_s) {
      throw std::runtime_error(std::to_string(calls_in_flight_) + " calls timed out");
    }
  }
}

void event_loop::poll() {
  constexpr int wait_ms = 5;
  flush();
  std::array<epoll_event, 256> events;
  const int count = epoll_wait(epoll_, events.data(), events.size(), wait_ms);
  for (int i = 0; i < count; ++i) {
    static_cast<connection*>(events[i].data.ptr)->receive(buffer_);
    flush();
  }
}

void event_loop::flush() {
  for (auto* c : unflushed_) c->send();
  unflushed_.clear();
}

connection::connection(event_loop& loop, std::string endpoint)
    : loop_(loop), endpoint_(std::move(endpoint)) {
  reconnect();
}

connection::~connection() {
  close(socket_);
}

void connection::reconnect() {
  const auto colon = endpoint_.rfind(':');
  if (colon == std::string::npos) fail("expected host:port");
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int unresolved =
      getaddrinfo(endpoint_.substr(0, colon).c_str(), &endpoint_[colon + 1], &wanted, &found);
  if (unresolved != 0) fail(gai_strerror(unresolved));
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> address(found, freeaddrinfo);

  if (socket_ >= 0) close(socket_);
  socket_ = socket(address->ai_family, SOCK_STREAM, 0);
  const int on = 1;
  epoll_event readable{EPOLLIN, {this}};
  if (socket_ < 0 || connect(socket_, address->ai_addr, address->ai_addrlen) != 0 ||
      setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||
      epoll_ctl(loop_.epoll_, EPOLL_CTL_ADD, socket_, &readable) != 0) {
    fail(std::strerror(errno));
  }
}

std::string& connection::output() {
  if (output_.empty()) loop_.unflushed_.push_back(this);
  return output_;
}

void connection::fail(const std::string& reason) const {
  throw std::runtime_error(endpoint_ + ": " + reason);
}

void connection::receive(std::vector<char>& buffer) {
  const auto size = recv(socket_, buffer.data(), buffer.size(), 0);
  if (size <= 0) fail("the server closed the connection");
  std::string_view input(buffer.data(), size);
  if (!incomplete_.empty()) input = incomplete_.append(input);
  input.remove_prefix(consume(input));
  incomplete_ = input;
}

void connection::send() {
  for (std::string_view rest = output_; !rest.empty();) {
    const auto size = ::send(socket_, rest.data(), rest.size(), MSG_NOSIGNAL);
    if (size < 0) fail(std::strerror(errno));
    rest.remove_prefix(size);
  }
  output_.clear();
}

}  // namespace troupe::bench::nacos
