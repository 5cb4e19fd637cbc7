#include "codec/same_address.hpp"

#include <catch2/catch.hpp>
#include <utility>

TEST_CASE("spellings of one address are the same address") {
  for (const auto& [a, b] : {std::pair{"Node-2.Example.com.:7101", "node-2.example.com:07101"},
                             {"localhost:7101", "127.0.0.1:7101"},
                             {"LOCALHOST.:7101", "[::1]:7101"},
                             {"a.localhost:7101", "localhost:7101"},
                             {"127.1:7101", "0x7f000001:7101"},
                             {"0.0.0.0:7101", "127.0.0.1:7101"},
                             {"[::ffff:192.0.2.2]:7101", "192.0.2.2:7101"},
                             {"[2001:DB8:0:0::2]:7101", "2001:db8::2:7101"}}) {
    CAPTURE(a, b);
    CHECK(troupe::codec::is_same_address(a, b));
    CHECK(troupe::codec::is_same_address(b, a));
  }
}

TEST_CASE("addresses that may reach different sockets are not the same") {
  for (const auto& [a, b] : {std::pair{"node-2:7101", "node-2:7102"},
                             {"node-2:7101", "node-2.example.com:7101"},
                             {"127.0.0.1:7101", "[::1]:7101"},
                             {"localhost:7101", "127.0.0.2:7101"},
                             {"[fe80::1%eth0]:7101", "[fe80::1%eth1]:7101"},
                             {"", "node-2:7101"}}) {
    CAPTURE(a, b);
    CHECK_FALSE(troupe::codec::is_same_address(a, b));
  }
}

TEST_CASE("an address is local only if it cannot resolve to another machine") {
  for (const auto* address : {"localhost:1", "127.0.0.9:1", "[::1]:1", "[::]:1", "2130706433:1"}) {
    CHECK(troupe::codec::is_local_address(address));
  }
  for (const auto* address : {"127.example.com:1", "192.0.2.1:1", "localhost.example.com:1", ""}) {
    CHECK_FALSE(troupe::codec::is_local_address(address));
  }
}
