// The calls of a client, without a socket.
#include "nacos/grpc/wire/h2_session.hpp"

#include <catch2/catch.hpp>

#include "nacos/grpc/wire/message_framing.hpp"
#include "tests/nacos/grpc/h2_client.hpp"

namespace h2_session_test {

using namespace std::chrono_literals;
using namespace troupe;
using namespace troupe::grpc;
using test::h2_client;
using kind = arrival::kind;

namespace {

message said(const std::string& type) {
  return {type, "{}", {}, {}};
}

/// A client and a session, with a manual clock.
struct connected {
  explicit connected(h2_limits limits = {}, std::uint64_t memory = 64U << 20U)
      : incoming(memory, nullptr), session(limits, incoming) {}

  /// Runs until neither side has output.
  void exchange() {
    for (;;) {
      const auto there = client.take_bytes();
      if (!there.empty()) session.receive(there, now);
      std::string back;
      session.write_to(back, SIZE_MAX);
      client.put_bytes(back);
      if (there.empty() && back.empty()) return;
    }
  }
  std::vector<arrival> arrivals() {
    exchange();
    return session.take_arrivals();
  }
  outgoing out(const message& m) const { return {encode_message(m), {}, now}; }
  h2_client::call open_stream() {
    const auto id = client.open(test::stream_path);
    client.send(id, encode_message(said("ConnectionSetupRequest")));
    REQUIRE(arrivals().size() == 1);
    return id;
  }

  client_memory incoming;
  h2_session session;
  h2_client client;
  h2_session::time_point now{1h};
};

std::vector<kind> kinds_of(const std::vector<arrival>& all) {
  std::vector<kind> kinds;
  kinds.reserve(all.size());
  for (const auto& a : all) kinds.push_back(a.what);
  return kinds;
}

bool is_error(const test::h2_reply& r) {
  return r.status() == "0" && r.messages().size() == 1 &&
         r.messages().front().type == "ErrorResponse";
}

}  // namespace

TEST_CASE("a request is answered with one message and status 0") {
  connected both;
  const auto call = both.client.ask(said("ServerCheckRequest"));
  const auto arrived = both.arrivals();
  REQUIRE(kinds_of(arrived) == std::vector{kind::requested});
  CHECK(arrived.front().said == said("ServerCheckRequest"));
  both.session.answer(arrived.front().call, both.out(said("ServerCheckResponse")));
  both.exchange();
  const auto& reply = both.client.reply(call);
  CHECK(reply.headers.at(":status") == "200");
  CHECK(reply.headers.at("content-type") == "application/grpc");
  CHECK(reply.messages() == std::vector{said("ServerCheckResponse")});
  CHECK(reply.status() == "0");
  CHECK(reply.closed == NGHTTP2_NO_ERROR);
}

TEST_CASE("a response with a separate body is written in frames, pausing at the goal") {
  constexpr std::size_t frame_bytes = 16U << 10U;
  connected both;
  const auto call = both.client.ask(said("ConfigQueryRequest"));
  auto response = said("ConfigQueryResponse");
  response.body.assign(frame_bytes, 'x');
  const auto filled = 3 * frame_bytes - encode_message_head(response).size();
  response.body.resize(filled + GENERATE(-1, 0, 1), 'y');
  both.session.answer(both.arrivals().at(0).call,
                      {encode_message_head(response), {}, both.now, response.body});
  std::string first;
  both.session.write_to(first, frame_bytes);
  CHECK(first.size() >= frame_bytes);
  CHECK(first.size() < 2 * frame_bytes);
  both.client.put_bytes(first);
  both.exchange();
  CHECK(both.client.reply(call).messages() == std::vector{response});
  CHECK(both.client.reply(call).status() == "0");
}

TEST_CASE("a request is not dispatched until the client has finished sending") {
  connected both;
  const auto call = both.client.open(test::unary_path);
  both.client.send(call, encode_message(said("HealthCheckRequest")));
  CHECK(both.arrivals().empty());
  both.client.finish(call);
  CHECK(both.arrivals().size() == 1);
}

TEST_CASE("the first message of a stream comes before requests that arrive with it") {
  connected both;
  both.client.ask(said("InstanceRequest"));
  const auto stream = both.client.open(test::stream_path);
  both.client.send(stream, encode_message(said("ConnectionSetupRequest")));
  both.client.send(stream, encode_message(said("SetupAckResponse")));
  const auto arrived = both.arrivals();
  REQUIRE(kinds_of(arrived) == std::vector{kind::streamed, kind::requested, kind::streamed});
  CHECK(arrived.front().said.type == "ConnectionSetupRequest");
}

TEST_CASE("pushes keep their order, and pushes after the end of the stream are dropped") {
  connected both;
  const auto stream = both.open_stream();
  for (const auto* type : {"A", "B", "C"}) both.session.push(both.out(said(type)));
  both.exchange();
  both.session.push(both.out(said("D")));
  both.session.end_stream(call_status::unavailable);
  both.session.push(both.out(said("E")));
  CHECK(kinds_of(both.arrivals()) == std::vector{kind::stream_ended});
  const auto& reply = both.client.reply(stream);
  CHECK(reply.messages() == std::vector{said("A"), said("B"), said("C")});
  CHECK(reply.status() == "14");
  CHECK(reply.closed == NGHTTP2_NO_ERROR);
  CHECK_FALSE(both.client.received_goaway());
}

TEST_CASE("the end of a stream is reported once, whichever side ends it") {
  connected both;
  const auto stream = both.open_stream();
  SECTION("the client is done") {
    both.client.finish(stream);
    CHECK(kinds_of(both.arrivals()) == std::vector{kind::stream_ended});
    CHECK(both.client.reply(stream).status() == "0");
  }
  SECTION("the client cancels") {
    both.client.reset(stream);
    CHECK(kinds_of(both.arrivals()) == std::vector{kind::stream_ended});
  }
  CHECK_FALSE(both.session.is_spent());
  CHECK(both.arrivals().empty());
}

TEST_CASE("a connection allows only one stream in its lifetime") {
  connected both;
  const auto first = both.open_stream();
  const auto beside = both.client.open(test::stream_path);
  CHECK(both.arrivals().empty());
  CHECK(both.client.reply(beside).status() == "9");
  CHECK_FALSE(both.session.is_spent());
  both.client.reset(first);
  both.exchange();
  const auto after = both.client.open(test::stream_path);
  both.exchange();
  CHECK(both.client.reply(after).status() == "14");
  CHECK(both.session.is_spent());
}

TEST_CASE("unsupported calls get the status UNIMPLEMENTED") {
  connected both;
  const auto unknown = both.client.open("/Request/other");
  const auto compressed = both.client.open(test::unary_path);
  both.client.send(compressed, std::string_view("\1\0\0\0\1x", 6));
  both.client.finish(compressed);
  CHECK(both.arrivals().empty());
  CHECK(both.client.reply(unknown).status() == "12");
  CHECK(both.client.reply(compressed).status() == "12");
}

TEST_CASE("a request that is not one complete message is rejected") {
  connected both;
  const auto one = encode_message(said("A"));
  for (const auto& bytes : {std::string(), one.substr(0, 3), one.substr(0, 9), one + one,
                            std::string("\0\0\0\0\1\xff", 6)}) {
    const auto call = both.client.open(test::unary_path);
    both.client.send(call, bytes);
    both.client.finish(call);
    CHECK(both.arrivals().empty());
    CHECK(both.client.reply(call).status() == "13");
  }
}

TEST_CASE("a request that is too large gets a response that clients understand") {
  h2_limits limits;
  limits.message_bytes_max = 100'000;
  connected both(limits, 50'000);
  for (const std::size_t size : {60'000, 110'000}) {
    const auto call = both.client.ask({"ConfigPublishRequest", std::string(size, 'x'), {}, {}});
    CHECK(both.arrivals().empty());
    CHECK(is_error(both.client.reply(call)));
    CHECK(both.incoming.used_bytes() == 0);
  }
}

TEST_CASE("memory of a request is held until it is answered") {
  connected both;
  both.client.ask({"ConfigPublishRequest", std::string(60'000, 'x'), {}, {}});
  auto arrived = both.arrivals();
  CHECK(both.incoming.used_bytes() >= 60'000);
  arrived.clear();
  CHECK(both.incoming.used_bytes() == 0);
}

TEST_CASE("calls that were cancelled count until they are answered") {
  h2_limits limits;
  limits.calls_max = 2;
  connected both(limits);
  std::vector<arrival> in_work;
  for (int i = 0; i < 2; ++i) {
    const auto call = both.client.ask(said("InstanceRequest"));
    for (auto& a : both.arrivals()) in_work.push_back(std::move(a));
    both.client.reset(call);
  }
  REQUIRE(in_work.size() == 2);
  const auto third = both.client.ask(said("InstanceRequest"));
  CHECK(both.arrivals().empty());
  CHECK(is_error(both.client.reply(third)));
  both.session.answer(in_work.front().call, both.out(said("InstanceResponse")));
  both.client.ask(said("InstanceRequest"));
  CHECK(both.arrivals().size() == 1);
}

TEST_CASE("oversized headers fail only their own call") {
  connected both;
  const auto call = both.client.open(
      test::unary_path, {{"a", std::string(9'000, 'x')}, {"b", std::string(9'000, 'x')}});
  both.exchange();
  CHECK(both.client.reply(call).closed == NGHTTP2_ENHANCE_YOUR_CALM);
  both.client.ask(said("HealthCheckRequest"));
  CHECK(both.arrivals().size() == 1);
}

TEST_CASE("a client may ping indefinitely without sending anything else") {
  connected c;
  c.open_stream();
  for (int i = 0; i < 5'000; ++i) {
    c.client.ping();
    c.exchange();
    c.now += 10s;
    REQUIRE(c.session.keep_time(c.now));
  }
  CHECK_FALSE(c.client.received_goaway());
  CHECK_FALSE(c.session.is_over());
}

TEST_CASE("a client that floods cancellations gets GOAWAY") {
  connected both;
  // The limit is a burst of 2,000 plus 100 per elapsed second.
  for (int i = 0; i < 50'000 && !both.client.received_goaway(); ++i) {
    const auto call = both.client.open(test::unary_path);
    both.exchange();  // otherwise the server would not see the call
    both.client.reset(call);
    both.exchange();
  }
  CHECK(both.client.received_goaway());
  CHECK(both.session.is_over());
}

TEST_CASE("a stalled request is aborted, and a stalled stream ends its connection") {
  connected both;
  const auto half = encode_message(said("InstanceRequest")).substr(0, 9);
  const auto call = both.client.open(test::unary_path);
  both.client.send(call, half);
  both.exchange();
  both.now += 60s;
  CHECK(both.session.keep_time(both.now));
  both.exchange();
  CHECK_FALSE(both.client.reply(call).closed);
  both.now += 1s;
  CHECK(both.session.keep_time(both.now));
  both.exchange();
  CHECK(both.client.reply(call).closed == NGHTTP2_CANCEL);

  const auto stream = both.open_stream();
  both.now += 1h;
  CHECK(both.session.keep_time(both.now));
  both.client.send(stream, half);
  both.exchange();
  both.now += 61s;
  CHECK_FALSE(both.session.keep_time(both.now));
}

TEST_CASE("a client that does not read in time is disconnected") {
  connected both;
  both.open_stream();
  // More than a client's initial flow-control windows.
  both.session.push(both.out({"A", std::string(100'000, 'x'), {}, {}}));
  std::string unread;
  both.session.write_to(unread, SIZE_MAX);
  both.now += 60s;
  CHECK(both.session.keep_time(both.now));
  both.now += 1s;
  CHECK_FALSE(both.session.keep_time(both.now));
}

TEST_CASE("input that is not HTTP/2 ends the session") {
  connected both;
  both.session.receive("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", both.now);
  CHECK(both.session.is_over());
}

}  // namespace h2_session_test
