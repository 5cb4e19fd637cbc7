// What requests between nodes carry for channels: their mark, the caller, and lists of commands.
#include <catch2/catch.hpp>

#include "codec/command_list.hpp"
#include "tests/codec/samples.hpp"

namespace channel_request_test {

using namespace troupe;
using samples::from_hex;

TEST_CASE("a request for channels, or with a caller, has fixed bytes and is only for nodes",
          "[channels]") {
  codec::request r{.id = 1, .group = "a:b", .timeout_ms = 2, .expected_term = {}, .data = {}};
  std::string expected;
  SECTION("commands") {
    r.is_for_channels = true;
    r.group_id = raft::group_id{7};
    expected = from_hex("97 01 01 af") + "#channels a:b@7" + from_hex("02 c2 c0 c400");
  }
  SECTION("a local query, which is not for a component of the node") {
    r.is_for_channels = true;
    r.kind = codec::request_kind::query_local;
    expected = from_hex("97 01 03 ad") + "#channels a:b" + from_hex("02 c2 c0 c400");
  }
  SECTION("a caller") {
    r.caller = "ann";
    expected = from_hex("98 01 01 a3") + "a:b" + from_hex("02 c2 c0 c400 a3") + "ann";
  }
  CHECK(samples::encoded(r) == expected);
  const auto decoded = codec::decode_requests(raft::bytes(expected)).value();
  REQUIRE(decoded == std::vector{r});
  CHECK(codec::is_for_nodes(decoded.front()));
}

TEST_CASE("a list of commands has fixed bytes, and is rejected if it is cut or empty",
          "[channels]") {
  const std::vector commands{raft::bytes("ab"), raft::bytes("c")};
  const auto list = from_hex("00000002 6162 00000001 63");
  CHECK(codec::encode_command_list(commands).view() == list);
  CHECK(codec::decode_command_list(raft::bytes(list)) == commands);
  for (const std::size_t size : {0U, 3U, 5U, 7U, 10U}) {
    CHECK_FALSE(codec::decode_command_list(raft::bytes(list.substr(0, size))));
  }
}

}  // namespace channel_request_test
