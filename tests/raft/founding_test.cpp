// The first election of a group whose members are all new.
#include <catch2/catch.hpp>
#include <random>

#include "cluster.hpp"

namespace founding_test {

using namespace troupe::raft;
using namespace troupe::raft::testing;

/// With the options that a node gives its members.
cluster new_group(std::uint64_t size, bool needs_all) {
  cluster group(0);
  std::vector<node_id> voters(size);
  for (std::uint64_t id = 1; id <= size; ++id) voters[id - 1] = node_id{id};
  for (const node_id id : voters) {
    core_options options;
    options.self = id;
    options.seed = id.value();
    options.first_election_needs_all = needs_all;
    options.may_have_lost_all = true;
    disk empty;
    empty.snapshot.peers = make_configuration(voters);
    group.add(id.value(), options, empty);
  }
  return group;
}

TEST_CASE("founding: a first leader whose entry reached no follower does not block the group") {
  auto group = new_group(GENERATE(2, 3, 5), GENERATE(true, false));
  group.loses = [](const message& m) { return std::holds_alternative<append_request>(m.body); };
  for (int tick = 0; tick < 100 && group.leader() == 0; ++tick) group.tick();
  REQUIRE(group.leader() != 0);
  group.loses = [](const message&) { return true; };
  group.tick(100);
  REQUIRE(group.leader() == 0);
  if (GENERATE(false, true)) {
    for (const auto& each : group.hosts()) {
      each.second->crash();
      each.second->start();
    }
  }
  group.loses = {};
  group.tick(200);
  CHECK(group.leader() != 0);
}

TEST_CASE("founding: whichever messages are lost at first, the group gets a leader") {
  for (std::uint32_t seed = 1; seed <= 400; ++seed) {
    CAPTURE(seed);
    std::mt19937 chance(seed);
    auto group = new_group(2 + seed % 4, chance() % 2 == 0);
    group.loses = [&](const message& m) {
      return chance() % 10 < (std::holds_alternative<append_request>(m.body) ? 9U : 2U);
    };
    group.tick(chance() % 100);
    group.loses = [](const message&) { return true; };
    group.tick(50);
    group.loses = {};
    group.tick(200);
    REQUIRE(group.leader() != 0);
  }
}

}  // namespace founding_test
