#include "apps/ctl/backup/replica_barrier.hpp"

#include <catch2/catch.hpp>

namespace troupe::apps::replica_barrier_test {
namespace {

group_listing listed(int node, const char* role, int term, int applied, int last) {
  nlohmann::json body{{"node", node}};
  body["groups"].push_back({{"name", "kv"},
                            {"available", true},
                            {"role", role},
                            {"term", term},
                            {"applied", applied},
                            {"last", last}});
  return {"", body};
}

}  // namespace

TEST_CASE("a barrier ignores a deposed leader and later writes") {
  replica_barrier barrier;
  CHECK(barrier.obstacle({listed(1, "leader", 1, 5, 5), listed(2, "candidate", 2, 9, 9)}) ==
        "group kv on node 1 has no leader");
  CHECK(barrier.obstacle({listed(1, "leader", 1, 5, 5), listed(2, "leader", 2, 9, 9)}) ==
        "group kv on node 1 is behind");
  CHECK(
      barrier.obstacle({listed(1, "follower", 2, 9, 20), listed(2, "leader", 2, 25, 30)}).empty());
}

TEST_CASE("a barrier does not wait for entries that a new leader has replaced") {
  replica_barrier barrier;
  CHECK_FALSE(barrier.obstacle({listed(1, "leader", 1, 5, 9)}).empty());
  CHECK(barrier.obstacle({listed(1, "follower", 2, 6, 6), listed(2, "leader", 2, 6, 6)}).empty());
}

TEST_CASE("a replica that does not run never passes a barrier") {
  auto node = listed(1, "leader", 1, 5, 5);
  node.body["unregistered"][0]["name"] = "orders";
  CHECK(replica_barrier().obstacle({node}) == "group orders on node 1 is unregistered");
}

}  // namespace troupe::apps::replica_barrier_test
