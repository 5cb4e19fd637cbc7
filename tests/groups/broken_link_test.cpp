// Whole nodes in virtual time, of which two have no link to each other.
#include "tests/groups/virtual_cluster.hpp"

namespace broken_link_test {

using namespace troupe;
using namespace troupe::testing;
using raft::node_id;

namespace {

/// `apart` has no link to the leader, and `third` reaches both.
struct parted_cluster : virtual_cluster {
  parted_cluster() : virtual_cluster(3) {
    start_all();
    for (auto& [id, n] : nodes()) {
      for (const auto& [peer, other] : nodes()) {
        if (peer != id) n.facts->nodes->connected(peer, codec::oldest_live_level);
      }
    }
    leading = await_leader();
    apart = follower();
    third = node_id{6 - leading.value() - apart.value()};
    t.pass(100ms);
    part(apart, leading);
  }
  void part(node_id one, node_id other) {
    for (const auto& [from, to] : {std::pair{one, other}, std::pair{other, one}}) {
      network->cut.insert({from, to});
      at(from).facts->nodes->disconnected(to);
    }
  }

  node_id leading;
  node_id apart;
  node_id third;
};

}  // namespace

TEST_CASE("writes pass a broken link through a third node, and are applied once") {
  parted_cluster c;
  c.propose(c.apart, "a");
  c.t.pass(3s);
  REQUIRE(c.status(c.apart).core.soft.leader.is_none());
  c.propose(c.apart, "b");
  c.t.pass(3s);
  c.propose(c.apart, "c");
  c.t.pass(20ms);
  CHECK(c.heard == answers{"a ok", "b ok", "c ok"});
  CHECK(c.leader() == c.leading);
  CHECK(c.state_of(c.leading) == "a=1 b=1 c=1");
}

TEST_CASE("a relay that cannot reach the leader either reports that the write was not applied") {
  parted_cluster c;
  c.part(c.third, c.leading);
  c.propose(c.apart, "a", 100ms);  // shorter than an election
  c.t.pass(100ms);
  CHECK(c.heard == answers{"a no_leader"});
  c.heal();
  c.t.pass(3s);
  CHECK(c.state_of(c.leading).empty());
}

TEST_CASE("a write whose relay fails has an unknown outcome, and is not repeated") {
  parted_cluster c;
  c.network->reply_latency = 50ms;
  c.propose(c.apart, "a");
  c.t.pass(20ms);
  REQUIRE(c.state_of(c.leading) == "a=1");
  c.end_role(c.third, "peer_link");
  c.t.pass(3s);
  CHECK(c.heard == answers{"a outcome_unknown"});
  CHECK(c.state_of(c.leading) == "a=1");
}

TEST_CASE("a relayed write is given up soon after its silent leader is replaced") {
  parted_cluster c;
  const bool knows_leader = GENERATE(true, false);
  if (!knows_leader) {
    c.t.pass(3s);
    c.propose(c.apart, "first");
    c.t.pass(3s);
    REQUIRE(std::exchange(c.heard, {}) == answers{"first ok"});
  }
  REQUIRE(c.status(c.apart).core.soft.leader.is_none() != knows_leader);
  c.network->latency = 10ms;
  c.propose(c.apart, "a", 60s);
  c.t.pass(15ms);  // the relay has sent it on
  c.isolate(c.leading);
  c.t.pass(2s);
  CHECK(c.heard == answers{"a outcome_unknown"});
}

TEST_CASE("a linearizable query is not served by another node than its replica's") {
  parted_cluster c;
  c.at(c.apart).backend->query("orders", {}, {3s}, c.hear("query"));
  c.t.pass(4s);
  REQUIRE(c.heard.size() == 1);
  CHECK(c.heard[0] != "query ok");
}

}  // namespace broken_link_test
