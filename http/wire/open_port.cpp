#include "http/wire/open_port.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <utility>

#include "actors/client_loops.hpp"
#include "codec/address.hpp"

namespace troupe::http {

namespace {

/// For example when file descriptors run out: accepting again at once would spin.
constexpr std::chrono::milliseconds accept_pause{100};
/// A thread with thousands of busy connections comes back to the port only a few times a second.
/// If it took few each time, a new client would wait for seconds behind another tenant's burst.
constexpr int accepts_at_once = 512;
/// Each newcomer then displaces an earlier one, which needs a few rounds to send its first request.
constexpr int accepts_when_full = 16;

std::string reason_of(const actors::not_listening& failed, const open_port::place& where) {
  if (!failed.unresolved.empty()) {
    return "cannot be resolved (" + failed.unresolved +
           "); give an IP address of this host and a port, such as 127.0.0.1:" +
           std::to_string(where.port);
  }
  if (failed.why == boost::asio::error::address_in_use) {
    return "the port is in use by another process; stop it or choose another port";
  }
  if (failed.why == boost::asio::error::access_denied) {
    return "this user may not open the port; choose one above 1023";
  }
  return "cannot be listened on (" + failed.why.message() +
         "); choose an address that this host has";
}

}  // namespace

open_port::open_port(boost::asio::io_context& io, std::shared_ptr<actors::client_slots> slots,
                     taker take)
    : io_(io),
      strand_(boost::asio::make_strand(io)),
      slots_(std::move(slots)),
      take_(std::move(take)) {}

raft::expected<std::shared_ptr<open_port>, error> open_port::at(
    boost::asio::io_context& io, const place& where, std::shared_ptr<actors::client_slots> slots,
    taker take) {
  const std::shared_ptr<open_port> p(new open_port(io, std::move(slots), std::move(take)));
  auto opened = actors::listen_everywhere(p->strand_, where.host, where.port);
  if (!opened) {
    const auto setting =
        where.setting + ' ' + codec::join_address(where.host, std::to_string(where.port));
    return raft::unexpected(
        error{error_code::invalid_argument, setting + ": " + reason_of(opened.error(), where), {}});
  }
  p->sockets_ = std::move(*opened);
  for (auto& socket : p->sockets_) {
    socket.non_blocking(true);
    // Otherwise accept() would wait for the next connection after one that was aborted.
    socket.set_option(boost::asio::socket_base::enable_connection_aborted(true));
  }
  p->number_ = p->sockets_.front().local_endpoint().port();
  boost::asio::post(p->strand_, [p] {
    for (auto& socket : p->sockets_) p->accept(socket);
  });
  return p;
}

void open_port::close(std::function<void()> then) {
  boost::asio::post(strand_, [self = shared_from_this(), then = std::move(then)] {
    self->is_closed_ = true;
    boost::system::error_code ignored;
    for (auto& socket : self->sockets_) socket.close(ignored);
    if (then) then();
  });
}

void open_port::accept(boost::asio::ip::tcp::acceptor& from) {
  if (is_closed_) return;
  for (int taken = 0; taken < (slots_->is_full() ? accepts_when_full : accepts_at_once); ++taken) {
    if (!slots_->make_room()) return accept_after(actors::client_slots::pause, from);
    auto& loop = actors::client_loop_for(io_, accepts_);
    tcp_socket socket(boost::asio::make_strand(loop.get_executor()));
    boost::system::error_code failure;
    from.accept(socket, failure);
    if (failure == boost::asio::error::connection_aborted) continue;
    if (failure == boost::asio::error::would_block) break;
    if (failure) return accept_after(accept_pause, from);
    ++accepts_;
    take_(std::move(socket));
  }
  from.async_wait(
      boost::asio::socket_base::wait_read,
      [self = shared_from_this(), &from](boost::system::error_code) { self->accept(from); });
}

void open_port::accept_after(std::chrono::milliseconds time, boost::asio::ip::tcp::acceptor& from) {
  const auto pause = std::make_shared<boost::asio::steady_timer>(strand_, time);
  pause->async_wait(
      [self = shared_from_this(), pause, &from](boost::system::error_code) { self->accept(from); });
}

}  // namespace troupe::http
