// Listening at every address of a host.
#include "actors/links/listening.hpp"

#include <boost/asio/io_context.hpp>
#include <catch2/catch.hpp>
#include <set>

#include "actors/links/name_lookup.hpp"

namespace listening_test {

using namespace troupe::actors;
using boost::asio::ip::address;
using boost::asio::ip::tcp;

namespace {

/// The addresses that this machine can listen on; it may have no IPv6.
std::set<address> usable(const std::vector<address>& found) {
  boost::asio::io_context io;
  std::set<address> all;
  for (const auto& a : found) {
    tcp::acceptor probe(io);
    boost::system::error_code failed;
    probe.open(a.is_v6() ? tcp::v6() : tcp::v4(), failed);
    if (!failed) probe.bind({a, 0}, failed);
    if (!failed) all.insert(a);
  }
  return all;
}

}  // namespace

TEST_CASE("a host name is bound on all its addresses, with one port") {
  boost::asio::io_context io;
  const auto opened = listen_everywhere(io.get_executor(), "localhost", 0);
  REQUIRE(opened);
  std::set<address> at;
  std::set<std::uint16_t> ports;
  for (const auto& socket : *opened) {
    at.insert(socket.local_endpoint().address());
    ports.insert(socket.local_endpoint().port());
  }
  CHECK(at == usable(look_up("localhost").found));
  CHECK(ports.size() == 1);
}

TEST_CASE("a port in use on one address of a name is not opened on the others") {
  boost::asio::io_context io;
  const auto found = look_up("localhost").found;
  tcp::acceptor taken(io, {*usable(found).rbegin(), 0});
  const auto port = taken.local_endpoint().port();
  const auto opened = listen_everywhere(io.get_executor(), "localhost", port);
  REQUIRE_FALSE(opened);
  CHECK(opened.error().why == boost::asio::error::address_in_use);
}

TEST_CASE("a failure to listen reports the reason") {
  boost::asio::io_context io;
  const auto foreign = listen_everywhere(io.get_executor(), "192.0.2.1", 0);  // RFC 5737
  REQUIRE_FALSE(foreign);
  CHECK(foreign.error().unresolved.empty());
  CHECK(foreign.error().why == boost::system::errc::address_not_available);
  const auto no_address = listen_everywhere(io.get_executor(), "1:2", 0);
  REQUIRE_FALSE(no_address);
  CHECK(no_address.error().unresolved == "'1:2' is not a valid address");
}

}  // namespace listening_test
