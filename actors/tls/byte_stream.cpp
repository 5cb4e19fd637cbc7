#include "actors/tls/byte_stream.hpp"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>

namespace troupe::actors {

byte_stream::byte_stream(tcp_socket socket) : socket_(std::move(socket)) {
  failure ignored;
  socket_.set_option(boost::asio::ip::tcp::no_delay(true), ignored);
  socket_.non_blocking(true, ignored);
}

void byte_stream::accept(const tls_ptr& tls, tls_port port, ready done) {
  if (!tls) return done({});
  wait(tls_channel::direction::in,
       [this, tls, port, done = std::move(done)](failure failed) mutable {
         // RFC 8446 §5.1. Frames, HTTP and HTTP/2 begin with a letter.
         constexpr char handshake_record = 22;
         char first = 0;
         if (failed) return done(failed);
         socket_.receive(boost::asio::buffer(&first, 1), tcp_socket::message_peek, failed);
         if (failed == boost::asio::error::would_block) return accept(tls, port, std::move(done));
         if (failed || first != handshake_record) return done(failed);
         tls_ = std::make_unique<tls_channel>(*tls, socket_.native_handle(), port);
         shake_hands(std::move(done));
       });
}

void byte_stream::connect(const tls_ptr& tls, std::string_view host, ready done) {
  if (!tls) return done({});
  tls_ = std::make_unique<tls_channel>(*tls, socket_.native_handle(), host);
  shake_hands(std::move(done));
}

void byte_stream::shake_hands(ready done) {
  const auto outcome = tls_->shake_hands();
  if (outcome != boost::asio::error::would_block) return done(outcome);
  wait(tls_channel::direction::in, [this, done = std::move(done)](failure failed) mutable {
    failed ? done(failed) : shake_hands(std::move(done));
  });
}

void byte_stream::wait(tls_channel::direction wanted, ready done) {
  constexpr auto in = tls_channel::direction::in;
  if (tls_ && wanted == in && tls_->has_buffered()) {
    return boost::asio::post(get_executor(), [done = std::move(done)] { done({}); });
  }
  if (tls_) wanted = tls_->awaited_for(wanted);
  socket_.async_wait(wanted == in ? tcp_socket::wait_read : tcp_socket::wait_write,
                     std::move(done));
}

void byte_stream::read_with_tls(boost::asio::mutable_buffer to, moved done) {
  wait(tls_channel::direction::in, [this, to, done = std::move(done)](failure failed) mutable {
    const auto size = failed ? 0 : tls_->read(to, failed);
    if (failed == boost::asio::error::would_block) return read_with_tls(to, std::move(done));
    done(failed, size);
  });
}

void byte_stream::async_write(std::vector<boost::asio::const_buffer> from, moved done) {
  if (tls_) return write_with_tls(std::move(from), 0, std::move(done));
  boost::asio::async_write(socket_, from, std::move(done));
}

void byte_stream::write_with_tls(std::vector<boost::asio::const_buffer> left, std::size_t written,
                                 moved done) {
  wait_to_write(
      [this, left = std::move(left), written, done = std::move(done)](failure failed) mutable {
        const auto size = failed ? 0 : tls_->write(left, failed);
        if (failed && failed != boost::asio::error::would_block) return done(failed, written);
        if (size == boost::asio::buffer_size(left)) return done({}, written + size);
        write_with_tls(bytes_after(std::move(left), size), written + size, std::move(done));
      });
}

bool byte_stream::has_more() const {
  failure ignored;
  return (tls_ && tls_->has_buffered()) || socket_.available(ignored) > 0;
}

void byte_stream::end_writing() {
  if (tls_) tls_->end_writing();
  failure ignored;
  socket_.shutdown(tcp_socket::shutdown_send, ignored);
}

void byte_stream::close() {
  if (tls_) tls_->close();
  failure ignored;
  socket_.close(ignored);
}

std::vector<boost::asio::const_buffer> bytes_after(std::vector<boost::asio::const_buffer> buffers,
                                                   std::size_t taken) {
  for (auto& b : buffers) {
    const auto skipped = std::min(taken, b.size());
    b += skipped;
    taken -= skipped;
  }
  return buffers;
}

}  // namespace troupe::actors
