// The credentials that follow a native client's hello.
#include "codec/credentials.hpp"

#include <catch2/catch.hpp>

#include "codec/hello.hpp"
#include "tests/codec/samples.hpp"

namespace credentials_test {

using namespace troupe;

TEST_CASE("credentials round-trip and leave the hello unchanged") {
  codec::hello h;
  h.cluster = "troupe";
  for (const codec::credentials& by :
       {codec::credentials{"nacos", "secret"}, codec::credentials{"", std::string(4'096, 't')},
        codec::credentials{}}) {
    const auto body = codec::encode(h, by);
    CHECK(*codec::decode_credentials(body) == by);
    CHECK(*codec::decode_hello(body) == h);
  }
}

TEST_CASE("a hello with credentials has fixed bytes") {
  // On the wire: do not change.
  CHECK(samples::to_hex(codec::encode(codec::hello{}, {"ann", "pw"})) ==
        "9c03a0000000a000000000a3616e6ea27077");
  CHECK(codec::encode(codec::hello{}, {"ann", ""}) == codec::encode(codec::hello{}));
}

TEST_CASE("oversized or mistyped credentials are rejected with the field name") {
  const auto refusal_of = [](const char* hex) {
    const auto read = codec::decode_credentials(samples::from_hex(hex));
    return read ? "accepted" : read.error().what;
  };
  CHECK(refusal_of("9c 03 a0 00 00 00 a0 00 00 00 00 01 a0").rfind("hello.user", 0) == 0);
  CHECK(refusal_of("9c 03 a0 00 00 00 a0 00 00 00 00 a0 c0").rfind("hello.secret", 0) == 0);
}

}  // namespace credentials_test
