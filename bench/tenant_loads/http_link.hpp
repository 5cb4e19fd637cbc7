// http_link: one HTTP connection to a port on loopback, which may be rejected or closed at any
// time. Independent of the loads. Use it on one thread, and keep it alive until its callbacks have
// run.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/read.hpp>
#include <format>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "bench/http_answer_reader.hpp"

namespace troupe::bench {

inline std::string http_request(std::string_view method, std::string_view target,
                                std::string_view body = {}) {
  return std::format("{} {} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {}\r\n\r\n{}", method,
                     target, body.size(), body);
}

class http_link {
 public:
  /// Gets an empty text after a success, and otherwise the status or `closed`.
  using completion = std::function<void(const std::string& failure)>;

  explicit http_link(boost::asio::io_context& io) : socket_(io) {}
  /// Takes an open connection, and reads responses in pieces of 64 KiB.
  explicit http_link(boost::asio::ip::tcp::socket open) : socket_(std::move(open)) {
    input_.reserve(std::size_t{64} << 10U);
  }

  /// Connects from the loopback address that ends in `source`. Throws without a free descriptor,
  /// because that is a fault of the load.
  void open(unsigned source, std::uint16_t port, completion done) {
    using boost::asio::ip::address_v4;
    socket_.open(boost::asio::ip::tcp::v4());
    const int on = 1;  // Otherwise bind() searches for a port that no other socket has.
    ::setsockopt(socket_.native_handle(), IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof on);
    socket_.bind({address_v4(address_v4::loopback().to_uint() - 1 + source), 0});
    socket_.async_connect({address_v4::loopback(), port},
                          [done = std::move(done)](auto failed) { done(failed ? "closed" : ""); });
  }

  /// `request` must outlive the call.
  void ask(const std::string& request, completion done) {
    boost::asio::async_write(socket_, boost::asio::buffer(request),
                             [this, done = std::move(done)](auto, auto) { read(done); });
  }

  /// Without a request, it completes when the server closes the connection.
  void read(completion done) {
    boost::beast::http::async_read(
        socket_, input_, reader_.emplace(), [this, done = std::move(done)](auto failed, auto) {
          if (failed) return done("closed");
          done(reader_->status() / 100 == 2 ? "" : std::to_string(reader_->status()));
        });
  }

  void close() {
    socket_.close();
    input_.clear();
  }

 private:
  boost::asio::ip::tcp::socket socket_;
  boost::beast::flat_buffer input_;
  std::optional<http_answer_reader> reader_;
};

}  // namespace troupe::bench
