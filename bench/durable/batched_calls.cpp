// Implements call_in_batches() of scenarios.hpp. A connection sends one call for each of its
// clients, and the next batch when all have their results.
#include <boost/asio/write.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/read.hpp>
#include <boost/beast/http/string_body.hpp>
#include <charconv>
#include <random>

#include "bench/durable/connections.hpp"

namespace troupe::bench {
namespace {

/// Reads the number after `label`, and removes everything up to its end.
std::optional<std::uint64_t> take_number(std::string_view& text, std::string_view label) {
  const auto at = text.find(label);
  if (at == std::string_view::npos) return std::nullopt;
  text.remove_prefix(at + label.size());
  std::uint64_t number = 0;
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), number);
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return problem == std::errc{} ? std::optional(number) : std::nullopt;
}

class batch_caller {
 public:
  batch_caller(tcp::socket socket, const call_settings& settings, closed_loop& loop,
               std::size_t number)
      : socket_(std::move(socket)), settings_(settings), loop_(loop) {
    std::random_device random;
    for (std::size_t i = 0; i < settings.batch; ++i) {
      clients_.push_back({.number = number * settings.batch + i,
                          .lane = std::to_string(random()) + '-' + std::to_string(random())});
    }
  }

  void send_next() {
    body_.clear();
    sent_.clear();
    for (auto& one : clients_) {
      if (!one.key) {
        one.key = loop_.begin(one.number);
        ++one.sequence;
      }
      if (one.key) append_call(one);
    }
    if (sent_.empty()) return;
    const auto head = "POST /actors/v1 HTTP/1.1\r\nHost: " + settings_.endpoints.front() +
                      "\r\nContent-Length: " + std::to_string(body_.size()) + "\r\n\r\n";
    asio::write(socket_, std::array{asio::buffer(head), asio::buffer(std::as_const(body_))});
    response_ = {};
    boost::beast::http::async_read(socket_, buffer_, response_, [this](auto failed, std::size_t) {
      failed ? loop_.fail(failed.message()) : complete();
    });
  }

 private:
  struct client {
    std::size_t number = 0;
    std::string lane{};
    std::uint64_t sequence = 0;
    std::optional<std::uint64_t> key{};  ///< of the call in flight
  };

  void append_call(client& one) {
    body_.append(R"({"path":"/actors/v1/bench/counter/)").append(std::to_string(*one.key));
    body_.append(R"(/increment","message":{"by":1})");
    if (settings_.has_lanes) {
      body_.append(R"(,"lane":")").append(one.lane).append(R"(","sequence":)");
      body_.append(std::to_string(one.sequence)).append(R"(,"positions":)");
      body_.append(sent_.empty() ? positions_text() : "0");
    }
    body_.append("}\n");
    sent_.push_back(&one);
  }

  [[nodiscard]] std::string positions_text() const {
    std::string text = "[";
    for (const auto position : positions_) {
      text.append(text.size() > 1 ? "," : "").append(std::to_string(position));
    }
    return text + ']';
  }

  void complete() {
    for (std::string_view rest = response_.body(); !rest.empty();) {
      const auto line = rest.substr(0, rest.find('\n'));
      rest.remove_prefix(std::min(rest.size(), line.size() + 1));
      if (!line.starts_with(R"({"streamed_ms":)") && !read_result(line)) {
        return loop_.fail("unexpected result: " + std::string(line));
      }
    }
    if (std::ranges::count(sent_, nullptr) != std::ssize(sent_)) {
      return loop_.fail("a call has no result");
    }
    send_next();
  }

  bool read_result(std::string_view line) {
    constexpr std::uint64_t stale_position = 428;
    const auto index = take_number(line, R"("index":)");
    const auto status = take_number(line, R"("status":)");
    if (!index || *index >= sent_.size() || sent_[*index] == nullptr) return false;
    auto& one = *std::exchange(sent_[*index], nullptr);
    if (settings_.has_lanes) {
      const auto shard = take_number(line, R"("position":[)");
      const auto count = take_number(line, ",");
      const auto position = take_number(line, ",");
      if (!shard || !count || !position) return false;
      positions_.resize(*count);
      positions_.at(*shard) = *position;
      if (status == stale_position) return true;
    }
    const auto total = take_number(line, R"("body":)");
    if (status != 200U || !total) return false;
    loop_.complete(one.number, *total);
    one.key.reset();
    return true;
  }

  tcp::socket socket_;
  const call_settings& settings_;
  closed_loop& loop_;
  std::vector<client> clients_;
  std::vector<client*> sent_;  ///< by line; null once it has a result
  std::vector<std::uint64_t> positions_;
  std::string body_;
  boost::beast::flat_buffer buffer_;
  boost::beast::http::response<boost::beast::http::string_body> response_;
};

}  // namespace

measurements call_in_batches(const call_settings& settings) {
  if (settings.operation != "call") throw std::runtime_error("--batch needs call or valkey");
  return run_callers<batch_caller>(settings, settings, [](tcp::socket& /*socket*/) {});
}

}  // namespace troupe::bench
