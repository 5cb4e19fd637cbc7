// Requests and replies, group names and error codes: what clients and nodes say to each other.
#include <catch2/catch.hpp>

#include "codec/group_name.hpp"
#include "codec/reply_reasons.hpp"
#include "tests/codec/samples.hpp"

namespace request_test {

using namespace troupe;

namespace {

std::string refusal_of(const std::string& body) {
  const auto decoded = codec::decode_requests(raft::bytes(body));
  return decoded ? "accepted" : decoded.error().what;
}

}  // namespace

TEST_CASE("requests survive their encoding, any number in a body") {
  std::vector<codec::request> requests(3, samples::sample_request());
  requests[1] = {0, codec::request_kind::members, "", 1, false, std::nullopt, raft::bytes()};
  requests[2].kind = codec::request_kind::query_local;
  requests[2].expected_term = raft::term{0};
  std::string body;
  for (const auto& r : requests) {
    codec::append_request(r, body);
  }
  const auto decoded = codec::decode_requests(raft::bytes(body));
  REQUIRE(decoded.has_value());
  CHECK(*decoded == requests);
  CHECK(codec::decode_requests(raft::bytes())->empty());
}

TEST_CASE("the fields of a request are spelled within its group's name, as in 0.6.0") {
  using enum codec::request_kind;
  const codec::trace_context trace{"0123456789abcdef0123456789abcdef", "00000000000000a1"};
  const auto on_wire = [](codec::request_kind kind, const std::string& group,
                          const std::string& data = {}) {
    return samples::encoded(
        codec::request{1, kind, group, 1, false, std::nullopt, raft::bytes(data)});
  };
  codec::request r{1, propose, "t:a", 1, false, std::nullopt, {}};
  r.group_id = raft::group_id{7};
  std::string expected;
  bool is_for_nodes = true;
  SECTION("an ID") {
    expected = on_wire(propose, "t:a@7");
    is_for_nodes = false;
  }
  SECTION("a wait") {
    r.kind = query;
    r.after = raft::log_index{GENERATE(std::uint64_t{0}, UINT64_MAX)};
    expected = on_wire(query, "t:a@7>" + to_string(*r.after));
    is_for_nodes = false;
  }
  SECTION("a trace") {
    r.trace = trace;
    expected =
        on_wire(propose, "#trace 00-0123456789abcdef0123456789abcdef-00000000000000a1-01 t:a@7");
  }
  SECTION("a barrier") {
    r.kind = service;
    r.service = codec::service_kind::barrier;
    expected = on_wire(query_local, "#barrier", "t:a@7");
  }
  SECTION("a decision") {
    r = {1, service, "", 1, false, std::nullopt, raft::bytes("x")};
    r.service = codec::service_kind::control;
    expected = on_wire(query_local, "#control", "x");
  }
  SECTION("a cancellation") {
    r = {1, service, "", 1, false, std::nullopt, raft::bytes("17")};
    r.service = codec::service_kind::part;
    r.part = codec::cancel_part;
    expected = on_wire(query_local, "#cancel", "17");
  }
  SECTION("a part") {
    r = {1, service, "", 1, false, std::nullopt, raft::bytes("x")};
    r.service = codec::service_kind::part;
    r.part = "#workers shop";
    expected = on_wire(query_local, "#workers shop", "x");
  }
  CHECK(samples::encoded(r) == expected);
  CHECK(codec::decode_requests(raft::bytes(expected)).value() == std::vector{r});
  CHECK(codec::is_for_nodes(r) == is_for_nodes);
}

TEST_CASE("a malformed ID, wait or trace stays part of the group's name") {
  const std::string name =
      GENERATE("t:a@0", "t:a@x", "plain@7", "g>07", "g>", "#trace ", "#trace x g");
  for (const auto kind : {codec::request_kind::propose, codec::request_kind::query}) {
    const codec::request r{1, kind, name, 1, false, std::nullopt, {}};
    CHECK(codec::decode_requests(raft::bytes(samples::encoded(r))).value() == std::vector{r});
    CHECK(codec::is_for_nodes(r) == name.starts_with('#'));
  }
}

TEST_CASE("a trace that does not fit beside the group's name is left out") {
  const auto name = std::string(64, 'k') + ':' + std::string(128, 'a');
  codec::request r{1, codec::request_kind::propose, name, 1, false, std::nullopt, {}};
  r.group_id = raft::group_id{UINT64_MAX};
  auto traced = r;
  traced.trace = {std::string(32, 'a'), std::string(16, 'b')};
  CHECK(codec::decode_requests(raft::bytes(samples::encoded(traced))).value() == std::vector{r});
}

TEST_CASE("a retriable error gives the ID of the group that its message quotes") {
  const auto read = [](error_code code, const std::string& message) {
    codec::request_reply r;
    r.code = code;
    r.message = message;
    r = codec::decode_replies(raft::bytes(samples::encoded(r))).value().at(0);
    return r.group + ' ' + std::to_string(r.group_id.value());
  };
  CHECK(read(error_code::no_leader, "group 't:a@42' has no leader") == "t:a 42");
  CHECK(read(error_code::not_leader, "it's a@b, not 'x' or 't:a@42'") == "t:a 42");
  CHECK(read(error_code::refused, "group 't:a@42'") == " 0");
  for (const char* message : {"", "t:a@42", "'t:a@42", "t:a@42'", "'t:a'", "'t:a@x'", "'a@42'"}) {
    CHECK(read(error_code::no_leader, message) == " 0");
  }
}

TEST_CASE("an error carries its reason, and only one of 0.6.0 gets it from the message") {
  codec::request_reply r;
  r.code = error_code::outcome_unknown;
  r.message = "the command was applied, but its response is too large";
  const auto in_message = codec::reason_in_message(r.code, r.message);
  REQUIRE(in_message != error_reason::unspecified);
  const auto body = samples::encoded(r);
  const auto no_reason = samples::from_hex("c40100");
  REQUIRE(body.ends_with(no_reason));
  CHECK(codec::decode_replies(raft::bytes(body)).value() == std::vector{r});
  const auto older = body.substr(0, body.size() - no_reason.size()) + samples::from_hex("c400");
  CHECK(codec::decode_replies(raft::bytes(older)).value().at(0).reason == in_message);
}

TEST_CASE("a structured binding of an error has three names") {
  error failure{error_code::not_leader, "why", "a:1"};
  auto& [code, message, leader] = failure;
  CHECK((&code == &failure.code && &message == &failure.message && &leader == &failure.leader));
}

TEST_CASE("replies survive their encoding, any number in a body") {
  std::vector<codec::request_reply> replies(2, samples::sample_reply());
  replies[1] = {};
  replies.emplace_back().code = error_code::refused;
  replies.back().reason = error_reason::app_stopped;
  std::string body;
  for (const auto& r : replies) {
    codec::append_reply(r, body);
  }
  const auto decoded = codec::decode_replies(raft::bytes(body));
  REQUIRE(decoded.has_value());
  CHECK(*decoded == replies);
}

TEST_CASE("the bytes of requests, replies and members are what they have always been") {
  // On the wire: do not change.
  CHECK(samples::to_hex(samples::encoded(samples::sample_request())) ==
        "972a01a66f7264657273cd09c4c307c407636f6d6d616e64");
  CHECK(samples::to_hex(samples::encoded(samples::sample_reply())) ==
        "972a02ae61736b20746865206c6561646572ad31302e302e302e323a37313031"
        "0c07c406726573756c74");
  CHECK(samples::to_hex(codec::encode_members(
            {{raft::node_id{1}, "127.0.0.1:7101"}, {raft::node_id{300}, "[::1]:7102"}})) ==
        "929201ae3132372e302e302e313a3731303192cd012caa5b3a3a315d3a37313032");
}

TEST_CASE("data of decoded requests and replies lies in the received buffer") {
  raft::bytes body(samples::encoded(samples::sample_request()));
  const char* const begin = body.view().data();
  const char* const end = begin + body.size();
  const auto decoded = codec::decode_requests(body);
  body = raft::bytes();
  CHECK(decoded->front().data.view().data() > begin);
  CHECK(decoded->front().data.view().data() < end);
  CHECK(decoded->front().data.view() == "command");
}

TEST_CASE("a refused request is told by its position, field and limit") {
  using samples::from_hex;
  const std::string good = samples::encoded(samples::sample_request());
  CHECK(refusal_of(good + from_hex("97 01 09 a0 01 c2 c0 c400")) ==
        "request 1: request.kind: 9, at most 8");
  CHECK(refusal_of(from_hex("97 01 00 a0 01 c2 c0 c400")) ==
        "request 0: request.kind: must not be 0");
  CHECK(refusal_of(from_hex("97 01 01 a0 00 c2 c0 c400")) ==
        "request 0: request.timeout_ms: must not be 0");
  CHECK(refusal_of(from_hex("97 01 01 a0 01 c2 c2 c400")) ==
        "request 0: request.expected_term: must be a number, is a boolean");
  CHECK(
      refusal_of(from_hex("97 01 01 da0101") + std::string(257, 'g') + from_hex("01 c2 c0 c400")) ==
      "request 0: request.group: 257 bytes, at most 256");
  CHECK(refusal_of(from_hex("9a 01 01 01 01 01 01 01 01 01 01")) ==
        "request 0: msgpack: more than 9 values in one object is not allowed");
}

TEST_CASE("an error code of a later version reads as one that gives the same advice") {
  const auto read = [](const std::string& code) {
    const raft::bytes body(samples::from_hex("97 01 " + code + " a0 a0 00 00 c400"));
    return codec::decode_replies(body)->front().code;
  };
  CHECK(read("1f") == error_code::overloaded);
  CHECK(read("3f") == error_code::outcome_unknown);
  CHECK(read("cd0100") == error_code::refused);
}

TEST_CASE("a request whose time ran out on the way is sent with its last millisecond") {
  codec::request r = samples::sample_request();
  r.timeout_ms = 0;
  CHECK(codec::decode_requests(raft::bytes(samples::encoded(r)))->front().timeout_ms == 1);
}

TEST_CASE("an error's text is cut to its limit between two characters") {
  codec::request_reply r = samples::sample_reply();
  r.message = std::string(4'095, 'x') + "\xc3\xa9";  // the limit falls inside the last character
  const auto decoded = codec::decode_replies(raft::bytes(samples::encoded(r)));
  REQUIRE(decoded.has_value());
  CHECK(decoded->front().message == std::string(4'095, 'x'));
}

TEST_CASE("a group name is a letter, then letters, digits, underscores or dashes, 1 to 64 bytes") {
  for (const char* name : {"a", "Z", "orders", "a-b_c9", "x0"}) {
    CHECK(codec::is_valid_group_name(name));
  }
  CHECK(codec::is_valid_group_name(std::string(64, 'a')));
  CHECK_FALSE(codec::is_valid_group_name(std::string(65, 'a')));
  for (const char* name : {"", "9a", "_a", "-a", "a b", "a.b", "a/b", "\xc3\xa9", "a\n"}) {
    CHECK_FALSE(codec::is_valid_group_name(name));
  }
  CHECK_FALSE(codec::is_valid_group_name(std::string("a\0b", 3)));
}

TEST_CASE("a group's id is the hash of its name that it has always been") {
  // On disk: do not change. The second one is the published XXH64 of "a".
  CHECK(codec::group_id_of("orders").value() == 0x0f4f95cfb44ca775);
  CHECK(codec::group_id_of("a").value() == 0xd24ec4f1a98c6e5b);
}

TEST_CASE("every error code has its name, and no other number has one") {
  int named = 0;
  for (int code = 0; code < 1'000; ++code) {
    named += name_of(static_cast<error_code>(code)).empty() ? 0 : 1;
  }
  CHECK(named == 23);
  CHECK(name_of(error_code::not_leader) == "not_leader");
  CHECK(name_of(error_code::outcome_unknown) == "outcome_unknown");
  CHECK(is_retriable(error_code::overloaded));
  CHECK(is_retriable(error_code::disk_full));
  CHECK_FALSE(is_retriable(error_code::outcome_unknown));
  CHECK_FALSE(is_retriable(error_code::ok));
}

}  // namespace request_test
