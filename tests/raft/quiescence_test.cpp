// Idle groups fall silent, and wake when there is reason to.
#include <catch2/catch.hpp>
#include <limits>

#include "cluster.hpp"

using namespace troupe::raft;
using namespace troupe::raft::testing;

namespace {

constexpr auto never = std::numeric_limits<std::uint32_t>::max();

/// 1 leads, nothing is left to do, and everybody has fallen silent.
cluster silent_cluster() {
  cluster c(0);
  for (std::uint64_t id = 1; id <= 3; ++id) {
    auto o = options_of(id);
    o.quiesce_after_ticks = 3;
    c.add(id, o, disk_of({1, 2, 3}));
  }
  c.elect(1);
  for (int i = 0; i < 6; ++i) {
    c[1]->tick(1);
    c.settle();
  }
  for (std::uint64_t id = 1; id <= 3; ++id) {
    REQUIRE(c[id]->status().quiesced);
  }
  return c;
}

}  // namespace

TEST_CASE("a silent group has no timer, and its leader stays") {
  auto c = silent_cluster();
  for (std::uint64_t id = 1; id <= 3; ++id) {
    CHECK(c[id]->ticks_until_due() == never);
    c[id]->tick(1000);
  }
  c.settle();
  CHECK(c[1]->soft().role == role::leader);
  CHECK(c[2]->soft().leader == node_id{1});
}

TEST_CASE("a proposal wakes a silent group") {
  auto c = silent_cluster();
  REQUIRE(!c.propose(1, "x"));
  c.settle();
  CHECK(!c[1]->status().quiesced);
  CHECK(!c[2]->status().quiesced);
  CHECK(c[3]->commit() == c[1]->commit());
  CHECK(c[2]->ticks_until_due() < never);
}

TEST_CASE("a follower that is awake wakes the leader, which is heard before it is replaced") {
  auto c = silent_cluster();
  c[2]->unreachable(node_id{3});
  c[2]->tick(25);
  c.settle();
  c[1]->tick(1);
  c.settle();
  CHECK(c[1]->soft().role == role::leader);
  CHECK(c[2]->soft().leader == node_id{1});
}

TEST_CASE("a silent group replaces a leader that is known to be gone") {
  auto c = silent_cluster();
  c.isolate(1);
  c[2]->forget_leader();
  c[3]->forget_leader();
  c[2]->tick(30);
  c.settle();
  CHECK(c[2]->soft().role == role::leader);
}

TEST_CASE("a woken leader finds out anew whether a quorum is there") {
  auto c = silent_cluster();
  c.isolate(1);
  c[1]->unreachable(node_id{2});
  c[1]->tick(10);
  c.settle();
  CHECK(c[1]->soft().role == role::follower);
}

TEST_CASE("a group with a follower behind does not fall silent") {
  cluster c(0);
  for (std::uint64_t id = 1; id <= 3; ++id) {
    auto o = options_of(id);
    o.quiesce_after_ticks = 3;
    c.add(id, o, disk_of({1, 2, 3}));
  }
  c.elect(1);
  c.isolate(3);
  REQUIRE(!c.propose(1, "x"));
  for (int i = 0; i < 8; ++i) {
    c[1]->tick(1);
    c.settle();
  }
  CHECK(!c[1]->status().quiesced);
  CHECK(!c[2]->status().quiesced);
}

TEST_CASE("a member of low priority campaigns behind the others") {
  for (std::uint8_t priority = 1; priority <= 4; ++priority) {
    auto h =
        follower_with(disk_of({1, 2, 3}), [&](core_options& o) { o.election_priority = priority; });
    const auto due = h->ticks_until_due();
    const auto least = 10U * (5U - priority);
    CHECK(due >= least);
    CHECK(due < least + 10U);
  }
}

namespace {

/// Nothing reaches `id` or leaves it, and every host reports that.
void disconnect(cluster& c, std::uint64_t id) {
  c.isolate(id);
  for (const auto& [other, h] : c.hosts()) {
    if (other == id) continue;
    (*h)->link_changed(node_id{id}, false);
    c[id]->link_changed(node_id{other}, false);
  }
}

void reconnect(cluster& c, std::uint64_t id) {
  c.heal();
  for (const auto& [other, h] : c.hosts()) {
    if (other == id) continue;
    (*h)->link_changed(node_id{id}, true);
    c[id]->link_changed(node_id{other}, true);
  }
}

}  // namespace

TEST_CASE("the loss of a follower wakes only the leader, and not for long") {
  auto c = silent_cluster();
  disconnect(c, 3);
  CHECK(c[1]->ticks_until_due() < never);
  CHECK(c[2]->ticks_until_due() == never);
  c.tick(6);
  CHECK(c[1]->ticks_until_due() == never);
  const auto progress = c[1]->status().progress;
  CHECK(progress.at(1).recently_active);
  CHECK_FALSE(progress.at(2).recently_active);
}

TEST_CASE("a group quiesces without a disconnected follower, which catches up when it returns") {
  auto c = silent_cluster();
  disconnect(c, 3);
  REQUIRE(!c.propose(1, "x"));
  c.tick(50);
  CHECK(c[1]->status().quiesced);
  CHECK(c[2]->status().quiesced);
  CHECK(c[3]->commit() < c[1]->commit());

  const auto term = c[1]->soft().term;
  reconnect(c, 3);
  c.tick(50);
  CHECK(c[3]->commit() == c[1]->commit());
  for (std::uint64_t id = 1; id <= 3; ++id) {
    CHECK(c[id]->status().quiesced);
    CHECK(c[id]->soft().term == term);
  }
}

TEST_CASE("a leader that loses a second follower steps down, and waits for a connection") {
  auto c = silent_cluster();
  disconnect(c, 3);
  disconnect(c, 2);
  CHECK_FALSE(c[1]->status().quiesced);
  c.tick(100);
  for (std::uint64_t id = 1; id <= 3; ++id) {
    CHECK(c[id]->soft().leader.is_none());
    CHECK(c[id]->ticks_until_due() == never);
  }

  c.heal();
  c.isolate(3);
  c[1]->link_changed(node_id{2}, true);
  c[2]->link_changed(node_id{1}, true);
  c.tick(100);
  REQUIRE(c.leader() != 0);
  CHECK(c[c.leader()]->status().quiesced);
}

TEST_CASE("a member that is cut off from the leader alone does not depose it") {
  const bool is_one_way = GENERATE(false, true);
  auto c = silent_cluster();
  const auto term = c[1]->soft().term;
  c.loses = [=](const message& m) {
    return (m.from == node_id{3} && m.to == node_id{1}) ||
           (!is_one_way && m.from == node_id{1} && m.to == node_id{3});
  };
  c[3]->link_changed(node_id{1}, false);
  if (!is_one_way) c[1]->link_changed(node_id{3}, false);
  c.tick(500);
  CHECK(c.leader() == 1);
  CHECK(c[2]->soft().term == term);
}

TEST_CASE("a follower does not quiesce while it has no connection to its leader") {
  auto c = silent_cluster();
  c[3]->link_changed(node_id{1}, false);
  c[3]->step({node_id{1}, node_id{3}, c[1]->soft().term,
              heartbeat_request{.commit = c[1]->commit(), .round = {}, .quiesce = true}});
  CHECK(c[3]->ticks_until_due() < never);
}

TEST_CASE("a disconnected follower does not keep the leader from compacting its log") {
  auto c = silent_cluster();
  c.isolate(3);
  REQUIRE(!c.propose(1, "x"));
  c.settle();
  CHECK(c[1]->compactable() < c[1]->commit());
  c[1]->link_changed(node_id{3}, false);
  CHECK(c[1]->compactable() == c[1]->commit());
}

TEST_CASE("a single voter quiesces while its only learner is disconnected") {
  cluster c(0);
  auto o = options_of(1);
  o.quiesce_after_ticks = 3;
  c.add(1, o, disk_of({1}, {2}));
  c.isolate(2);
  c[1]->link_changed(node_id{2}, false);
  c.elect(1);
  c.tick(10);
  CHECK(c[1]->ticks_until_due() == never);
}

TEST_CASE("a replica that has voted awaits the election until it hears of a leader") {
  cluster c(3);
  c.loses = [](const message& m) { return std::holds_alternative<append_request>(m.body); };
  CHECK_FALSE(c[2]->awaits_election());
  c.elect(1);
  CHECK(c[2]->awaits_election());
  c.tick(3);
  REQUIRE(c[2]->soft().leader == node_id{1});
  c[2]->forget_leader();
  CHECK_FALSE(c[2]->awaits_election());
}
