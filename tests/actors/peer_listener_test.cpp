// The listener's side of a client's connection: how many requests it takes, and how replies leave.
// The client is a plain socket; everything runs on the test's thread.
#include "actors/links/peer_listener.hpp"

#include <malloc.h>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>
#include <catch2/catch.hpp>
#include <deque>
#include <optional>
#include <ranges>
#include <set>
#include <thread>

#include "actors/links/memory_budget.hpp"
#include "actors/links/request_backlog.hpp"
#include "codec/frame.hpp"
#include "codec/frame_reader.hpp"

using namespace troupe;
using namespace std::chrono_literals;
using boost::asio::ip::tcp;

namespace {

/// Keeps what is asked until the test answers.
struct patient_service : actors::peer_service {
  error welcome(const codec::hello&) override {
    ++welcomes;
    return refusal;
  }
  void messages(std::vector<codec::group_message>) override {}
  void requests(std::vector<codec::request> arrived,
                const std::shared_ptr<actors::reply_sink>& from) override {
    for (const auto& r : arrived) asked.push_back(r.id);
    sink = from;
    std::this_thread::sleep_for(cost);
  }
  void closed(std::uint64_t) override { ++closed_connections; }
  void answer(std::uint64_t id, std::size_t bytes) const {
    codec::request_reply r;
    r.id = id;
    r.data = raft::bytes(std::string(bytes, 'x'));
    sink->reply(r);
  }

  std::vector<std::uint64_t> asked;
  std::shared_ptr<actors::reply_sink> sink;
  error refusal;                     ///< of members; code ok: they are welcome
  std::chrono::microseconds cost{};  ///< of each call of requests()
  int welcomes = 0;
  int closed_connections = 0;
};

struct listener_rig {
  explicit listener_rig(actors::listener_options o = {}, const codec::hello& who = {}) {
    o.host = "127.0.0.1";
    listener = std::make_unique<actors::peer_listener>(io, o, service);
    REQUIRE(listener->start().empty());
    client.connect({boost::asio::ip::address_v4::loopback(), listener->port()});
    client.non_blocking(true);
    say(codec::frame_kind::hello, codec::encode(who));
    REQUIRE(run_until([&] { return greeted; }));
  }
  ~listener_rig() {
    service->sink = nullptr;  // a session, which has the service
    listener.reset();
    io.poll();
  }

  void say(codec::frame_kind kind, const std::string& body) {
    boost::asio::write(client, boost::asio::buffer(codec::encode_frame(kind, body)));
  }
  void ask(std::uint64_t first, std::uint64_t count,
           codec::request_kind kind = codec::request_kind::query, std::size_t data_bytes = 0) {
    std::string body;
    for (auto id = first; id < first + count; ++id) {
      codec::request r;
      r.id = id;
      r.kind = kind;
      r.group = group;
      r.timeout_ms = 1000;
      r.data = raft::bytes(std::string(data_bytes, 'x'));
      codec::append_request(r, body);
    }
    say(codec::frame_kind::requests, body);
  }
  /// Takes what the kernel has for the client.
  void hear() {
    boost::system::error_code failed;
    std::string piece(64U << 10U, '\0');
    while (!failed) {
      const auto n = client.read_some(boost::asio::buffer(piece), failed);
      incoming.append({piece.data(), n});
    }
    closed = closed || failed != boost::asio::error::would_block;
    for (auto next = incoming.next(codec::frame_body_bytes_max); next && *next;
         next = incoming.next(codec::frame_body_bytes_max)) {
      if ((*next)->kind == codec::frame_kind::hello_reply) {
        greeted = true;
        greeting = *codec::decode_hello_reply((*next)->body.view());
      }
      has_pong = has_pong || (*next)->kind == codec::frame_kind::pong;
      if ((*next)->kind != codec::frame_kind::replies) continue;
      const auto replies = codec::decode_replies((*next)->body);
      REQUIRE(replies);
      for (const auto& r : *replies) {
        (r.code == error_code::ok ? answered : refused).insert(r.id);
        ++heard;
      }
    }
  }
  template <class Condition>
  bool run_until(Condition&& holds) {
    // Against hanging for ever only.
    const auto end = std::chrono::steady_clock::now() + 1min;
    for (hear(); !holds(); hear()) {
      if (std::chrono::steady_clock::now() > end) return false;
      io.run_one_for(1ms);
    }
    return true;
  }
  bool run_until_asked(std::size_t requests) {
    return run_until([&] { return service->asked.size() == requests; });
  }

  boost::asio::io_context io{1};
  std::shared_ptr<patient_service> service = std::make_shared<patient_service>();
  std::unique_ptr<actors::peer_listener> listener;
  boost::asio::io_context blocking;
  tcp::socket client{blocking};
  codec::frame_reader incoming;
  std::set<std::uint64_t> answered;
  std::set<std::uint64_t> refused;
  std::size_t heard = 0;
  std::string group = "g";  ///< that is asked
  codec::hello_reply greeting;
  bool greeted = false;
  bool has_pong = false;
  bool closed = false;
};

}  // namespace

TEST_CASE(
    "of many answers that one turn gives, the first reach their client before the last exist") {
  listener_rig r;
  r.ask(1, 100);
  REQUIRE(r.run_until_asked(100));
  std::vector<std::size_t> heard;
  boost::asio::post(r.io, [&] {
    for (std::uint64_t id = 1; id <= 100; ++id) {
      r.service->answer(id, 1024);
      if (id % 25 != 0) continue;
      r.hear();
      heard.push_back(r.heard);
    }
  });
  REQUIRE(r.run_until([&] { return heard.size() == 4; }));
  CHECK(heard[0] > 0);
  CHECK(heard[1] > heard[0]);
  CHECK(heard[3] > heard[2]);
  REQUIRE(r.run_until([&] { return r.heard == 100; }));
  CHECK(r.answered.size() == 100);
}

TEST_CASE("few answers leave together, at the end of the turn") {
  listener_rig r;
  r.ask(1, 10);
  REQUIRE(r.run_until_asked(10));
  std::size_t early = 1;
  boost::asio::post(r.io, [&] {
    for (std::uint64_t id = 1; id <= 10; ++id) r.service->answer(id, 100);
    r.hear();
    early = r.heard;
  });
  REQUIRE(r.run_until([&] { return r.heard == 10; }));
  CHECK(early == 0);
}

TEST_CASE("a burst of requests keeps its order, and does not hold up a ping") {
  const std::uint64_t frames = GENERATE(1, 100);
  constexpr std::uint64_t total = 2'000;
  listener_rig r;
  r.service->cost = actors::request_backlog::turn_time;
  for (std::uint64_t i = 0; i < frames; ++i) r.ask(1 + (i * total / frames), total / frames);
  r.say(codec::frame_kind::ping, {});
  REQUIRE(r.run_until([&] { return r.has_pong; }));
  CHECK(r.service->asked.size() < total);
  REQUIRE(r.run_until_asked(total));
  CHECK(std::ranges::equal(r.service->asked, std::views::iota(std::uint64_t{1}, total + 1)));
}

TEST_CASE("the rest of a burst ends with its connection") {
  const auto memory = std::make_shared<actors::memory_budget>(64U << 20U);
  actors::listener_options o;
  o.client_memory = memory;
  listener_rig r(o);
  r.service->cost = actors::request_backlog::turn_time;
  r.ask(1, 2'000);
  r.client.shutdown(tcp::socket::shutdown_send);
  REQUIRE(r.run_until([&] { return r.service->closed_connections == 1; }));
  const auto asked = r.service->asked.size();
  CHECK(asked < 2'000);
  r.service->sink = nullptr;
  r.io.poll();
  CHECK(r.service->asked.size() == asked);
  CHECK(memory->used_bytes() == 0);
}

TEST_CASE("a client that is slow to read hears each answer once") {
  listener_rig r;
  r.ask(1, 10'000);
  REQUIRE(r.run_until_asked(10'000));
  // More than the kernel holds: what it does not take waits, and is written when it has room.
  boost::asio::post(r.io, [&] {
    for (std::uint64_t id = 1; id <= 10'000; ++id) r.service->answer(id, 2048);
  });
  REQUIRE(r.run_until([&] { return r.answered.size() == 10'000; }));
  CHECK(r.heard == 10'000);
  CHECK_FALSE(r.closed);
  r.ask(20'000, 1);
  REQUIRE(r.run_until_asked(10'001));
  r.service->answer(20'000, 1);
  CHECK(r.run_until([&] { return r.answered.contains(20'000); }));
}

TEST_CASE("a client that does not read what it asked for is cut off") {
  listener_rig r;
  r.ask(1, 100);
  REQUIRE(r.run_until_asked(100));
  for (std::uint64_t id = 1; id <= 100; ++id) {
    r.service->answer(id, 1U << 20U);
    r.io.poll();
  }
  CHECK(r.run_until([&] { return r.closed; }));
  CHECK(r.heard < 100);
}

TEST_CASE(
    "a connection has a number of unanswered requests, those of a frame beyond it are refused") {
  actors::listener_options o;
  o.requests_max = 3;
  listener_rig r(o);
  r.ask(1, 5);
  REQUIRE(r.run_until([&] { return r.heard == 2; }));
  CHECK(r.refused == std::set<std::uint64_t>{4, 5});
  CHECK(r.service->asked == std::vector<std::uint64_t>{1, 2, 3});
  r.service->answer(1, 1);
  r.ask(6, 2);
  REQUIRE(r.run_until([&] { return r.heard == 4; }));
  CHECK(r.refused == std::set<std::uint64_t>{4, 5, 7});
  CHECK(r.service->asked == std::vector<std::uint64_t>{1, 2, 3, 6});
}

TEST_CASE("a client that sends a part of a snapshot is cut off, and nothing of its frame is done") {
  listener_rig r;
  r.ask(1, 2, codec::request_kind::snapshot);
  CHECK(r.run_until([&] { return r.closed; }));
  CHECK(r.service->asked.empty());
}

TEST_CASE("what a client asks counts as memory until it is answered, and more is overloaded") {
  actors::listener_options o;
  o.client_memory = std::make_shared<actors::memory_budget>(1'000'000);
  listener_rig r(o);
  r.ask(1, 1, codec::request_kind::propose, 60'000);
  REQUIRE(r.run_until_asked(1));
  CHECK(o.client_memory->used_bytes() > 60'000);
  CHECK(o.client_memory->used_bytes() < 61'000);
  actors::memory_claim others(o.client_memory.get());
  others.hold(940'000);
  r.ask(2, 2, codec::request_kind::propose, 10'000);
  REQUIRE(r.run_until([&] { return r.heard == 2; }));
  CHECK(r.refused == std::set<std::uint64_t>{2, 3});
  r.service->answer(1, 1);
  r.service->sink = nullptr;
  REQUIRE(r.run_until([&] { return r.answered.contains(1); }));
  CHECK(o.client_memory->used_bytes() == others.bytes());
  r.ask(4, 1, codec::request_kind::propose, 10'000);
  CHECK(r.run_until_asked(2));
}

TEST_CASE("answers that a client does not read count as memory, and further reads are overloaded") {
  actors::listener_options o;
  o.client_memory = std::make_shared<actors::memory_budget>(10U << 20U);
  listener_rig r(o);
  r.ask(1, 100);
  REQUIRE(r.run_until_asked(100));
  for (std::uint64_t id = 1; id <= 100; ++id) {
    r.service->answer(id, 1U << 20U);
    r.io.poll();
    CHECK(o.client_memory->used_bytes() <= o.client_memory->bytes_max());
  }
  REQUIRE(r.run_until([&] { return r.heard == 100; }));
  CHECK(r.answered.size() > 8);
  CHECK(r.refused.size() > 50);
  CHECK_FALSE(r.closed);
  r.service->sink = nullptr;
  CHECK(r.run_until([&] { return o.client_memory->used_bytes() == 0; }));
}

namespace {

/// A listener and whoever connects to it, each with a socket of its own.
struct door {
  explicit door(std::size_t connections_max, std::size_t clients_max,
                actors::client_check check = {}) {
    actors::listener_options o;
    o.check_client = std::move(check);
    o.host = "127.0.0.1";
    o.connections_max = connections_max;
    o.clients_max = clients_max;
    o.identity.node = raft::node_id{1};
    listener = std::make_unique<actors::peer_listener>(io, o, std::make_shared<patient_service>());
    REQUIRE(listener->start().empty());
  }
  ~door() {
    listener.reset();
    io.poll();
  }

  tcp::socket& connect() {
    auto& socket = open.emplace_back(io);
    socket.connect({boost::asio::ip::address_v4::loopback(), listener->port()});
    return socket;
  }
  error_code greet(const codec::hello& said = {}, const codec::credentials& by = {}) {
    auto& socket = connect();
    boost::asio::write(socket, boost::asio::buffer(codec::encode_frame(codec::frame_kind::hello,
                                                                       codec::encode(said, by))));
    codec::frame_reader incoming;
    std::string piece(4096, '\0');
    std::optional<codec::hello_reply> answer;
    socket.async_read_some(boost::asio::buffer(piece), [&](auto, std::size_t n) {
      incoming.append({piece.data(), n});
      const auto frame = incoming.next(codec::frame_body_bytes_max);
      REQUIRE((frame && *frame));
      answer = *codec::decode_hello_reply((*frame)->body.view());
    });
    const auto end = std::chrono::steady_clock::now() + 1min;  // against hanging for ever only
    while (!answer && std::chrono::steady_clock::now() < end) io.run_one_for(1ms);
    REQUIRE(answer);
    return answer->code;
  }
  static codec::hello node(std::uint64_t id) {
    codec::hello said;
    said.node = raft::node_id{id};
    said.incarnation = 1;
    return said;
  }

  boost::asio::io_context io{1};
  std::unique_ptr<actors::peer_listener> listener;
  std::deque<tcp::socket> open;
};

TEST_CASE("a node or client of another protocol is rejected") {
  door d(4, 2);
  auto said = GENERATE(codec::hello{}, door::node(2));
  said.protocol = GENERATE(codec::protocol_version - 1, codec::protocol_version + 1);
  CHECK(d.greet(said) == error_code::invalid_argument);
}

TEST_CASE("only nodes learn birth and lineage, and ask the parts of a server") {
  const bool is_node = GENERATE(false, true);
  actors::listener_options o;
  o.identity.birth = 7;
  o.identity.lineage = {raft::group_id{8}, 9};
  codec::hello who;
  if (is_node) who.node = raft::node_id{2};
  listener_rig r(o, who);
  CHECK(r.greeting.birth == (is_node ? 7 : 0));
  CHECK(r.greeting.lineage == (is_node ? o.identity.lineage : codec::lineage{}));
  r.group = "#addresses";
  r.ask(1, 1, codec::request_kind::query_local);
  r.ask(2, 1, codec::request_kind::propose);
  r.group = "g";
  r.ask(3, 1);
  REQUIRE(r.run_until([&] { return r.service->asked.size() + r.refused.size() == 3; }));
  CHECK(r.refused.size() == (is_node ? 0 : 2));
  CHECK(r.service->asked.back() == 3);
}

}  // namespace

TEST_CASE("where clients are asked who they are, nodes are not, and both come later or never") {
  std::vector<std::string> addresses;
  std::function<void()> late;
  door d(4, 4, [&](const auto& said, const auto& address, auto done) {
    addresses.push_back(address);
    const bool is_right = said.user == "ann" && said.secret == "pw";
    late = [done, is_right] {
      done(is_right ? error{} : error{error_code::refused, "who is that?", {}});
    };
    boost::asio::post(d.io, [&late] { late(); });
  });
  CHECK(d.greet() == error_code::refused);
  CHECK(d.greet({}, {"ann", "guess"}) == error_code::refused);
  CHECK(d.greet({}, {"ann", "pw"}) == error_code::ok);
  CHECK(d.greet(door::node(2)) == error_code::ok);
  CHECK(addresses == std::vector<std::string>(3, "127.0.0.1"));
  late = nullptr;  // it holds a connection
}

namespace {

/// A further client of a rig's listener.
struct second_client {
  explicit second_client(listener_rig& of) : rig(of) {
    socket.connect({boost::asio::ip::address_v4::loopback(), rig.listener->port()});
    say(codec::frame_kind::hello, codec::encode(codec::hello{}));
  }
  void say(codec::frame_kind kind, const std::string& body) {
    boost::asio::write(socket, boost::asio::buffer(codec::encode_frame(kind, body)));
  }
  /// Waits until the service has the request.
  void ask(const std::string& group, codec::request_kind kind = codec::request_kind::query) {
    codec::request r;
    r.id = 1'000;
    r.kind = kind;
    r.group = group;
    r.timeout_ms = 1000;
    std::string body;
    codec::append_request(r, body);
    say(codec::frame_kind::requests, body);
    REQUIRE(rig.run_until_asked(rig.service->asked.size() + 1));
  }

  listener_rig& rig;
  tcp::socket socket{rig.blocking};
};

}  // namespace

TEST_CASE("a client beyond the limit is rejected until another of its tenant leaves") {
  actors::listener_options o;
  o.clients_max = 1;
  listener_rig r(o);
  second_client first(r);
  first.ask("g");
  r.ask(1, 1);
  REQUIRE(r.run_until([&] { return r.refused.contains(1); }));
  first.socket.close();
  REQUIRE(r.run_until([&] { return r.service->closed_connections == 1; }));
  r.ask(2, 1);
  CHECK(r.run_until_asked(2));
}

TEST_CASE("a client that gives way keeps its connection until its write has a reply") {
  actors::listener_options o;
  o.clients_max = 3;
  listener_rig r(o);
  r.ask(1, 1, codec::request_kind::propose);
  REQUIRE(r.run_until_asked(1));
  const auto writer = r.service->sink;
  // Its tenant's other connections write too, or they would go first.
  std::deque<second_client> others;
  for (int i = 0; i < 2; ++i) others.emplace_back(r).ask("g", codec::request_kind::propose);
  others.emplace_back(r).ask("quiet");

  r.io.poll();
  r.ask(2, 1, codec::request_kind::propose);
  REQUIRE(r.run_until([&] { return r.refused.contains(2); }));
  CHECK_FALSE(r.closed);
  r.service->sink = writer;
  r.service->answer(1, GENERATE(std::size_t{1}, std::size_t{8} << 20U));
  REQUIRE(r.run_until([&] { return r.closed; }));
  CHECK(r.answered.contains(1));
}

TEST_CASE("clients leave room for the other nodes") {
  door d(4, 4);
  for (int i = 0; i < 20; ++i) CHECK(d.greet() == error_code::ok);
  CHECK(d.greet(door::node(2)) == error_code::ok);
}

TEST_CASE("a node finds its place though others that say nothing have taken all of them") {
  door d(4, 4);
  for (int i = 0; i < 3; ++i) CHECK(d.greet() == error_code::ok);
  for (int i = 0; i < 10; ++i) d.connect();
  CHECK(d.greet(door::node(2)) == error_code::ok);
}

TEST_CASE("an idle client costs at most 16 KiB") {
  constexpr std::size_t clients = 100;
  door d(1000, 1000);
  REQUIRE(d.greet() == error_code::ok);
  const auto in_use = [] {
#if __GLIBC_PREREQ(2, 33)
    const auto all = mallinfo2();
#else
    const auto all = mallinfo();
#endif
    return all.uordblks + all.hblkhd;
  };
  const auto before = in_use();
  for (std::size_t i = 0; i < clients; ++i) REQUIRE(d.greet() == error_code::ok);
  CHECK((in_use() - before) / clients <= 16U << 10U);
}

TEST_CASE("a member that left is disconnected, and hears why when it comes back") {
  codec::hello member;
  member.node = raft::node_id{2};
  listener_rig r({}, member);
  r.listener->review_members();
  r.io.run_for(1500ms);
  CHECK(r.service->welcomes == 1);  // a silent one may be dead, and replaced by now
  r.say(codec::frame_kind::ping, {});
  REQUIRE(r.run_until([&] { return r.service->welcomes == 2; }));
  CHECK_FALSE(r.closed);
  r.service->refusal = {error_code::unknown_peer, "node 2 is no member", {}};
  r.listener->review_members();
  r.io.run_for(1500ms);
  r.say(codec::frame_kind::ping, {});
  CHECK(r.run_until([&] { return r.closed; }));
}

TEST_CASE("a node comes back with a new or an older directory, though that counts fewer starts") {
  door d(100, 100);
  auto said = door::node(2);
  said.birth = 7;
  said.incarnation = 5;
  CHECK(d.greet(said) == error_code::ok);
  said.incarnation = 3;
  CHECK(d.greet(said) == error_code::invalid_argument);  // the later start is connected
  SECTION("a new one") {
    said.birth = 8;
    said.incarnation = 1;
    CHECK(d.greet(said) == error_code::ok);
  }
  SECTION("an older one") {
    d.open.front().close();
    // As soon as the listener has noticed.
    while (d.greet(said) != error_code::ok) {
    }
  }
}
