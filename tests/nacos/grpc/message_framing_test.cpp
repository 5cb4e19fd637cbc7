// The framing of messages within a call.
#include "nacos/grpc/wire/message_framing.hpp"

#include <catch2/catch.hpp>

#include "nacos/grpc/wire/payload.hpp"

namespace message_framing_test {

using namespace troupe::grpc;
using outcome = message_reader::outcome;

namespace {

constexpr std::size_t bytes_max = 1'000;

message check() {
  return {"ServerCheckRequest", "{}", {}, {}};
}

}  // namespace

TEST_CASE("a message is prefixed with its length") {
  using namespace std::string_literals;
  CHECK(encode_message(check()) ==
        "\0\0\0\0\x1c\x12\x14\x1a\x12ServerCheckRequest\x1a\x04\x12\x02{}"s);
}

TEST_CASE("messages are reassembled from pieces of any size") {
  const auto second = message{"HealthCheckRequest", std::string(300, ' '), {}, {}};
  const auto sent = encode_message(check()) + encode_message(second);
  for (std::size_t piece = 1; piece <= sent.size(); ++piece) {
    CAPTURE(piece);
    message_reader reader(bytes_max);
    std::vector<message> read;
    for (std::size_t at = 0; at < sent.size(); at += piece) {
      auto bytes = std::string_view(sent).substr(at, piece);
      while (!bytes.empty()) {
        const auto came = reader.put(bytes);
        if (came == outcome::whole) {
          read.push_back(decode_payload(reader.take()).value());
        } else {
          REQUIRE(came == outcome::incomplete);
        }
      }
    }
    CHECK(read == std::vector{check(), second});
    CHECK_FALSE(reader.is_within());
  }
}

TEST_CASE("an empty message is complete after its prefix") {
  message_reader reader(bytes_max);
  std::string_view bytes("\0\0\0\0\0more", 9);
  CHECK(reader.put(bytes) == outcome::whole);
  CHECK(reader.take().empty());
  CHECK(bytes == "more");
}

TEST_CASE("compressed and oversized messages are rejected after their first five bytes") {
  std::string_view compressed("\1\0\0\0\1", 5);
  CHECK(message_reader(bytes_max).put(compressed) == outcome::compressed);
  std::string_view largest("\0\0\0\x03\xe8", 5);
  CHECK(message_reader(bytes_max).put(largest) == outcome::incomplete);
  std::string_view larger("\0\0\0\x03\xe9", 5);
  CHECK(message_reader(bytes_max).put(larger) == outcome::too_large);
}

}  // namespace message_framing_test
