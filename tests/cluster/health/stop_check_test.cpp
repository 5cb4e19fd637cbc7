#include "tests/cluster/health/surveys.hpp"

namespace troupe::health::testing {
namespace {

/// "GROUP REASON" of each obstacle.
std::string obstacles(const survey& seen, node_id id, const std::set<std::string>& ignored = {}) {
  const auto verdict = check_stop(seen, id, ignored).value();
  std::string text;
  for (const auto& each : verdict.obstacles) {
    text.append(text.empty() ? "" : ", ").append(each.group).append(" ").append(each.reason);
  }
  return text;
}

}  // namespace

TEST_CASE("any node of a healthy cluster can stop, and no other") {
  CHECK(obstacles(placed(), one).empty());
  CHECK(obstacles(placed(), {}).empty());
  CHECK_FALSE(check_stop(placed(), four));
}

TEST_CASE("a replica counts only if it is running and can write") {
  auto seen = placed();
  auto& third = seen.nodes[2];
  SECTION("it lags") {
    seen.nodes[0].replicas["shop:0"].progress[three].match = raft::log_index{10};
  }
  SECTION("its program does not add the app") {
    unregister(third, "shop:0");
  }
  SECTION("it restarts") {
    third.replicas["shop:0"].is_available = false;
  }
  SECTION("it is not ready") {
    third.not_ready = {"shop:0: catching up"};
  }
  SECTION("its processor is stuck") {
    third.replicas["shop:0"].problems = {{"stuck", "why"}};
  }
  CHECK(obstacles(seen, two) == "shop:0 no_quorum");
  CHECK(obstacles(seen, {}) == "shop:0 no_quorum");
  CHECK(obstacles(seen, three).empty());
}

TEST_CASE("a group that no node runs any more is an obstacle until it is ignored") {
  auto seen = placed();
  seen.placement->apps["shop"].hosts.clear();
  for (auto& node : seen.nodes) {
    unregister(node, "a");
    unregister(node, "shop:0");
  }
  CHECK(obstacles(seen, two) == "a unregistered, shop unregistered");
  CHECK(obstacles(seen, {}, {"a"}) == "shop unregistered");
  CHECK(obstacles(seen, two, {"a", "shop"}).empty());
}

TEST_CASE("an ignored group is skipped only while a running voter's program lacks it") {
  auto seen = placed();
  const auto group = GENERATE(as<std::string>{}, "a", "shop:0");
  const std::set<std::string> ignored{group == "a" ? "a" : "shop"};
  const auto is_obstacle = [&](node_id id) {
    return obstacles(seen, id, ignored).find(group + " no_") != std::string::npos;
  };
  SECTION("a rollout passes every node") {
    CHECK(obstacles(seen, three, ignored).empty());
    unregister(seen.nodes[2], group);
    CHECK(obstacles(seen, two) == group + " no_quorum");
    CHECK(obstacles(seen, two, ignored).empty());
    unregister(seen.nodes[1], group);
    lose_leader(seen.nodes[0], group);
    CHECK(obstacles(seen, one) == group + " no_leader");
    CHECK(obstacles(seen, one, ignored).empty());
  }
  SECTION("every program has it") {
    kill(seen, three);
    CHECK(is_obstacle(one));
  }
  SECTION("the voter that lacks it is down") {
    kill(seen, three);
    seen.placement->apps["shop"].hosts = {one, two};
    CHECK(is_obstacle(one));
    CHECK_THAT(check_stop(seen, one)->obstacles.back().message, !Catch::Contains("--ignore"));
  }
  SECTION("the node that lacks it is no voter") {
    seen.nodes.push_back({four, "1.0"});
    kill(seen, three);
    CHECK(is_obstacle(one));
  }
}

TEST_CASE("a node that is down or has a full disk counts in no group") {
  auto seen = healthy();
  if (GENERATE(true, false)) {
    kill(seen, three);
  } else {
    seen.nodes[2].machine.is_disk_full = true;
  }
  CHECK(obstacles(seen, one) == "a no_quorum, b no_quorum");
  CHECK(obstacles(seen, three).empty());
}

TEST_CASE("a node cannot stop if the others reach each other only through it") {
  auto seen = healthy();
  cut(seen, two, three);
  CHECK(obstacles(seen, one) == "a no_quorum, b no_quorum");
  CHECK(obstacles(seen, two).empty());
}

TEST_CASE("a rollout stops at a program that is too new for unfinished runs, and can go back") {
  auto seen = placed();
  for (auto& node : seen.nodes) node.apps["shop"].shards["shop:0"].oldest_run_version = 2;
  seen.nodes[2].apps["shop"].oldest_version = 2;
  CHECK(obstacles(seen, {}).empty());
  seen.nodes[2].apps["shop"].oldest_version = 3;
  CHECK(obstacles(seen, two) == "shop workflow_version");
  CHECK(obstacles(seen, {}) == "shop workflow_version");
  CHECK(obstacles(seen, three).empty());
}

TEST_CASE("a fix can be deployed to replicas that all have a fault") {
  auto seen = healthy();
  for (const int node : {1, 2}) seen.nodes[node].replicas["a"].problems = {{"suspended", "why"}};
  CHECK(obstacles(seen, two).empty());
  CHECK(obstacles(seen, one) == "a no_quorum");
}

TEST_CASE("a node whose report is late may have the only working replica") {
  auto seen = healthy();
  for (const int node : {0, 1}) seen.nodes[node].replicas["a"].problems = {{"suspended", "why"}};
  lose_report(seen, three);
  CHECK(obstacles(seen, three) == "a no_quorum");
}

TEST_CASE("a node that has not reported counts in no quorum") {
  auto seen = placed();
  lose_report(seen, three);
  CHECK(obstacles(seen, two) == "a unknown, b unknown, shop:0 unknown");
}

TEST_CASE("a group without a leader is an obstacle, unless no program runs it and it is ignored") {
  auto seen = placed();
  seen.placement->groups["a"] = {{}, {one, two, three}, {one, two, three}};
  for (auto& node : seen.nodes) lose_leader(node, "a");
  CHECK(obstacles(seen, two) == "a no_leader");
  for (auto& node : seen.nodes) unregister(node, "a");
  CHECK(obstacles(seen, {}) == "a unregistered");
  CHECK(obstacles(seen, {}, {"a"}).empty());
  kill(seen, three);
  CHECK(obstacles(seen, three, {"a"}).empty());
}

TEST_CASE("a node that knows no voters yet approves no stop") {
  auto seen = healthy();
  seen.nodes.resize(1);
  for (auto& [name, replica] : seen.nodes[0].replicas) replica = {};
  CHECK(obstacles(seen, two) == "a no_leader, b no_leader");
}

TEST_CASE("a learner cannot stop if it is about to become a voter that the quorum needs") {
  auto seen = placed();
  auto& led = seen.nodes[0].replicas["shop:0"];
  led.peers.learners = {four};
  led.progress[four] = {true, led.last};
  seen.placement->nodes[four] = {};
  seen.placement->apps["shop"].hosts.push_back(four);
  seen.placement->groups["shop:0"].voters = {one, two, four};
  CHECK(obstacles(seen, four).empty());
  seen.placement->nodes[two].is_down = true;
  CHECK(obstacles(seen, four) == "shop:0 no_quorum");
}

TEST_CASE("no node can stop while the directory may be out of date") {
  auto seen = placed();
  seen.placement->is_current = false;
  CHECK(obstacles(seen, two) == "cluster:directory no_leader");
}

}  // namespace troupe::health::testing
