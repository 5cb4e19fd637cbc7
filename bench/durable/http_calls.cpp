// Implements call_http() of scenarios.hpp: one HTTP/1.1 connection per client, on one thread.
#include <boost/asio/write.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <charconv>
#include <random>
#include <stdexcept>

#include "bench/durable/connections.hpp"
#include "bench/http_answer_reader.hpp"

namespace troupe::bench {
namespace {

/// Spaces in a JSON body or a header, which a number overwrites.
constexpr std::size_t key_room = 20;

/// A request is `before_key`, the key and `after_key`. The response has a number after `prefix`,
/// unless it only starts a run.
struct request_form {
  std::string before_key;
  std::string after_key;
  std::string prefix;
  bool has_key_in_body = false;        ///< `after_key` then ends with `key_room` and a brace
  std::size_t idempotency_key_at = 0;  ///< in `after_key`, where it has `key_room`; 0: none
  bool is_start = false;
};

request_form form_of(const call_settings& settings) {
  const auto with_body = [&](const std::string& body) {
    return " HTTP/1.1\r\nHost: " + settings.endpoints.front() +
           "\r\nContent-Type: application/json\r\nContent-Length: " + std::to_string(body.size()) +
           "\r\n\r\n" + body;
  };
  const auto increment = "/increment" + with_body(R"({"by":1})");
  if (settings.operation == "call") return {"POST /actors/v1/bench/counter/", increment, ""};
  if (settings.operation == "row") return {"POST /actors/v1/bench/ledger/", increment, ""};
  if (settings.operation.starts_with("large_")) {
    return {"POST /actors/v1/bench/" + settings.operation + "/", increment, ""};
  }
  if (settings.operation == "keyed") {
    // As long as a UUID.
    const std::string header = "\r\nIdempotency-Key: 0123456789abcdef";
    const auto at = increment.find("\r\n");
    return {"POST /actors/v1/bench/counter/",
            std::string(increment).insert(at, header + std::string(key_room, ' ')), "", false,
            at + header.size()};
  }
  if (settings.operation == "restate") return {"POST /counter/", increment, ""};
  if (settings.operation == "restate-run") {
    const auto input = R"({"steps":)" + std::to_string(settings.steps) + R"(,"value":)";
    return {"POST /chain/", "/run" + with_body(input + std::string(key_room, ' ') + "}"), "", true};
  }
  if (settings.operation == "sleep") {
    return {"POST /actors/v1/bench/asleep/", "/start" + with_body("{}"), "", false, 0, true};
  }
  if (settings.operation == "put") return {"PUT /kv/v1/", with_body("12345678"), R"({"version":)"};
  throw std::runtime_error(settings.operation + " does not work with --http");
}

class http_caller {
 public:
  http_caller(tcp::socket socket, const request_form& form, closed_loop& loop, std::size_t number)
      : socket_(std::move(socket)), form_(form), loop_(loop), number_(number) {}

  void send_next() {
    const auto key = loop_.begin(number_);
    if (!key) return;
    key_ = *key;
    request_.assign(form_.before_key).append(std::to_string(*key)).append(form_.after_key);
    if (form_.idempotency_key_at != 0) {
      auto* const room = &request_[request_.size() - form_.after_key.size()];
      std::to_chars(room + form_.idempotency_key_at, room + form_.idempotency_key_at + key_room,
                    random_());
    }
    if (form_.has_key_in_body) {
      auto* const brace = &request_.back();
      std::to_chars(brace - key_room, brace, *key);
    }
    asio::write(socket_, asio::buffer(request_));  // the socket's buffer is empty, so it fits
    response_.emplace();
    read();
  }

 private:
  void read() {
    socket_.async_read_some(buffer_.prepare(4096), [this](auto failed, std::size_t bytes) {
      buffer_.commit(bytes);
      if (!failed) buffer_.consume(response_->put(buffer_.data(), failed));
      if (failed && failed != boost::beast::http::error::need_more) {
        return loop_.fail(failed.message());
      }
      response_->is_done() ? complete() : read();
    });
  }

  void complete() {
    const auto body = response_->body_start();
    std::uint64_t number = key_;  // stands for the result of a run that has only started
    if (response_->status() != 200 || !body.starts_with(form_.prefix) ||
        (!form_.is_start &&
         std::from_chars(body.data() + form_.prefix.size(), body.data() + body.size(), number).ec !=
             std::errc{})) {
      return loop_.fail("status " + std::to_string(response_->status()) + ": " + std::string(body));
    }
    loop_.complete(number_, number);
    send_next();
  }

  tcp::socket socket_;
  std::uint64_t key_ = 0;
  const request_form& form_;
  closed_loop& loop_;
  const std::size_t number_;
  std::mt19937_64 random_{std::uint64_t{std::random_device()()} << 32U | std::random_device()()};
  std::string request_;
  boost::beast::flat_buffer buffer_;
  std::optional<http_answer_reader> response_;
};

}  // namespace

measurements call_http(const call_settings& settings) {
  if (settings.batch > 0) return call_in_batches(settings);
  return run_callers<http_caller>(settings, form_of(settings), [](tcp::socket& /*socket*/) {});
}

}  // namespace troupe::bench
