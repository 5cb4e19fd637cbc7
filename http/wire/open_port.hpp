// open_port: a listening port, on every local address of its host, until it is closed. Independent
// of the protocol.
//
// Uses a strand and has no thread of its own. Spreads the accepted sockets over the client loops of
// its io_context (actors/client_loops.hpp).
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/strand.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "actors/links/client_slots.hpp"
#include "actors/links/listening.hpp"
#include "actors/tls/byte_stream.hpp"
#include "raft/expected.hpp"
#include "troupe/error.hpp"

namespace troupe::http {

using actors::tcp_socket;

class open_port : public std::enable_shared_from_this<open_port> {
 public:
  struct place {
    std::string host;
    std::uint16_t port = 0;  ///< 0: any free one
    std::string setting;     ///< the setting's name, for error messages
  };
  /// Called on the port's strand for each client. A socket that it does not keep is closed.
  using taker = std::function<void(tcp_socket)>;

  /// Binds and listens. The error names the setting, its value and what to do. `io` must outlive
  /// it. The port accepts only while `slots` has room, and `take` must open one of them.
  static raft::expected<std::shared_ptr<open_port>, error> at(
      boost::asio::io_context& io, const place& where, std::shared_ptr<actors::client_slots> slots,
      taker take);

  /// No connection is accepted once `then` runs, on the port's strand. Thread-safe.
  void close(std::function<void()> then = {});
  [[nodiscard]] std::uint16_t number() const { return number_; }

 private:
  open_port(boost::asio::io_context& io, std::shared_ptr<actors::client_slots> slots, taker take);
  void accept_after(std::chrono::milliseconds time, boost::asio::ip::tcp::acceptor& from);
  void accept(boost::asio::ip::tcp::acceptor& from);

  boost::asio::io_context& io_;
  boost::asio::strand<boost::asio::io_context::executor_type> strand_;
  const std::shared_ptr<actors::client_slots> slots_;
  const taker take_;
  actors::listening_sockets sockets_;  ///< used on the strand once the port is open
  std::uint16_t number_ = 0;
  std::size_t accepts_ = 0;  ///< on the strand
  bool is_closed_ = false;   ///< on the strand
};

}  // namespace troupe::http
