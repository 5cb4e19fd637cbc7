// Parsing and formatting host:port.
#include "codec/address.hpp"

#include <catch2/catch.hpp>

namespace address_test {

using namespace troupe::codec;

TEST_CASE("an IPv6 host is parsed without brackets and formatted with them") {
  struct row {
    const char* text;
    const char* host;
    const char* port;
  };
  const row rows[] = {{"127.0.0.1:7101", "127.0.0.1", "7101"},
                      {"node-1.example:0", "node-1.example", "0"},
                      {"[::1]:7101", "::1", "7101"},
                      {"[fe80::1%eth0]:65535", "fe80::1%eth0", "65535"}};
  for (const auto& r : rows) {
    INFO(r.text);
    const auto at = split_address(r.text);
    REQUIRE(at);
    CHECK(at->host == r.host);
    CHECK(at->port == r.port);
    CHECK(join_address(at->host, at->port) == r.text);
  }
}

TEST_CASE("an address with a missing host, port or bracket is rejected") {
  for (const auto* text : {"", ":", "host", "host:", ":7101", "host:65536", "host:-1", "host:1x",
                           "::1", "[::1]", "[::1", "[::1]7101", "[::1:7101", "::1]:7101", "[]:7101",
                           "[host]:7101", "2001:db8::1", "1:2:3:4:5:6:7:8", "http://host:7101"}) {
    INFO(text);
    CHECK_FALSE(split_address(text));
  }
}

TEST_CASE("an IPv6 address without brackets is accepted if its port is unambiguous") {
  const auto at = split_address("::1:7101");
  REQUIRE(at);
  CHECK(at->host == "::1");
  CHECK(at->port == "7101");
}

TEST_CASE("brackets are added only once") {
  CHECK(with_brackets("::1") == "[::1]");
  CHECK(with_brackets("[::1]") == "[::1]");
  CHECK(with_brackets("host") == "host");
  CHECK(without_brackets("[::1]") == "::1");
  CHECK(without_brackets("host") == "host");
}

}  // namespace address_test
