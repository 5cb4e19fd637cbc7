// byte_stream: a socket as bytes that come and go, with TLS or without. One type for both, so that
// nothing above it is compiled twice; without TLS each call is the socket's own. Knows nothing of
// what the bytes are, nor of time limits: close() ends whatever waits.
//
// On the socket's strand; write_some() also on another thread, as long as nobody else writes or
// closes. Handlers have to keep the stream alive.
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

/// Names its executor, which saves each operation the allocations of one that could be any.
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

  /// Before anything else, at a server: shakes hands if the client's first byte is that of TLS.
  /// Whether it may do without is for the caller to say. Without `tls`, `done` is called at once.
  void accept(const tls_ptr& tls, tls_port port, ready done);
  /// The same at a client, which never falls back to a plain connection.
  void connect(const tls_ptr& tls, std::string_view host, ready done);

  [[nodiscard]] executor get_executor() { return socket_.get_executor(); }
  [[nodiscard]] const tcp_socket& socket() const { return socket_; }
  /// Null on a plain connection.
  [[nodiscard]] const tls_channel* tls() const { return tls_.get(); }
  /// Whether TLS has ended the connection, and not the network or either side.
  [[nodiscard]] bool has_tls_failed() const {
    return tls_ && is_tls_failure(tls_->final_failure());
  }

  /// Both fail with would_block instead of waiting.
  std::size_t read_some(boost::asio::mutable_buffer to, failure& failed) {
    return tls_ ? tls_->read(to, failed) : socket_.read_some(to, failed);
  }
  /// With TLS, what is not taken has to be written next, also when nothing was taken.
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
  /// All of it.
  void async_write(std::vector<boost::asio::const_buffer> from, moved done);

  template <class Ready>
  void wait_to_read(Ready done) {
    if (tls_) return wait(tls_channel::direction::in, std::move(done));
    socket_.async_wait(tcp_socket::wait_read, std::move(done));
  }
  void wait_to_write(ready done) { wait(tls_channel::direction::out, std::move(done)); }

  /// Bytes have come that nobody has read.
  [[nodiscard]] bool has_more() const;
  /// After wait_to_read(), while nobody reads: whether the end has come, and not a byte.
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

/// What is left of `buffers` after so many bytes.
std::vector<boost::asio::const_buffer> bytes_after(std::vector<boost::asio::const_buffer> buffers,
                                                   std::size_t taken);

}  // namespace troupe::actors
