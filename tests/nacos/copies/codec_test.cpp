// The bytes of nacos/naming/copies/copies_codec.cpp.
#include <catch2/catch.hpp>

#include "nacos/naming/copies/copies_codec.hpp"

namespace copies_codec_test {

using namespace troupe::naming;
using troupe::raft::node_id;

namespace {

std::string hex(const std::string& bytes) {
  constexpr const char* digits = "0123456789abcdef";
  std::string out;
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    out += digits[byte / 16];
    out += digits[byte % 16];
  }
  return out;
}

const instance_name orders{{"public", "g", "orders"}, "10.0.0.1:80"};

sync_request question() {
  sync_request q;
  q.from = {node_id{1}, 7};
  q.time_ms = 1'000;
  q.has = {{{node_id{2}, 9}, 812, false}};
  q.visits = {{orders, true}};
  return q;
}

sync_response answer() {
  host h;
  h.ip = "10.0.0.1";
  h.port = 80;
  h.cluster = "DEFAULT";
  h.ephemeral = true;
  h.metadata["zone"] = "a";
  sync_response a;
  a.from = {{node_id{2}, 9}, 0, true};
  a.time_ms = 1'000;
  a.ready = true;
  a.known_owners = {{{node_id{3}, 5}, 40, false}};
  owner_update update;
  update.of = a.from;
  update.after = 812;
  update.revision = 814;
  update.complete = true;
  update.count = 1;
  update.changes = {{orders, std::make_shared<host>(h), 813, 5'000, false},
                    {{orders.service, "10.0.0.2:80"}, nullptr, 814, 4'000, true}};
  a.updates = {update};
  return a;
}

}  // namespace

TEST_CASE("a sync request has the documented bytes") {
  CHECK(hex(encode(question())) ==
        "98"
        "01"
        "02"
        "01"
        "01"
        "07"
        "cd03e8"
        "91"
        "94"
        "02"
        "09"
        "cd032c"
        "c2"
        "91"
        "95"
        "a67075626c6963"
        "a167"
        "a66f7264657273"
        "ab31302e302e302e313a3830"
        "c3");
}

TEST_CASE("a sync request of level 5 has the documented bytes") {
  auto q = question();
  q.is_ordered = q.is_immediate = true;
  q.has.clear();
  q.visits = {{{{"n", "g", "s"}, "a"}, true, 5}};
  CHECK(hex(encode(q)) == "990102030107cd03e8909196a16ea167a173a161c305c3");
  const auto read = decode_question(encode(q)).value();
  CHECK(read.is_immediate);
  CHECK(read.visits == q.visits);
}

TEST_CASE("sync requests and responses survive a round trip") {
  const auto q = decode_question(encode(question()));
  REQUIRE(q);
  CHECK(q->from == question().from);
  CHECK(q->has == question().has);
  CHECK(q->visits == question().visits);
  const auto bytes = encode(answer());
  const auto a = decode_answer(bytes);
  REQUIRE(a);
  CHECK(encode(*a) == bytes);
  CHECK(*a->updates[0].changes[0].instance == *answer().updates[0].changes[0].instance);
  CHECK_FALSE(a->updates[0].changes[1].instance);
}

TEST_CASE("sync messages are rejected when truncated or followed by extra bytes") {
  const auto bytes = encode(answer());
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    CHECK_FALSE(decode_answer(bytes.substr(0, size)));
  }
  CHECK_FALSE(decode_answer(bytes + '\0'));
  CHECK_FALSE(decode_question(bytes));
}

TEST_CASE("saved instances have the documented bytes") {
  owner_update update;
  update.of = {{node_id{2}, 9}, 0, false, 5};
  update.from_start = update.complete = true;
  update.revision = 5;
  CHECK(hex(encode(saved_copies{7, 8, {update}})) == "960104010708919b020900c205c30005c30090");
}

}  // namespace copies_codec_test
