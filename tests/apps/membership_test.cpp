#include "apps/ctl/membership.hpp"

#include <catch2/catch.hpp>

using namespace troupe::apps;
using Catch::Matchers::Contains;
using nlohmann::json;

namespace {

member_change change(const char* text) {
  const auto parsed = parse_member_change(text);
  REQUIRE(parsed);
  return *parsed;
}

}  // namespace

TEST_CASE("a change is written as op:id, with the address of who is added") {
  CHECK(change("add:4@h:4") == member_change{member_op::add, 4, "h:4", false});
  CHECK(change("add-voter:4@[::1]:4") == member_change{member_op::add, 4, "[::1]:4", true});
  CHECK(change("promote:4") == member_change{member_op::promote, 4, "", false});
  CHECK(change("demote:4") == member_change{member_op::demote, 4, "", false});
  CHECK(change("remove:9223372036854775807").id == 9223372036854775807U);
  for (const auto* text : {"add:4@h:4", "add-voter:5@h:5", "promote:4", "demote:4", "remove:1"}) {
    CHECK(to_text(change(text)) == text);
  }
}

TEST_CASE("what is no change is refused with its text and the reason") {
  const std::pair<const char*, const char*> bad[] = {
      {"", "must be add:ID@HOST:PORT"},     {"add", "must be add:ID@HOST:PORT"},
      {"kill:4", "must be add:ID"},         {"promote:", "invalid id"},
      {"promote:x", "invalid id"},          {"promote:0", "invalid id"},
      {"promote:-1", "invalid id"},         {"promote:9223372036854775808", "invalid id"},
      {"add:4", "needs a peer address"},    {"add:4@", "needs a peer address"},
      {"promote:4@h:4", "takes no address"}};
  for (const auto& [text, reason] : bad) {
    const auto parsed = parse_member_change(text);
    REQUIRE_FALSE(parsed);
    CHECK_THAT(parsed.error(), Contains(reason) && Contains('"' + std::string(text) + '"'));
  }
}

TEST_CASE("the body is the one that docs/specification/administration.md describes") {
  const member_changes all = {change("add:4@h:4"), change("add-voter:5@h:5"), change("promote:6"),
                              change("demote:2"), change("remove:1")};
  CHECK(body_of(all, "explicit") == json::parse(R"({"changes":[
      {"op":"add","id":4,"address":"h:4"},{"op":"add","id":5,"address":"h:5","voter":true},
      {"op":"promote","id":6},{"op":"demote","id":2},{"op":"remove","id":1}],
      "transition":"explicit"})"));
  CHECK(body_of({}, "") == json::parse(R"({"changes":[]})"));
}

TEST_CASE("a change is tried again when it may pass or when its outcome can be looked up") {
  const http_request post{"POST", "/admin/v1/groups/kv/members", {}, {}};
  const auto again = [&post](unsigned status, const std::string& code, bool retriable) {
    const json body{{"code", code}, {"message", "why"}, {"retriable", retriable}};
    return is_worth_another_try(failure_of(post, {status, body.dump(), {}}));
  };
  CHECK(again(503, "no_leader", true));
  CHECK(again(409, "change_pending", false));
  CHECK(again(409, "not_caught_up", false));
  CHECK(again(504, "outcome_unknown", false));
  CHECK_FALSE(again(400, "invalid_argument", false));
  CHECK_FALSE(again(404, "unknown_peer", false));
  CHECK_FALSE(again(404, "unknown_group", false));
}
