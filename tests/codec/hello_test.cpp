// Hellos: how two ends of a connection introduce themselves.
#include "codec/hello.hpp"

#include <catch2/catch.hpp>

#include "codec/frame.hpp"
#include "codec/rescue_notice.hpp"
#include "tests/codec/samples.hpp"

namespace hello_test {

using namespace troupe;

namespace {

codec::hello node_hello() {
  codec::hello h;
  h.cluster = "troupe";
  h.node = raft::node_id{1};
  h.target = raft::node_id{2};
  h.incarnation = 3;
  h.address = "127.0.0.1:7101";
  h.birth = 5;
  h.level = codec::group_level::level_1;
  h.lineage = {raft::group_id{9}, 77};
  return h;
}

codec::hello_reply accepted_reply() {
  codec::hello_reply r;
  r.cluster = "troupe";
  r.node = raft::node_id{2};
  r.incarnation = 9;
  r.birth = 6;
  r.level = codec::group_level::level_1;
  r.lineage = {raft::group_id{9}, 77};
  return r;
}

std::string refusal_of(const std::string& body) {
  const auto decoded = codec::decode_hello(body);
  return decoded ? "accepted" : decoded.error().what;
}

}  // namespace

TEST_CASE("hellos of nodes and of clients survive their encoding") {
  CHECK(*codec::decode_hello(codec::encode(node_hello())) == node_hello());
  CHECK(*codec::decode_hello(codec::encode(codec::hello{})) == codec::hello{});
}

TEST_CASE("the answers to a hello survive their encoding") {
  CHECK(*codec::decode_hello_reply(codec::encode(accepted_reply())) == accepted_reply());
  codec::hello_reply refused;
  refused.code = error_code::invalid_argument;
  refused.message = "this is node 2 of cluster troupe";
  CHECK(*codec::decode_hello_reply(codec::encode(refused)) == refused);
}

TEST_CASE("a hello of protocol 2 is readable, and its rejection has the form of that protocol") {
  const auto old = codec::decode_hello(samples::from_hex("97 02 a0 01 02 03 a0 05"));
  REQUIRE(old.has_value());
  CHECK(old->protocol == 2);
  auto rejection = accepted_reply();
  rejection.protocol = old->protocol;
  rejection.code = error_code::invalid_argument;
  rejection.message = "no";
  const auto sent = codec::encode(rejection);
  CHECK(sent.starts_with(samples::from_hex("96")));
  CHECK(sent.ends_with(samples::from_hex("a2 6e6f a6 74726f757065 02 09 06")));
  CHECK(codec::decode_hello_reply(sent).value().message == "no");
  CHECK_FALSE(codec::decode_hello_reply(samples::from_hex("96 00 a0 a6 74726f757065 02 09 06")));
}

TEST_CASE("the bytes of protocol 3 are what they have always been") {
  // On the wire: do not change.
  CHECK(samples::to_hex(codec::encode(node_hello())) ==
        "9a03a674726f757065010203ae3132372e302e302e313a373130310501094d");
  CHECK(samples::to_hex(codec::encode(accepted_reply())) ==
        "9a00a0a674726f75706502090603"
        "01094d");
}

TEST_CASE("a hello of a later protocol stays readable, so that the refusal can name the version") {
  const auto later = codec::decode_hello(samples::from_hex("97 04 a0 00 00 00 a0 92 c3 01"));
  REQUIRE(later.has_value());
  CHECK(later->protocol == 4);
  CHECK(refusal_of(samples::from_hex("97 03 a0 00 00 00 a0 00")) == "hello: 7 fields, must be 10");
}

TEST_CASE("fields that a later version adds to a hello or its answer are passed over") {
  const auto hello =
      codec::decode_hello(samples::from_hex("9c 03 a0 00 00 00 a0 05 01 09 07 a1 78 c3"));
  REQUIRE(hello);
  CHECK(hello->lineage.number == 7);
  const auto reply =
      codec::decode_hello_reply(samples::from_hex("9c 00 a0 a0 00 00 05 03 01 09 07 c4 00 c3"));
  REQUIRE(reply);
  CHECK(reply->lineage.number == 7);
}

TEST_CASE("a rescue notice is one more field of a rejection, and only if there is one") {
  const codec::rescue_notice notice{{raft::node_id{1}, 11}, {{raft::node_id{2}, 22}}};
  const auto plain = samples::from_hex("9a 00 a0 a0 00 00 05 03 01 09 07");
  auto reply = codec::decode_hello_reply(plain).value();
  CHECK(codec::encode(reply) == plain);
  reply.rescue = codec::encode_rescue_notice(notice);
  CHECK(codec::encode(reply) ==
        samples::from_hex("9b 00 a0 a0 00 00 05 03 01 09 07 c4 08 92 92 01 0b 91 92 02 16"));
  CHECK(codec::decode_hello_reply(codec::encode(reply)).value() == reply);
  CHECK(codec::decode_rescue_notice(reply.rescue).value() == notice);
  CHECK_FALSE(codec::decode_rescue_notice(samples::from_hex("92 92 01 0b 91 92 02 00")));
}

TEST_CASE("a node's challenge is an eleventh field, of 0 or 16 bytes") {
  const auto plain = codec::encode(node_hello()).substr(1);
  auto hello = node_hello();
  hello.challenge = "";
  CHECK(codec::encode(hello) == samples::from_hex("9b") + plain + samples::from_hex("c4 00"));
  CHECK(codec::decode_hello(codec::encode(hello)).value() == hello);
  hello.challenge = std::string(codec::challenge_bytes, 'c');
  CHECK(codec::decode_hello(codec::encode(hello)).value() == hello);
  hello.challenge = "short";
  CHECK(refusal_of(codec::encode(hello)) == "hello.challenge: must have 0 or 16 bytes");
}

TEST_CASE("a proof has a challenge, digests and a level") {
  const codec::proof proof{.digests = "ab", .level = codec::group_level::level_1};
  CHECK(codec::encode(proof) == samples::from_hex("93 c4 00 c4 02 61 62 01"));
  CHECK(codec::decode_proof(codec::encode(proof)).value() == proof);
  CHECK_FALSE(codec::decode_proof(samples::from_hex("93 c4 01 61 c4 00 00")));
}

TEST_CASE("whoever knows later levels counts as knowing ours") {
  const auto hello = codec::decode_hello(samples::from_hex("9a 03 a0 00 00 00 a0 05 7f 00 00"));
  REQUIRE(hello);
  CHECK(hello->level == codec::newest_group_level);
}

TEST_CASE("a refused hello names its field and limit") {
  CHECK(refusal_of(samples::from_hex("95 01 a0 00 00 00")) == "hello: 5 elements, must be 6 to 32");
  CHECK(refusal_of(samples::from_hex("96 01 01 00 00 00 a0")) ==
        "hello.cluster: must be a string, is a number");
  CHECK(refusal_of(samples::from_hex("96 cf0000000100000000 a0 00 00 00 a0")) ==
        "hello.protocol: 4294967296, at most 4294967295");
  CHECK(refusal_of(samples::from_hex("96 01 d981") + std::string(129, 'c') +
                   samples::from_hex("00 00 00 a0")) == "hello.cluster: 129 bytes, at most 128");
  CHECK(refusal_of(codec::encode(node_hello()) + "x") ==
        "hello: msgpack: 1 bytes after the object");
  CHECK(codec::decode_hello_reply(samples::from_hex("98 00 a0 a0 00 00 00 03 00")).error().what ==
        "hello_reply: 8 fields, must be at least 10");
}

TEST_CASE("the longest hello fits the limit of its frame") {
  codec::hello h = node_hello();
  h.cluster.assign(500, 'c');
  h.address.assign(500, 'a');
  codec::hello_reply r = accepted_reply();
  r.message.assign(50'000, 'm');
  r.cluster = h.cluster;
  const codec::node_storage widest{raft::node_id{UINT64_MAX}, UINT64_MAX};
  r.rescue = codec::encode_rescue_notice(
      {widest, std::vector(codec::rescue_notice::given_up_max, widest)});
  CHECK(codec::encode(h).size() <= codec::hello_body_bytes_max);
  CHECK(codec::encode(r).size() <= codec::hello_body_bytes_max);
  CHECK(codec::decode_hello_reply(codec::encode(r))->message.size() == 4096);
}

}  // namespace hello_test
