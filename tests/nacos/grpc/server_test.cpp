// Clients over TCP.
#include "nacos/grpc/server.hpp"

#include <catch2/catch.hpp>
#include <deque>

#include "actors/links/memory_budget.hpp"
#include "tests/nacos/grpc/running_grpc.hpp"

namespace grpc_server_test {

using namespace std::chrono_literals;
using namespace troupe;
using grpc::message;
using test::grpc_client;
using test::running_grpc;

namespace {

message said(const std::string& type) {
  return {type, "{}", {}, {}};
}

std::vector<std::string> types_of(const std::vector<message>& all) {
  std::vector<std::string> types;
  types.reserve(all.size());
  for (const auto& m : all) types.push_back(m.type);
  return types;
}

}  // namespace

TEST_CASE("a client's requests and stream share one link") {
  running_grpc node;
  grpc_client client(node.server.port());
  client.open_stream();
  const auto link = node.events->link();
  CHECK(link->remote_ip() == "127.0.0.1");
  CHECK(link->remote_port() == client.port());
  CHECK(link->id() == "1700000000000_127.0.0.1_" + std::to_string(client.port()) + "_7");
  CHECK(client.ask(said("ServerCheckRequest")).client_ip == link->id());
  grpc_client other(node.server.port());
  CHECK(other.ask(said("ServerCheckRequest")).client_ip != link->id());
  CHECK(node.server.connections() == 2);
}

TEST_CASE("pushes from any thread arrive in order") {
  running_grpc node;
  grpc_client client(node.server.port());
  const auto stream = client.open_stream();
  const auto link = node.events->link();
  std::vector<std::string> types;
  for (int i = 0; i < 500; ++i) {
    types.push_back(std::to_string(i));
    REQUIRE(link->push(said(types.back())));
  }
  const auto& reply = client.h2.reply(stream);
  REQUIRE(client.until([&] { return reply.messages().size() == types.size(); }));
  CHECK(types_of(reply.messages()) == types);
}

TEST_CASE("a push fails without a stream") {
  running_grpc node;
  grpc_client client(node.server.port());
  const auto stream = client.open_stream();
  const auto link = node.events->link();
  client.h2.finish(stream);
  client.until([&] { return client.h2.reply(stream).closed.has_value(); });
  CHECK(node.events->has_ended());
  CHECK_FALSE(link->push(said("NotifySubscriberRequest")));
}

TEST_CASE("a request that its handler drops gets an error") {
  running_grpc node;
  grpc_client client(node.server.port());
  for (const auto* type : {"Drop", "Throw"}) {
    const auto answer = client.ask(said(type));
    CHECK(answer.type == "ErrorResponse");
    CHECK(answer.body.find(R"("errorCode":500)") != std::string::npos);
  }
}

TEST_CASE("closing a connection ends its stream first and sends no GOAWAY") {
  running_grpc node;
  grpc_client client(node.server.port());
  const auto stream = client.open_stream();
  SECTION("by the handler") {
    node.events->link()->end();
  }
  SECTION("within a request") {
    client.h2.ask(said("End"));
  }
  SECTION("with the server") {
    node.server.stop();
  }
  CHECK(client.until_closed());
  CHECK(client.h2.reply(stream).status() == "14");
  CHECK_FALSE(client.h2.received_goaway());
  CHECK(node.events->has_ended());
}

TEST_CASE("the stream ends when the client disconnects") {
  running_grpc node;
  grpc_client client(node.server.port());
  client.open_stream();
  const auto link = node.events->link();
  client.close();
  CHECK(node.events->has_ended());
  CHECK_FALSE(link->push(said("NotifySubscriberRequest")));
}

TEST_CASE("an idle client is pinged, and disconnected if it does not respond") {
  grpc::server_options options;
  options.silence_max = 1s;
  running_grpc node(options);
  grpc_client client(node.server.port());
  client.open_stream();
  REQUIRE(client.until([&] { return client.h2.pings() == 2; }));
  CHECK(client.ask(said("HealthCheckRequest")).type == "HealthCheckRequest");
  CHECK(node.events->has_ended());  // the client is idle from here on
}

TEST_CASE("an active client is not disconnected while the node is stalled") {
  grpc::server_options options;
  options.silence_max = 600ms;
  running_grpc node(options);
  grpc_client client(node.server.port());
  client.open_stream();
  grpc_client first(node.server.port());
  grpc_client second(node.server.port());
  const auto keeps_one = first.h2.ask(said("Stand"));
  const auto keeps_other = second.h2.ask(said("Stand"));
  first.until([] { return true; });
  second.until([] { return true; });
  CHECK(client.ask(said("HealthCheckRequest")).type == "HealthCheckRequest");
  CHECK(first.until([&] { return first.h2.reply(keeps_one).closed.has_value(); }));
  CHECK(second.until([&] { return second.h2.reply(keeps_other).closed.has_value(); }));
  CHECK(client.ask(said("HealthCheckRequest")).type == "HealthCheckRequest");
}

TEST_CASE("a connection that sends nothing is closed") {
  grpc::server_options options;
  options.first_bytes_timeout = 10ms;
  running_grpc node(options);
  boost::asio::io_context io;
  boost::asio::ip::tcp::socket mute(io);
  mute.connect({boost::asio::ip::address_v4::loopback(), node.server.port()});
  char byte = 0;
  boost::system::error_code failure;
  mute.read_some(boost::asio::buffer(&byte, 1), failure);
  CHECK(failure == boost::asio::error::eof);
}

TEST_CASE("pushes are rejected while too much is unread, and none is lost") {
  grpc::server_options options;
  options.outgoing_bytes_max = 1U << 20U;
  options.client_memory = std::make_shared<actors::memory_budget>(1U << 30U);
  running_grpc node(options);
  grpc_client client(node.server.port());
  const auto stream = client.open_stream();
  const auto link = node.events->link();
  std::size_t taken = 0;
  while (link->push({"NotifySubscriberRequest", std::string(10'000, ' '), {}, {}})) {
    REQUIRE(++taken < 10'000);
  }
  CHECK(options.client_memory->used_bytes() > 0);
  const auto& reply = client.h2.reply(stream);
  REQUIRE(client.until([&] { return reply.messages().size() == taken; }));
  CHECK(client.until([&] { return options.client_memory->used_bytes() == 0; }));
  CHECK(link->push(said("NotifySubscriberRequest")));
}

TEST_CASE("a response that exceeds the memory limit becomes an error") {
  grpc::server_options options;
  options.client_memory = std::make_shared<actors::memory_budget>(1U << 20U);
  running_grpc node(options);
  grpc_client client(node.server.port());
  // The echo needs the same amount again while the request is still held.
  CHECK(client.ask({"Large", std::string(600'000, ' '), {}, {}}).type == "ErrorResponse");
  CHECK(client.ask({"Small", std::string(300'000, ' '), {}, {}}).type == "Small");
  CHECK(client.until([&] { return options.client_memory->used_bytes() == 0; }));
}

TEST_CASE("at the limit of connections only the tenant that has the most loses one") {
  grpc::server_options options;
  options.connections_max = 2;
  running_grpc node(options);
  std::deque<grpc_client> clients;
  const auto connect = [&](std::string_view namespace_id) {
    clients.emplace_back(node.server.port()).open_stream();
    const auto link = node.events->link(clients.size());
    // Its response shows that the connection has noted its stream.
    clients.back().ask(said("ServerCheckRequest"));
    return link->take_slot("", namespace_id);
  };
  CHECK(connect("noisy"));
  CHECK(connect("noisy"));
  CHECK_FALSE(connect("noisy"));
  CHECK(connect("quiet"));
  CHECK(clients[0].until_closed());
  CHECK(clients[1].ask(said("ServerCheckRequest")).type == "ServerCheckRequest");
}

TEST_CASE("a bind error names the gRPC port and its setting") {
  running_grpc node;
  boost::asio::io_context io;
  grpc::server_options options;
  options.port = node.server.port();
  grpc::server second(io, options, node.events);
  const auto started = second.start();
  REQUIRE_FALSE(started);
  CHECK(started.error().message == "--grpc 127.0.0.1:" + std::to_string(options.port) +
                                       ": the port is in use by another process; stop it or "
                                       "choose another port");
}

}  // namespace grpc_server_test
