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

/// Where this machine can listen; one without IPv6 leaves that out.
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

TEST_CASE("a name is listened at everywhere that it stands for, with one port") {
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

TEST_CASE("a port that is taken at one address of a name is not opened at the others either") {
  boost::asio::io_context io;
  const auto found = look_up("localhost").found;
  tcp::acceptor taken(io, {*usable(found).rbegin(), 0});
  const auto port = taken.local_endpoint().port();
  const auto opened = listen_everywhere(io.get_executor(), "localhost", port);
  REQUIRE_FALSE(opened);
  CHECK(opened.error().why == boost::asio::error::address_in_use);
}

TEST_CASE("what cannot be listened at says why") {
  boost::asio::io_context io;
  const auto nobodys = listen_everywhere(io.get_executor(), "192.0.2.1", 0);  // RFC 5737
  REQUIRE_FALSE(nobodys);
  CHECK(nobodys.error().unresolved.empty());
  CHECK(nobodys.error().why == boost::system::errc::address_not_available);
  const auto no_address = listen_everywhere(io.get_executor(), "1:2", 0);
  REQUIRE_FALSE(no_address);
  CHECK(no_address.error().unresolved == "'1:2' is not a valid address");
}

}  // namespace listening_test
