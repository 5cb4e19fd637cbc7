// The client router: finds the leader by asking, remembers it, and repeats only what surely did not
// happen.
#include "groups/requests/client_router.hpp"

#include <set>

#include "tests/actors/actor_fixture.hpp"

namespace client_router_test {

using namespace troupe;
using namespace troupe::testing;

namespace {

struct router_rig {
  explicit router_rig(std::vector<std::string> endpoints) {
    router = t.keep(groups::spawn_client_router(
        *t.system, {std::move(endpoints),
                    [this](std::size_t, const std::string& address) {
                      auto& told = links[address] = std::make_shared<told_link>();
                      auto link = spawn_link(t, told);
                      handles.insert_or_assign(address, link);
                      return link;
                    },
                    *t.ticker}));
    t.run();
  }
  void ask(const std::string& text, std::chrono::milliseconds timeout = 1s,
           const std::string& group = "g",
           codec::request_kind kind = codec::request_kind::propose) {
    codec::request r;
    r.kind = kind;
    r.group = group;
    r.data = raft::bytes(text);
    actors::send(*router, groups::client_request{std::move(r), t.now() + timeout,
                                                 make_promise(heard, text)});
    t.run();
  }
  [[nodiscard]] std::size_t asked(const std::string& address) const {
    return links.at(address)->requests.size();
  }
  /// Answers the last request that `address` was sent.
  void fail(const std::string& address, error_code code, const std::string& leader = {}) {
    links.at(address)->requests.back().done->fail(code, "says " + address, leader);
    t.run();
  }
  void succeed(const std::string& address) {
    links.at(address)->requests.back().done->answer(response{raft::bytes("by " + address), {}, {}});
    t.run();
  }

  [[nodiscard]] std::set<std::string> connected() {
    std::set<std::string> alive;
    for (const auto& [address, link] : handles) {
      if (!ended(t, link)) alive.insert(address);
    }
    return alive;
  }

  std::map<std::string, std::shared_ptr<told_link>> links;
  std::map<std::string, actors::peer_link_actor> handles;
  std::shared_ptr<answers> heard = std::make_shared<answers>();
  test_system t{[](caf::actor_system_config& c) { troupe::groups::register_messages(c); }};
  std::optional<groups::client_router_actor> router;
};

}  // namespace

TEST_CASE("the router follows a hint to the leader at once and goes there first from then on") {
  router_rig r({"a:1", "b:1"});
  r.ask("w1");
  REQUIRE(r.asked("a:1") == 1);
  CHECK(r.links["a:1"]->requests[0].request.forwarded);
  r.fail("a:1", error_code::not_leader, "c:1");
  REQUIRE(r.links.contains("c:1"));
  REQUIRE(r.asked("c:1") == 1);
  r.succeed("c:1");
  r.ask("w2");
  CHECK(r.asked("c:1") == 2);
  // Another group may be led elsewhere.
  r.ask("x", 1s, "other");
  CHECK(r.asked("a:1") == 2);
  CHECK(*r.heard == answers{"w1 by c:1"});
}

TEST_CASE("a command that a kind's group has declined is not repeated in its successor") {
  router_rig r({"a:1", "b:1"});
  r.ask("w", 1s, "tenant:a");
  *r.links["a:1"]->requests.back().group_id = raft::group_id{42};
  r.fail("a:1", error_code::no_leader);
  r.t.pass(50ms);
  REQUIRE(r.asked("b:1") == 1);
  CHECK(codec::exact_name_of(r.links["b:1"]->requests[0].request) == "tenant:a@42");
  r.fail("b:1", error_code::unknown_group);
  CHECK(*r.heard == answers{"w unknown_group"});
}

TEST_CASE("hints that lead in a circle are followed only after a pause") {
  router_rig r({"a:1", "b:1"});
  r.ask("w");
  for (int round = 0; round < 2; ++round) {
    r.fail("a:1", error_code::not_leader, "b:1");
    r.fail("b:1", error_code::not_leader, "a:1");
  }
  CHECK(r.asked("a:1") == 2);
  r.t.pass(50ms);
  CHECK(r.asked("a:1") == 3);
}

TEST_CASE("a write whose outcome is unknown is never repeated, nor what would fail again") {
  const auto code =
      GENERATE(error_code::outcome_unknown, error_code::refused, error_code::term_mismatch,
               error_code::overloaded, error_code::disk_full, error_code::too_large,
               error_code::unknown_group);
  router_rig r({"a:1", "b:1"});
  r.ask("w");
  r.fail("a:1", code);
  CHECK(*r.heard == answers{"w " + std::string(name_of(code))});
  r.t.pass(5s);
  CHECK(r.asked("a:1") + r.asked("b:1") == 1);
}

TEST_CASE("what surely did not happen is asked of the next node, after a pause") {
  const auto code = GENERATE(error_code::no_leader, error_code::unreachable,
                             error_code::shutting_down, error_code::not_leader);
  router_rig r({"a:1", "b:1"});
  r.ask("w");
  r.fail("a:1", code);
  r.t.pass(19ms);
  CHECK(r.asked("b:1") == 0);
  r.t.pass(6ms);
  REQUIRE(r.asked("b:1") == 1);
  r.succeed("b:1");
  CHECK(*r.heard == answers{"w by b:1"});
}

TEST_CASE("a leader that is gone is forgotten, and the others are asked in turn") {
  router_rig r({"a:1", "b:1", "c:1"});
  r.ask("w1");
  r.fail("a:1", error_code::not_leader, "c:1");
  r.succeed("c:1");
  r.ask("w2");
  r.fail("c:1", error_code::unreachable);
  r.t.pass(30ms);
  REQUIRE(r.asked("a:1") == 2);
  r.fail("a:1", error_code::not_leader, "b:1");
  REQUIRE(r.asked("b:1") == 1);
  r.succeed("b:1");
  CHECK(*r.heard == answers{"w1 by c:1", "w2 by b:1"});
}

TEST_CASE("a request is given up when its time is over, and each try is told what is left of it") {
  router_rig r({"a:1"});
  r.ask("w", 100ms);
  for (std::size_t failed = 0; r.heard->empty() && failed < 100; ++failed) {
    REQUIRE(r.asked("a:1") == failed + 1);
    CHECK(r.links["a:1"]->requests.back().request.timeout_ms + 20 * failed <= 100);
    r.fail("a:1", error_code::no_leader);
    r.t.pass(25ms);
  }
  CHECK(*r.heard == answers{"w no_leader"});
  CHECK(r.asked("a:1") <= 5);
  CHECK(r.t.timers() == 0);
}

TEST_CASE("when a link ends, a write that it held has an unknown outcome, a read is asked again") {
  router_rig r({"a:1"});
  r.ask("write");
  r.ask("read", 1s, "g", codec::request_kind::query);
  r.links["a:1"]->requests.clear();
  r.t.run();
  CHECK(*r.heard == answers{"write outcome_unknown"});
  r.t.pass(30ms);
  REQUIRE(r.asked("a:1") == 1);
  CHECK(r.links["a:1"]->requests[0].request.data.view() == "read");
  r.succeed("a:1");
  CHECK(*r.heard == answers{"write outcome_unknown", "read by a:1"});
}

TEST_CASE("of the nodes that it only heard of a client keeps the few that it asked last") {
  router_rig r({"a:1", "b:1"});
  r.ask("w0");
  r.fail("a:1", error_code::not_leader, "n0:1");
  // The leader moves on and on, each time to a node that is new.
  for (int i = 0; i < 9; ++i) {
    const auto at = "n" + std::to_string(i) + ":1";
    r.succeed(at);
    r.ask("w");
    r.fail(at, error_code::not_leader, "n" + std::to_string(i + 1) + ":1");
  }
  CHECK(r.connected().size() == 12);
  // n9 owes an answer.
  r.t.pass(150s);
  CHECK(r.connected() == std::set<std::string>{"a:1", "b:1", "n6:1", "n7:1", "n8:1", "n9:1"});
  r.succeed("n9:1");
  r.ask("last");
  CHECK(r.asked("n9:1") == 2);
}

TEST_CASE("a node that owes an answer is not let go, however long that takes") {
  router_rig r({"a:1"});
  r.ask("slow", 1h);
  r.fail("a:1", error_code::not_leader, "n0:1");
  for (int i = 1; i < 8; ++i) {
    const auto at = "n" + std::to_string(i) + ":1";
    r.ask("w", 1s, "g" + std::to_string(i));
    r.fail("a:1", error_code::not_leader, at);
    r.succeed(at);
  }
  r.t.pass(150s);
  CHECK(r.connected() == std::set<std::string>{"a:1", "n0:1", "n4:1", "n5:1", "n6:1", "n7:1"});
  r.succeed("n0:1");
  CHECK(r.heard->back() == "slow by n0:1");
}

}  // namespace client_router_test
