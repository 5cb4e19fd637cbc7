// A whole cluster by virtual time: elections, replication, members that are ended, nodes that come
// and go, and that all of it is the same each time.
#include "virtual_cluster.hpp"

namespace virtual_cluster_test {

using namespace troupe;
using namespace troupe::testing;

namespace {

/// Every node's own view.
std::set<std::string> states(virtual_cluster& c) {
  std::set<std::string> all;
  for (const auto& [id, n] : c.nodes()) all.insert(c.state_of(id));
  return all;
}

bool all_stand_at(virtual_cluster& c, const std::string& state) {
  return c.t.pass_until([&] { return states(c) == std::set{state}; }, 10s);
}

std::vector<std::string> numbered(const std::string& prefix, int count, const std::string& suffix) {
  std::vector<std::string> all;
  for (int i = 1; i <= count; ++i) all.push_back(prefix + std::to_string(i) + suffix);
  return all;
}

struct run_of {
  std::vector<std::string> trace;
  std::vector<std::string> heard;
  std::set<std::string> states;
};

/// Writes through every node while the leader's member and then its node are ended.
run_of eventful_run(std::uint64_t seed) {
  virtual_cluster c(3, {"orders", "stock"});
  c.seed = seed;
  c.t.shuffle(seed);
  c.start_all();
  int n = 0;
  const auto write_everywhere = [&] {
    for (const auto& [id, node] : c.nodes()) {
      ++n;
      c.propose(id, "o" + std::to_string(n));
      c.propose(id, "s" + std::to_string(n), 5s, "stock");
    }
  };
  for (int round = 0; round < 20; ++round) {
    write_everywhere();
    c.t.pass(10ms);
    if (round == 5) c.end_role(c.await_leader(), "group");
    if (round == 10) c.stop(c.await_leader());
  }
  for (std::uint64_t id = 1; id <= 3; ++id) {
    if (!c.nodes().contains(raft::node_id{id})) c.start(raft::node_id{id});
  }
  c.t.pass(10s);
  return {c.network->trace, c.heard, states(c)};
}

}  // namespace

TEST_CASE("three nodes elect one leader within an election timeout, and keep it") {
  virtual_cluster c(3);
  c.start_all();
  c.t.pass(700ms);
  const auto leader = c.leader();
  REQUIRE_FALSE(leader.is_none());
  const auto term = c.status(leader).core.soft.term;
  c.t.pass(60s);
  for (const auto& [id, n] : c.nodes()) {
    const auto soft = c.status(id).core.soft;
    CHECK(soft.leader == leader);
    CHECK(soft.term == term);
  }
}

TEST_CASE("a silent group that hears of a lost follower keeps its leader, however long it slept") {
  virtual_cluster c(3);
  c.quiesce_after_ticks = 20;
  c.start_all();
  const auto leader = c.await_leader();
  REQUIRE(c.t.pass_until([&] { return c.status(leader).core.quiesced; }));
  const auto term = c.status(leader).core.soft.term;
  c.t.pass(60s);
  const auto away = c.follower();
  for (const auto& [id, n] : c.nodes()) {
    if (id != away) actors::send(*c.member(id), actors::peer_lost{away});
  }
  c.t.pass(5s);
  for (const auto& [id, n] : c.nodes()) {
    CHECK(c.status(id).core.soft.leader == leader);
    CHECK(c.status(id).core.soft.term == term);
  }
}

TEST_CASE("a follower whose first read is lost becomes ready although the group quiesces") {
  // The latency decides whether the read expires just as a heartbeat arrives.
  for (auto latency = 1ms; latency <= 10ms; ++latency) {
    CAPTURE(latency.count());
    virtual_cluster c(3);
    c.quiesce_after_ticks = 10;
    c.network->latency = latency;
    std::set<raft::node_id> lost;
    c.network->passes = [&](const codec::group_message& m) {
      return !std::holds_alternative<raft::read_index_request>(m.message.body) ||
             !lost.insert(m.message.from).second;
    };
    c.start_all();
    const auto leader = c.await_leader();
    REQUIRE(c.t.pass_until([&] { return c.status(leader).core.quiesced; }));
    CHECK(lost.size() == 2);
    for (const auto& [id, n] : c.nodes()) CHECK(c.not_ready(id).empty());
  }
}

TEST_CASE(
    "a follower that did not know yet that the leader is gone is asked again before a timeout") {
  virtual_cluster c(3);
  c.start_all();
  const auto gone = c.await_leader();
  c.t.pass(1s);
  std::vector<raft::node_id> left;
  for (const auto& [id, n] : c.nodes()) {
    if (id != gone) left.push_back(id);
  }
  c.isolate(gone);
  c.nodes().at(left[0]).link_changes->gone(gone);
  c.t.pass(100ms);
  CHECK(c.leader() == gone);
  c.nodes().at(left[1]).link_changes->gone(gone);
  // The first was not answered, and its election timeout is 300 to 600 ms.
  REQUIRE(c.t.pass_until([&] { return c.leader() != gone; }, 400ms));
}

TEST_CASE("a write at any node is applied once on every node, in order") {
  virtual_cluster c(3);
  c.start_all();
  c.await_leader();
  for (std::uint64_t i = 1; i <= 9; ++i) c.propose(raft::node_id{1 + i % 3}, std::to_string(i));
  REQUIRE(c.t.pass_until([&] { return c.heard.size() == 9; }));
  CHECK(
      std::all_of(c.heard.begin(), c.heard.end(), [](const auto& h) { return h.ends_with("ok"); }));
  CHECK(all_stand_at(c, "1=1 2=1 3=1 4=1 5=1 6=1 7=1 8=1 9=1"));
}

TEST_CASE("a write needs one round to a follower and back, and no timer") {
  virtual_cluster c(3);
  c.start_all();
  const auto leader = c.await_leader();
  c.t.pass(1s);
  c.network->latency = 3ms;
  c.propose(leader, "x");
  c.t.pass(5ms);
  CHECK(c.heard.empty());
  c.t.pass(1ms);
  CHECK(c.heard == std::vector<std::string>{"x ok"});
}

TEST_CASE("when the leader's member is ended the group goes on, and nothing is lost or doubled") {
  virtual_cluster c(3);
  c.start_all();
  const auto leader = c.await_leader();
  for (const auto& text : numbered("a", 5, "")) c.propose(leader, text);
  REQUIRE(c.t.pass_until([&] { return c.heard.size() == 5; }));
  REQUIRE(c.end_role(leader, "group") == 1);
  for (const auto& text : numbered("b", 3, "")) c.propose(c.follower(), text);
  REQUIRE(c.t.pass_until([&] { return c.heard.size() == 8; }));
  CHECK(all_stand_at(c, "a1=1 a2=1 a3=1 a4=1 a5=1 b1=1 b2=1 b3=1"));
}

TEST_CASE("a node that was away is brought up to date, and a cluster that was all away, too") {
  virtual_cluster c(3);
  c.start_all();
  const auto away = c.follower();
  c.stop(away);
  for (const auto& text : numbered("a", 4, "")) c.propose(c.await_leader(), text);
  REQUIRE(c.t.pass_until([&] { return c.heard.size() == 4; }));
  c.start(away);
  CHECK(all_stand_at(c, "a1=1 a2=1 a3=1 a4=1"));
  for (std::uint64_t id = 1; id <= 3; ++id) c.stop(raft::node_id{id});
  c.start_all();
  c.propose(raft::node_id{2}, "b");
  CHECK(all_stand_at(c, "a1=1 a2=1 a3=1 a4=1 b=1"));
}

TEST_CASE("others lead soon after a leader's connection closes, without waiting for its silence") {
  virtual_cluster c(3);
  c.start_all();
  const auto old = c.await_leader();
  c.t.pass(1s);
  c.stop(old);
  c.t.pass(200ms);
  CHECK_FALSE(c.leader().is_none());
}

TEST_CASE(
    "a write that was passed to a leader that is then cut off does not wait for its deadline") {
  virtual_cluster c(3);
  c.start_all();
  const auto old = c.await_leader();
  c.t.pass(1s);
  const auto other = c.follower();
  c.propose(other, "x", 10s);
  c.t.run();
  c.isolate(old);
  CHECK(c.t.pass_until([&] { return !c.heard.empty(); }, 3s));
  CHECK(c.heard == std::vector<std::string>{"x outcome_unknown"});
}

TEST_CASE("the same seed gives the same messages in the same order, another seed others") {
  const auto seed = GENERATE(as<std::uint64_t>{}, 1, 2, 3, 4, 5);
  INFO("seed " << seed);
  const auto first = eventful_run(seed);
  const auto again = eventful_run(seed);
  CHECK(first.trace.size() > 300);
  CHECK(first.trace == again.trace);
  CHECK(first.heard == again.heard);
  CHECK(eventful_run(seed + 100).trace != first.trace);
  // Whatever the schedule: all nodes agree, and no command is applied twice.
  REQUIRE(first.states.size() == 1);
  CHECK(first.states.begin()->find("=2") == std::string::npos);
  for (const auto& h : first.heard) {
    const auto key = h.substr(0, h.find(' '));
    if (h.ends_with(" ok") && key[0] == 'o') {
      INFO(h);
      CHECK((" " + *first.states.begin() + " ").find(" " + key + "=1 ") != std::string::npos);
    }
  }
}

TEST_CASE("a proposal that a new leader replaced hears of it with the new leader's first entry") {
  virtual_cluster c(3);
  c.start_all();
  const auto old = c.await_leader();
  c.t.pass(1s);
  c.isolate(old);
  c.propose(old, "a", 60s);
  c.propose(old, "b", 60s);
  c.t.pass(2s);
  CHECK(c.heard.empty());
  c.heal();
  c.t.pass(1s);
  CHECK(c.heard == std::vector<std::string>{"a no_leader", "b no_leader"});
  CHECK(all_stand_at(c, ""));
}

}  // namespace virtual_cluster_test
