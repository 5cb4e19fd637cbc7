// connections: TCP connections to a server, and a closed loop over them on one thread. Independent
// of the protocol.
#pragma once

#include <algorithm>
#include <boost/asio/connect.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <deque>
#include <stdexcept>

#include "bench/durable/closed_loop.hpp"
#include "codec/address.hpp"

namespace troupe::bench {

namespace asio = boost::asio;
using asio::ip::tcp;

inline tcp::socket connect_to(asio::io_context& io, const std::string& endpoint) {
  const auto address = codec::split_address(endpoint);
  if (!address) throw std::runtime_error("--endpoints: expected host:port");
  tcp::socket socket(io);
  asio::connect(socket, tcp::resolver(io).resolve(address->host, address->port));
  socket.set_option(tcp::no_delay(true));
  return socket;
}

/// Runs one Caller per client, or per batch of them. `greet` prepares each connection before the
/// clock starts.
template <class Caller>
measurements run_callers(const call_settings& settings, const auto& protocol, const auto& greet) {
  const auto batch = std::max<std::size_t>(settings.batch, 1);
  if (settings.clients % batch != 0) throw std::runtime_error("--batch must divide --clients");
  asio::io_context io(1);
  std::vector<tcp::socket> sockets;
  for (std::size_t i = 0; i < settings.clients / batch; ++i) {
    greet(sockets.emplace_back(connect_to(io, settings.endpoints.front())));
  }
  closed_loop loop(settings);
  std::deque<Caller> callers;
  for (auto& socket : sockets) {
    callers.emplace_back(std::move(socket), protocol, loop, callers.size()).send_next();
  }
  while (io.run_one_for(std::chrono::minutes(1)) > 0) {
  }
  if (!io.stopped()) loop.fail("no response within a minute");
  return loop.finish();
}

}  // namespace troupe::bench
