// One connection, independent of routes: how bodies and responses use the client memory budget,
// how it gives way to another tenant, and what an exception closes.
#include "http/wire/session.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <catch2/catch.hpp>
#include <optional>
#include <thread>

#include "actors/links/memory_budget.hpp"
#include "tests/http/http_client.hpp"

namespace session_test {

using namespace troupe;
using test::eventually;
using test::http_client;

namespace {

constexpr std::size_t mib = 1U << 20U;
const std::string quiet = "/admin/v1/groups/quiet/command";
/// More than the socket buffers hold.
constexpr std::size_t large = 32 * mib;

/// Routes behind a socket, on one thread of their own.
class small_server {
 public:
  explicit small_server(std::uint64_t client_bytes_max, std::size_t connections_max = 100)
      : memory(std::make_shared<actors::memory_budget>(client_bytes_max)) {
    http::server_options o;
    o.client_memory = memory;
    o.body_bytes_max = 2 * large;
    o.connections_max = connections_max;
    shared_ = std::make_shared<http::serving>(std::move(o));
    const auto answer = [](const auto& call, const auto&) { call->respond({200, "done", "", {}}); };
    shared_->routes.add("PUT", "/one/small", answer);
    shared_->routes.add("PUT", "/admin/v1/groups/quiet/command", answer);
    shared_->routes.add("PUT", "/one/kept", [this](const auto& call, const auto&) {
      kept_.push_back(call);
      ++kept_count;
    });
    shared_->routes.add("GET", "/one/large", [](const auto& call, const auto&) {
      call->respond({200, std::string(large, 'x'), "", {}});
    });
    shared_->routes.add("POST", "/one/large", [](const auto& call, const auto&) {
      call->respond({200, std::string(large, 'x'), "", {}});
    });
    shared_->routes.add("PUT", "/one/held",
                        [this](const auto& call, const auto&) { held_ = call; });
    shared_->routes.add("GET", "/one/gone", [this](const auto& call, const auto&) {
      held_ = call;
      call->on_disconnect([this] {
        is_gone = true;
        throw std::runtime_error("nobody catches this");
      });
      is_waiting = true;
    });
    accept();
    thread_ = std::thread([this] { io_.run(); });
  }
  ~small_server() {
    answer_held();
    shared_->close_all();
    boost::asio::post(io_, [this] { acceptor_.close(); });
    work_.reset();
    thread_.join();
  }
  small_server(const small_server&) = delete;
  small_server& operator=(const small_server&) = delete;

  [[nodiscard]] http_client connect() const {
    return http_client(acceptor_.local_endpoint().port());
  }
  void answer_held() {
    boost::asio::post(io_, [this] {
      if (const auto call = std::exchange(held_, nullptr)) call->respond({200, "late", "", {}});
      for (const auto& call : std::exchange(kept_, {})) call->respond({200, "late", "", {}});
    });
  }

  std::shared_ptr<actors::memory_budget> memory;
  std::atomic<bool> is_waiting = false;
  std::atomic<bool> is_gone = false;
  std::atomic<int> kept_count = 0;

 private:
  void accept() {
    acceptor_.async_accept(boost::asio::make_strand(io_.get_executor()),
                           [this](auto failed, http::tcp_socket socket) {
                             if (failed) return;
                             http::serve(std::move(socket), shared_);
                             accept();
                           });
  }

  boost::asio::io_context io_{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{
      io_.get_executor()};
  boost::asio::ip::tcp::acceptor acceptor_{io_, {boost::asio::ip::address_v4::loopback(), 0}};
  std::shared_ptr<http::serving> shared_;
  http::exchange_ptr held_;
  std::vector<http::exchange_ptr> kept_;
  std::thread thread_;
};

std::string head(const std::string& method, const std::string& path, std::size_t bytes) {
  return method + ' ' + path + " HTTP/1.1\r\nHost: h\r\nContent-Length: " + std::to_string(bytes) +
         "\r\n\r\n";
}

}  // namespace

TEST_CASE("a body reserves its announced length until the response is sent") {
  small_server s(16 * mib);
  auto slow = s.connect();
  slow.write(head("PUT", "/one/held", 10 * mib));
  REQUIRE(eventually([&] { return s.memory->used_bytes() == 10 * mib; }));

  auto next = s.connect();
  const auto refused = next.send("PUT", "/one/small", std::string(5 * mib, 'x'));
  CHECK(refused.status == 429);
  CHECK(refused.body.find(R"("code":"overloaded")") != std::string::npos);
  CHECK(refused.body.find(R"("retriable":true)") != std::string::npos);
  CHECK(next.is_closed());
  CHECK(s.connect().send("PUT", "/one/small", "a few bytes").status == 200);

  slow.write(std::string(10 * mib, 'x'));
  CHECK(s.connect().send("PUT", "/one/small", std::string(5 * mib, 'x')).status == 429);
  s.answer_held();
  CHECK(eventually([&] { return s.memory->used_bytes() == 0; }));
  CHECK(s.connect().send("PUT", "/one/small", std::string(5 * mib, 'x')).status == 200);
}

TEST_CASE("small requests are served while large ones wait for memory") {
  small_server s(16 * mib);
  auto slow = s.connect();
  slow.write(head("PUT", "/one/held", 14 * mib));
  REQUIRE(eventually([&] { return s.memory->used_bytes() == 14 * mib; }));
  CHECK(s.connect().send("PUT", "/one/small", std::string(100'000, 'x')).status == 429);
  CHECK(s.connect().send("PUT", "/one/small", std::string(60'000, 'x')).status == 200);
}

TEST_CASE("a chunked body reserves memory as it arrives, and is rejected when none is left") {
  small_server s(4 * mib);
  auto c = s.connect();
  c.write("PUT /one/small HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n");
  const std::string chunk = "100000\r\n" + std::string(mib, 'x') + "\r\n";
  c.write(chunk);
  CHECK(eventually([&] { return s.memory->used_bytes() >= mib; }));
  CHECK(s.memory->used_bytes() <= 2 * mib);
  auto other = s.connect();
  other.write(head("PUT", "/one/held", 3 * mib / 2));
  REQUIRE(eventually([&] { return s.memory->used_bytes() >= 5 * mib / 2; }));
  c.write(chunk + chunk);
  CHECK(c.read_reply().status == 429);
}

TEST_CASE("a body larger than the whole budget is rejected at once") {
  small_server s(4 * mib);
  auto c = s.connect();
  c.write(head("PUT", "/one/small", 5 * mib));
  const auto refused = c.read_reply();
  CHECK(refused.status == 413);
  CHECK(refused.body.find("the body is larger than 3670016 bytes") != std::string::npos);
}

TEST_CASE("unread responses use the budget, and further large ones are rejected") {
  small_server s(large + large / 2);
  auto slow = s.connect();
  slow.write("GET /one/large HTTP/1.1\r\nHost: h\r\n\r\n");
  REQUIRE(eventually([&] { return s.memory->used_bytes() == large; }));
  CHECK(s.connect().get("/one/large").status == 429);
  // The response to a possible write must be delivered.
  CHECK(s.connect().send("POST", "/one/large").body.size() == large);
  CHECK(slow.read_reply().body.size() == large);
  CHECK(eventually([&] { return s.memory->used_bytes() == 0; }));
  CHECK(s.connect().get("/one/large").status == 200);
}

TEST_CASE("a slow body gives way to another tenant, and its client learns that it was rejected") {
  small_server s(16 * mib);
  auto slow = s.connect();
  slow.write(head("PUT", "/one/held", 14 * mib));
  REQUIRE(eventually([&] { return s.memory->used_bytes() == 14 * mib; }));
  CHECK(s.connect().send("PUT", quiet, std::string(5 * mib, 'x')).status == 200);
  REQUIRE(eventually([&] { return s.memory->used_bytes() == 0; }));
  slow.write(std::string(14 * mib, 'x'));
  CHECK(slow.read_reply().status == 429);
  CHECK(slow.is_closed());
}

TEST_CASE("an unread response gives way to another tenant, unless it is that of a write") {
  const std::string method = GENERATE("GET", "POST");
  small_server s(large + large / 4);
  auto slow = s.connect();
  slow.write(head(method, "/one/large", 0));
  REQUIRE(eventually([&] { return s.memory->used_bytes() == large; }));
  CHECK(s.connect().send("PUT", quiet, std::string(5 * mib, 'x')).status == 200);
  if (method == "POST") CHECK(slow.read_reply().body.size() == large);
  CHECK(eventually([&] { return s.memory->used_bytes() == 0; }));
}

TEST_CASE("at the limit of connections a wait gives way, and its handler is notified") {
  small_server s(mib, 2);
  auto writer = s.connect();
  writer.write(head("PUT", "/one/kept", 0));
  auto waiter = s.connect();
  waiter.write(head("GET", "/one/gone", 0));
  REQUIRE(eventually([&] { return s.kept_count == 1 && s.is_waiting; }));
  CHECK(s.connect().send("PUT", "/one/small", "x").status == 429);

  CHECK(s.connect().send("PUT", quiet, "x").status == 200);
  CHECK(waiter.read_reply().status == 429);
  CHECK(eventually([&] { return s.is_gone.load(); }));
  s.answer_held();
  CHECK(writer.read_reply().header("Connection") != "close");
}

TEST_CASE("a connection that gives way during a write closes only after the response") {
  small_server s(mib, 2);
  std::vector<http_client> writers;
  for (int i = 1; i <= 2; ++i) {
    writers.push_back(s.connect());
    writers.back().write(head("PUT", "/one/kept", 0));
    REQUIRE(eventually([&] { return s.kept_count == i; }));
  }
  CHECK(s.connect().send("PUT", quiet, "x").status == 200);
  s.answer_held();
  for (auto& writer : writers) CHECK(writer.read_reply().body == "late");
  CHECK(writers.front().is_closed());
  CHECK(writers.back().send("PUT", "/one/small", "x").status == 200);
}

TEST_CASE("an exception outside a handler closes no other connection") {
  small_server s(mib);
  auto other = s.connect();
  REQUIRE(other.send("PUT", "/one/small", "x").status == 200);
  {
    auto c = s.connect();
    c.write("GET /one/gone HTTP/1.1\r\nHost: h\r\n\r\n");
    REQUIRE(eventually([&] { return s.is_waiting.load(); }));
  }
  CHECK(eventually([&] { return s.is_gone.load(); }));
  CHECK(other.send("PUT", "/one/small", "x").status == 200);
}

}  // namespace session_test
