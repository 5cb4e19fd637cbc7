// Frames over TLS with a full socket buffer and from two threads; limits; host names. For
// rejections see tests/process/tls_ports_test.py.
#include <openssl/ssl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <catch2/catch.hpp>
#include <filesystem>
#include <string>
#include <thread>
#include <vector>

#include "actors/links/frame_connection.hpp"
#include "actors/tls/authority.hpp"
#include "actors/tls/handshakes.hpp"
#include "tests/persistence/scratch_directory.hpp"

namespace tls_test {

using namespace troupe;
using namespace std::chrono_literals;

actors::tls_ptr new_context() {
  const persistence::scratch_directory directory;
  const auto& at = directory.path();
  REQUIRE(actors::issue_certificates(at, {{"n", {"one.troupe.test", "*.pods.test", "::1"}, 1}}));
  return actors::tls_context::load({at + "/authority.pem", at + "/n.pem", at + "/n.key"}).value();
}

struct socket_pair {
  socket_pair() { REQUIRE(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()) == 0); }
  ~socket_pair() {
    for (const int end : ends) close(end);
  }
  std::array<int, 2> ends{};
};

/// A server's channel, and OpenSSL itself as its client.
struct bare_client {
  bare_client() {
    SSL_set_fd(client.get(), sockets.ends[1]);
    for (int flight = 0; flight < 2; ++flight) {
      SSL_connect(client.get());
      failed = server.shake_hands();
    }
    REQUIRE_FALSE(failed);
  }
  std::size_t read() { return server.read(boost::asio::buffer(room), failed); }

  socket_pair sockets;
  actors::tls_channel server{*new_context(), sockets.ends[0], actors::tls_port::http};
  std::shared_ptr<SSL_CTX> settings{SSL_CTX_new(TLS_client_method()), SSL_CTX_free};
  std::shared_ptr<SSL> client{SSL_new(settings.get()), SSL_free};
  boost::system::error_code failed;
  std::array<char, 64> room{};
};

TEST_CASE("a wildcard that OpenSSL would not match is not issued") {
  const persistence::scratch_directory directory;
  const std::string host = GENERATE("*.troupe-nodes", "*.troupe-nodes.", "*.my_pods.test");
  const auto issued = actors::issue_certificates(directory.path(), {{"n", {"ok.test", host}, 1}});
  REQUIRE_FALSE(issued);
  CHECK_THAT(issued.error(), Catch::Contains(host) && Catch::Contains("list each host"));
  CHECK(std::filesystem::is_empty(directory.path()));
}

TEST_CASE("a TLS client that has half-closed still receives its response") {
  bare_client c;
  SSL_write(c.client.get(), "ask", 3);
  SSL_shutdown(c.client.get());
  CHECK(c.read() == 3);
  CHECK(c.server.write(std::array{boost::asio::const_buffer("told", 4)}, c.failed) == 4);
  CHECK(SSL_read(c.client.get(), c.room.data(), 64) == 4);
  CHECK(c.server.has_buffered());
  CHECK(c.read() == 0);
  CHECK(c.failed == boost::asio::error::eof);
}

TEST_CASE("a TLS client may update its keys, but at a limited rate") {
  bare_client c;
  const int updates = GENERATE(2, 100);
  for (int i = 0; i < updates; ++i) {
    SSL_key_update(c.client.get(), SSL_KEY_UPDATE_REQUESTED);
    REQUIRE(SSL_do_handshake(c.client.get()) == 1);
  }
  c.read();
  CHECK(actors::is_tls_failure(c.failed) == (updates == 100));
}

TEST_CASE("at the limit a new TLS handshake evicts a stalled one or is rejected") {
  using actors::handshakes;
  const socket_pair oldest;
  const handshakes::clock::time_point now;
  handshakes all;
  REQUIRE(all.begin(oldest.ends[0], now));
  for (std::size_t i = 1; i < handshakes::count_max; ++i) REQUIRE(all.begin(-1, now));
  CHECK_FALSE(all.begin(-2, now));
  CHECK(all.begin(-2, now + handshakes::stalled_after));
  char none = 0;
  CHECK(recv(oldest.ends[1], &none, 1, 0) == 0);
  all.end(-2);
  CHECK(all.begin(-3, now));
  CHECK(all.begin(-4, now, {}));
}

TEST_CASE("at the limit the address with the most TLS handshakes loses its oldest") {
  using actors::handshakes;
  const socket_pair oldest;
  const handshakes::clock::time_point now;
  const auto timeout = handshakes::stalled_after;
  handshakes all;
  REQUIRE(all.begin(-1, now, timeout, "quiet"));
  REQUIRE(all.begin(oldest.ends[0], now, timeout, "noisy"));
  for (std::size_t i = 2; i < handshakes::count_max; ++i) {
    REQUIRE(all.begin(-1, now, timeout, "noisy"));
  }
  CHECK_FALSE(all.begin(-2, now, timeout, "noisy"));
  REQUIRE(all.begin(-2, now, timeout, "quiet"));
  char none = 0;
  CHECK(recv(oldest.ends[1], &none, 1, MSG_DONTWAIT) == 0);
}

/// The server echoes each frame. Nothing runs until the test polls.
struct echo {
  echo() {
    const auto tls = new_context();
    boost::asio::ip::tcp::acceptor port(io, {boost::asio::ip::address_v4::loopback(), 0});
    actors::tcp_socket near(boost::asio::make_strand(io));
    actors::tcp_socket far(boost::asio::make_strand(io));
    near.connect(port.local_endpoint());
    port.accept(far);
    const actors::frame_limits limits{codec::frame_body_bytes_max, 1h, std::nullopt};
    client = std::make_shared<actors::frame_connection>(std::move(near), limits);
    server = std::make_shared<actors::frame_connection>(std::move(far), limits);
    server->start({[this](auto, const auto& body) { server->send(frame(body.view())); }, {}, {}},
                  [tls](auto& stream, const auto& done) {
                    stream.accept(tls, actors::tls_port::peers, done);
                  });
    client->start(
        {[this](auto, const auto& body) { back.emplace_back(body.view()); }, {}, {}},
        [tls](auto& stream, const auto& done) { stream.connect(tls, "one.troupe.test", done); });
    while (server->stream().tls() == nullptr || !server->stream().tls()->peer_has_certificate()) {
      REQUIRE(io.run_one_for(1min) > 0);
    }
  }

  static std::string frame(std::string_view body) {
    return codec::encode_frame(codec::frame_kind::requests, body);
  }

  void await(std::size_t frames) {
    while (back.size() < frames && io.run_one_for(1min) > 0) {
    }
  }

  boost::asio::io_context io;
  std::shared_ptr<actors::frame_connection> client;
  std::shared_ptr<actors::frame_connection> server;
  std::vector<std::string> back;
};

TEST_CASE("over TLS exactly the accepted frames arrive, even if the socket was full") {
  echo e;
  const std::size_t bytes = GENERATE(1'000, 16'368, 100'000);
  std::vector<std::string> sent;
  for (char c = 0; e.client->try_send(echo::frame(std::string(bytes, c))); ++c) {
    sent.emplace_back(bytes, c);
  }
  for (const auto size : {1U, 20'000U, 3U, 8U << 20U, 5U}) {
    e.client->send(echo::frame(sent.emplace_back(size, 'q')));
  }
  e.await(sent.size());
  CHECK((e.back == sent));
}

TEST_CASE("over TLS one thread sends while another reads") {
  echo e;
  std::vector<std::string> sent(5'000);
  std::generate(sent.begin(), sent.end(), [n = 0]() mutable { return std::to_string(++n); });
  const std::jthread writer([&](const std::stop_token& stop) {
    for (const auto& body : sent) {
      while (!e.client->try_send(echo::frame(body)) && !stop.stop_requested()) {
        std::this_thread::yield();
      }
    }
  });
  e.await(sent.size());
  CHECK((e.back == sent));
}

TEST_CASE("a TLS certificate matches its hosts in any spelling, and no similar names") {
  const echo e;
  const auto& tls = *e.server->stream().tls();
  for (const auto* host : {"ONE.troupe.test", "one.troupe.test.", "a.pods.test", "0::1%lo"}) {
    INFO(host);
    CHECK(tls.peer_is(host));
  }
  for (const auto* host : {"", ".", "n", ".troupe.test", "pods.test", "a.b.pods.test", "::2"}) {
    INFO(host);
    CHECK_FALSE(tls.peer_is(host));
  }
}

}  // namespace tls_test
