#include "groups/peers/process_choice.hpp"

#include <catch2/catch.hpp>

namespace process_choice_test {

using namespace troupe;
using groups::process_choice;
using raft::node_id;

namespace {

constexpr node_id one{1};
constexpr node_id two{2};
constexpr node_id cloned{3};
constexpr process_choice::time timeout = 100;

/// The process connects and sends its report. False if it is kept out.
bool connect(process_choice& at, const std::string& address, process_choice::time now) {
  if (!at.heard(cloned, address, 1, now).empty()) return false;
  at.receive(cloned, address, {}, 0, now);
  return true;
}

void consult(process_choice& asker, const process_choice& peer, node_id id,
             process_choice::time now) {
  asker.receive(id, "peer", peer.claims(now), asker.round(), now);
  asker.settle({id, cloned}, now);
}

}  // namespace

TEST_CASE("a process is accepted only after the reachable peers have been consulted") {
  process_choice first(one, timeout);
  REQUIRE(connect(first, "a", 1));
  first.settle({two, cloned}, 1);
  CHECK_FALSE(first.accepts(cloned, "a"));
  SECTION("a peer responds") {
    consult(first, process_choice(two, timeout), two, 2);
  }
  SECTION("the peer is unreachable") {
    first.settle({cloned}, 2);
  }
  SECTION("the peer does not respond") {
    first.heard(cloned, "a", 1, timeout - 1);
    first.settle({two, cloned}, timeout + 1);
  }
  CHECK(first.accepts(cloned, "a"));
  CHECK_FALSE(first.accepts(cloned, "b"));
}

TEST_CASE("a restarted node turns to the process that its peer has accepted") {
  process_choice first(one, timeout);
  process_choice second(two, timeout);
  REQUIRE(connect(second, "b", 1));
  second.settle({cloned}, 1);
  REQUIRE(connect(first, "a", 2));
  consult(first, second, two, 3);
  CHECK_FALSE(first.accepts(cloned, "a"));
  CHECK_FALSE(connect(first, "a", 4));
  REQUIRE(connect(first, "b", 4));
  consult(first, second, two, 5);
  CHECK(first.accepts(cloned, "b"));
}

TEST_CASE("two nodes that claim different processes converge on the lower node's") {
  process_choice first(one, timeout);
  process_choice second(two, timeout);
  REQUIRE(connect(first, "a", 1));
  REQUIRE(connect(second, "b", 1));
  const bool were_partitioned = GENERATE(false, true);
  if (were_partitioned) {
    first.settle({cloned}, 1);
    second.settle({cloned}, 1);
  }
  consult(first, second, two, 2);
  CHECK(first.accepts(cloned, "a") == were_partitioned);
  consult(second, first, one, 2);
  consult(first, second, two, 3);
  CHECK(first.accepts(cloned, "a"));
  CHECK_FALSE(second.accepts(cloned, "b"));
  CHECK_FALSE(connect(second, "b", 3));
}

TEST_CASE("a stopped or unresponsive process no longer keeps another out") {
  process_choice first(one, timeout);
  REQUIRE(connect(first, "a", 1));
  CHECK(first.heard(cloned, "b", 1, 2) == "a");
  SECTION("stopped") {
    first.lost(cloned);
    CHECK(connect(first, "b", 3));
  }
  SECTION("unresponsive") {
    CHECK(connect(first, "b", timeout + 1));
  }
}

TEST_CASE("a process that returns after a pause is not accepted without consulting again") {
  process_choice first(one, timeout);
  REQUIRE(connect(first, "a", 1));
  first.settle({cloned}, 1);
  first.heard(cloned, "a", 1, 2 * timeout);
  CHECK_FALSE(first.accepts(cloned, "a"));
}

}  // namespace process_choice_test
