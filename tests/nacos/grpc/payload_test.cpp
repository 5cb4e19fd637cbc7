// The protobuf encoding of messages.
#include "nacos/grpc/wire/payload.hpp"

#include <catch2/catch.hpp>

namespace payload_test {

using namespace troupe::grpc;

namespace {

std::string encode(const message& m) {
  std::string bytes;
  append_payload(bytes, m);
  return bytes;
}

message sample() {
  return {"InstanceRequest", R"({"ip":"10.0.0.7"})", {{"app", "shop"}, {"", ""}}, "10.0.0.7"};
}

}  // namespace

TEST_CASE("a payload is encoded as standard protobuf") {
  using namespace std::string_literals;
  CHECK(encode({"ServerCheckRequest", "{}", {}, {}}) ==
        "\x12\x14\x1a\x12ServerCheckRequest\x1a\x04\x12\x02{}"s);
  CHECK(encode({"A", "{}", {{"k", "v"}}, "::1"}) ==
        "\x12\x10\x1a\x01"
        "A:\x06\x0a\x01k\x12\x01vB\x03::1\x1a\x04\x12\x02{}"s);
  CHECK(encode({}) == "\x12\0\x1a\0"s);
}

TEST_CASE("a payload of any length survives a round trip") {
  auto m = sample();
  for (const std::size_t size : {0, 1, 127, 128, 16'383, 16'384, 3'000'000}) {
    m.body.assign(size, 'x');
    const auto bytes = encode(m);
    CHECK(bytes.size() == payload_size(m));
    const auto read = decode_payload(bytes);
    REQUIRE(read);
    CHECK(*read == m);
  }
}

TEST_CASE("fields of later versions are skipped") {
  using namespace std::string_literals;
  const auto of_each_length = "\x08\x96\x01\x11"s + "12345678" + "\x25" + "1234" + "\x7a\x01z";
  const auto read = decode_payload(of_each_length + encode(sample()) + of_each_length);
  REQUIRE(read);
  CHECK(*read == sample());
}

TEST_CASE("a payload truncated anywhere within a field is rejected") {
  const auto bytes = encode(sample());
  const auto metadata_end = bytes.find("\x1a\x13\x12");
  REQUIRE(metadata_end != std::string::npos);
  for (std::size_t size = 1; size < bytes.size(); ++size) {
    CAPTURE(size);
    CHECK(decode_payload(std::string_view(bytes).substr(0, size)).has_value() ==
          (size == metadata_end));
  }
}

TEST_CASE("invalid protobuf is rejected") {
  using namespace std::string_literals;
  CHECK_FALSE(decode_payload("\x02\x01x"s));                                     // field 0
  CHECK_FALSE(decode_payload("\x13"s));                                          // a group
  CHECK_FALSE(decode_payload("\x12\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"s));  // 2^64 - 1 bytes
  CHECK_FALSE(decode_payload(std::string(11, '\x80')));
  CHECK_FALSE(decode_payload("\x12\x02\x1a\x05zzzzz"s));  // longer than its enclosing message
}

TEST_CASE("a payload with too many headers is rejected") {
  message m;
  m.headers.resize(headers_max);
  CHECK(decode_payload(encode(m)));
  m.headers.emplace_back();
  CHECK_FALSE(decode_payload(encode(m)));
}

TEST_CASE("a payload with too many fields is rejected, counting unknown ones") {
  const std::string unknown = "\x08\x01";
  std::string bytes;
  for (std::size_t i = 0; i < fields_max; ++i) bytes += unknown;
  CHECK(decode_payload(bytes));
  CHECK_FALSE(decode_payload(bytes + unknown));
}

}  // namespace payload_test
