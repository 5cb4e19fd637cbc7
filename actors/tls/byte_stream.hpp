// byte_stream: a socket with or without TLS. One type serves both, so that the code above it is
// compiled once; without TLS each call goes straight to the socket. Independent of the protocol and
// of timeouts: close() cancels pending operations.
//
// Use it on the socket's strand. write_some() may also run on another thread while no other thread
// writes or closes. Handlers must keep the stream alive.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/strand.hpp>
#include <cstddef>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/tls/channel.hpp"

namespace troupe::actors {

/// Has a concrete executor type, which avoids the allocations of a type-erased one.
using tcp_socket =
    boost::asio::basic_stream_socket<boost::asio::ip::tcp,
                                     boost::asio::strand<boost::asio::io_context::executor_type>>;

class byte_stream {
 public:
  using executor = tcp_socket::executor_type;
  using failure = boost::system::error_code;
  using ready = std::function<void(failure)>;
  using moved = std::function<void(failure, std::size_t)>;

  /// `socket` is connected.
  explicit byte_stream(tcp_socket socket);

  /// A server calls this first. Runs the TLS handshake if the client's first byte is a TLS record;
  /// the caller decides whether plain connections are allowed. Without `tls`, `done` is called at
  /// once.
  void accept(const tls_ptr& tls, tls_port port, ready done);
  /// The same for a client, which never falls back to a plain connection.
  void connect(const tls_ptr& tls, std::string_view host, ready done);

  [[nodiscard]] executor get_executor() { return socket_.get_executor(); }
  [[nodiscard]] const tcp_socket& socket() const { return socket_; }
  /// Null on a plain connection.
  [[nodiscard]] const tls_channel* tls() const { return tls_.get(); }
  /// Whether a TLS error closed the connection, rather than the network or either side.
  [[nodiscard]] bool has_tls_failed() const {
    return tls_ && is_tls_failure(tls_->final_failure());
  }

  /// Both fail with would_block instead of waiting.
  std::size_t read_some(boost::asio::mutable_buffer to, failure& failed) {
    return tls_ ? tls_->read(to, failed) : socket_.read_some(to, failed);
  }
  /// With TLS, the unwritten bytes must be passed to the next write, even if none were written.
  template <class Buffers>
  std::size_t write_some(const Buffers& from, failure& failed) {
    if (!tls_) return socket_.write_some(from, failed);
    return tls_->write(
        {boost::asio::buffer_sequence_begin(from), boost::asio::buffer_sequence_end(from)}, failed);
  }

  template <class Moved>
  void async_read_some(boost::asio::mutable_buffer to, Moved done) {
    if (tls_) return read_with_tls(to, std::move(done));
    socket_.async_read_some(to, std::move(done));
  }
  /// Writes everything.
  void async_write(std::vector<boost::asio::const_buffer> from, moved done);

  template <class Ready>
  void wait_to_read(Ready done) {
    if (tls_) return wait(tls_channel::direction::in, std::move(done));
    socket_.async_wait(tcp_socket::wait_read, std::move(done));
  }
  void wait_to_write(ready done) { wait(tls_channel::direction::out, std::move(done)); }

  /// Whether unread bytes are available.
  [[nodiscard]] bool has_more() const;
  /// Whether the stream is at its end. Call after wait_to_read(), with no read in progress.
  [[nodiscard]] bool has_ended() { return tls_ ? tls_->has_ended() : !has_more(); }

  void end_writing();
  void close();

 private:
  void wait(tls_channel::direction wanted, ready done);
  void shake_hands(ready done);
  void read_with_tls(boost::asio::mutable_buffer to, moved done);
  void write_with_tls(std::vector<boost::asio::const_buffer> left, std::size_t written, moved done);

  tcp_socket socket_;
  std::unique_ptr<tls_channel> tls_;
};

/// The rest of `buffers` after the given number of bytes.
std::vector<boost::asio::const_buffer> bytes_after(std::vector<boost::asio::const_buffer> buffers,
                                                   std::size_t taken);

}  // namespace troupe::actors
