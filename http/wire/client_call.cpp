#include "http/wire/client_call.hpp"

#include <algorithm>
#include <boost/asio/dispatch.hpp>
#include <boost/beast/core/error.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <memory>
#include <optional>

#include "actors/tls/byte_stream.hpp"
#include "codec/address.hpp"
#include "http/wire/moving_deadline.hpp"

namespace troupe::http {

namespace {

std::string request_head_of(const client_call& call) {
  auto head = call.method + ' ' + call.target + " HTTP/1.1\r\n";
  const auto add = [&head](const std::string& name, std::string value) {
    // A token that was read from a file may include its line ending.
    std::erase_if(value, [](char c) { return c == '\r' || c == '\n'; });
    head.append(name).append(": ").append(value).append("\r\n");
  };
  add("Host", call.address);
  add("Connection", "close");
  for (const auto& [name, value] : call.headers) add(name, value);
  if (call.method != "GET" || !call.body.empty()) {
    add("Content-Length", std::to_string(call.body.size()));
  }
  return head + "\r\n";
}

/// Resolve → connect → handshake → write → read → done. Kept alive by its pending handlers.
class running_call : public std::enable_shared_from_this<running_call> {
 public:
  running_call(boost::asio::io_context& io, client_call call,
               std::function<void(call_outcome)> done)
      : strand_(boost::asio::make_strand(io)),
        socket_(strand_),
        limit_(strand_),
        call_(std::move(call)),
        head_(request_head_of(call_)),
        done_(std::move(done)) {
    parser_.body_limit(call_.on_body ? UINT64_MAX : call_.answer_bytes_max);
  }

  void start(actors::name_lookup& names) {
    const auto to = codec::split_address(call_.address);
    if (!to) return finish(boost::asio::error::host_not_found, "is not host:port");
    to_ = *to;
    names.resolve(to_.host, call_.connect_timeout, [self = shared_from_this()](const auto& at) {
      boost::asio::dispatch(self->strand_, [self, at] { self->located(at); });
    });
  }

 private:
  using failure = boost::system::error_code;
  static constexpr std::size_t piece_bytes = 64U << 10U;

  auto then(void (running_call::*step)()) {
    return [self = shared_from_this(), step](failure failed, std::size_t = 0) {
      if (self->done_) failed ? self->finish(failed) : (self.get()->*step)();
    };
  }

  void expires_after(std::chrono::milliseconds time) {
    const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(
        call_.deadline - std::chrono::steady_clock::now());
    limit_.expires_after(std::min(time, left), [self = shared_from_this()] {
      if (self->done_) self->finish(boost::beast::error::timeout);
    });
  }

  void located(const actors::host_addresses& at) {
    if (at.found.empty()) return finish(boost::asio::error::host_not_found, at.why);
    addresses_ = at.found;
    expires_after(call_.connect_timeout);
    connect(0);
  }

  void connect(std::size_t number) {
    failure ignored;
    socket_.close(ignored);
    socket_.async_connect({addresses_[number], static_cast<std::uint16_t>(std::stoul(to_.port))},
                          [self = shared_from_this(), number](failure failed) {
                            if (self->done_) self->connected(number, failed);
                          });
  }

  void connected(std::size_t number, failure failed) {
    if (failed) return number + 1 < addresses_.size() ? connect(number + 1) : finish(failed);
    stream_.emplace(std::move(socket_)).connect(call_.tls, to_.host, then(&running_call::write));
  }

  void write() {
    outcome_.was_sent = true;
    expires_after(call_.transfer_timeout);
    stream_->async_write({boost::asio::buffer(head_), boost::asio::buffer(call_.body)},
                         then(&running_call::written));
  }

  void written() {
    expires_after(call_.transfer_timeout);
    read();
  }

  void read() {
    stream_->async_read_some(buffer_.prepare(piece_bytes),
                             [self = shared_from_this()](failure failed, std::size_t bytes) {
                               if (self->done_) self->received(failed, bytes);
                             });
  }

  void received(failure failed, std::size_t bytes) {
    buffer_.commit(bytes);
    if (failed == boost::asio::error::eof && parser_.got_some()) parser_.put_eof(failed);
    while (!failed && !parser_.is_done() && buffer_.size() > 0) {
      buffer_.consume(parser_.put(buffer_.data(), failed));
    }
    if (failed && failed != boost::beast::http::error::need_more) return finish(failed);
    auto& answer = parser_.get();
    if (call_.on_body && answer.result_int() == 200 && !answer.body().empty()) {
      if (!call_.on_body(answer.body())) return finish(boost::asio::error::operation_aborted);
      answer.body().clear();
      expires_after(call_.transfer_timeout);
    }
    if (answer.body().size() > call_.answer_bytes_max) {
      return finish(boost::beast::http::error::body_limit);
    }
    // The parser does not limit an unfinished chunk header or trailer.
    if (!parser_.is_done() && buffer_.size() > piece_bytes) {
      return finish(boost::beast::http::error::header_limit);
    }
    if (!parser_.is_done()) return read();
    outcome_.status = answer.result_int();
    for (const auto& h : answer) outcome_.headers.emplace_back(h.name_string(), h.value());
    outcome_.body = std::move(answer.body());
    finish({});
  }

  void finish(failure failed, const std::string& why = {}) {
    outcome_.failure = failed;
    outcome_.why = failed && why.empty() ? failed.message() : why;
    limit_.cancel();
    failure ignored;
    if (stream_) {
      stream_->close();
    } else {
      socket_.close(ignored);
    }
    std::exchange(done_, nullptr)(std::move(outcome_));
  }

  actors::byte_stream::executor strand_;
  actors::tcp_socket socket_;  ///< until it is connected
  std::optional<actors::byte_stream> stream_;
  moving_deadline<actors::byte_stream::executor> limit_;
  const client_call call_;
  const std::string head_;
  std::function<void(call_outcome)> done_;  ///< empty once it was called
  codec::host_port to_;
  std::vector<boost::asio::ip::address> addresses_;
  boost::beast::flat_buffer buffer_;
  boost::beast::http::response_parser<boost::beast::http::string_body> parser_;
  call_outcome outcome_;
};

}  // namespace

void make_call(boost::asio::io_context& io, actors::name_lookup& names, client_call call,
               std::function<void(call_outcome)> done) {
  std::make_shared<running_call>(io, std::move(call), std::move(done))->start(names);
}

}  // namespace troupe::http
