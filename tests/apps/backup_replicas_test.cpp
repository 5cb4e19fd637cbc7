// Tests which replica a backup reads for a group with problems, and when it warns of missing
// writes.
#include <catch2/catch.hpp>

#include "apps/ctl/backup/replicas.hpp"
#include "codec/unnamed_group.hpp"

namespace troupe::apps::backup_replicas_test {
namespace {

using nlohmann::json;

/// A replica of a group with voters 1, 2 and 3 whose entries are all commands.
group_listing replica(int node, const std::string& problem, int applied, int last,
                      const std::string& role = "follower", const std::string& name = "orders") {
  json shown{{"name", name}, {"role", role}, {"applied", applied}, {"last", last}};
  for (const int id : {1, 2, 3}) shown["members"].push_back({{"id", id}, {"voter", true}});
  if (!problem.empty()) shown["problems"].push_back({{"kind", problem}, {"message", ""}});
  json body{{"node", node}, {"groups", json::array()}};
  body[problem == "unregistered" ? "unregistered" : "groups"].push_back(shown);
  return {"node" + std::to_string(node), body};
}

group_listing stored(int node, int applied, int last) {
  return replica(node, "unregistered", applied, last, "unregistered");
}

planned_group plan(const std::vector<group_listing>& listings) {
  const auto all = plan_groups(listings);
  REQUIRE(all.size() == 1);
  return all.at("orders");
}

}  // namespace

TEST_CASE("an unregistered group is read from the node that has applied the most") {
  const auto found = plan({stored(1, 4, 4), stored(2, 9, 9), stored(3, 8, 9)});
  CHECK(found.is_unregistered);
  CHECK(found.endpoint == "node2");
  CHECK(found.warning.empty());
}

TEST_CASE("unapplied commands cause a warning only if a majority may have them") {
  CHECK(plan({stored(1, 4, 4), stored(2, 9, 9), stored(3, 9, 12)}).warning.empty());
  CHECK_FALSE(plan({stored(1, 4, 4), stored(2, 9, 10), stored(3, 9, 12)}).warning.empty());
  CHECK_FALSE(plan({stored(2, 9, 9), stored(3, 9, 12)}).warning.empty());
}

TEST_CASE("a backup warns unless a majority of an unregistered group's replicas is seen") {
  CHECK(plan({stored(1, 9, 9), stored(2, 9, 9)}).warning.empty());
  CHECK_FALSE(plan({stored(1, 9, 9)}).warning.empty());
}

TEST_CASE("a group that still has a leader and a healthy replica is saved as usual") {
  const auto found = plan({stored(1, 4, 4), replica(2, "", 9, 9, "leader"), replica(3, "", 9, 9)});
  CHECK_FALSE(found.is_unregistered);
  CHECK(found.endpoint.empty());
}

TEST_CASE("a diverged replica is not read although it has applied the most") {
  CHECK(plan({replica(1, "diverged", 9, 9), replica(2, "suspended", 7, 9)}).endpoint == "node2");
}

TEST_CASE("a group that is not founded yet is left out without a warning") {
  const auto found = plan({replica(1, "not_founded", 0, 0)});
  CHECK(found.is_empty);
  CHECK(found.warning.empty());
}

TEST_CASE("a stopped group that shows no state is left out with a warning") {
  const auto found = plan({replica(1, "conflict", 0, 0)});
  CHECK(found.is_empty);
  CHECK_FALSE(found.warning.empty());
}

TEST_CASE("a group is saved under its real name if any node knows it") {
  const auto placeholder = codec::unnamed_group(codec::group_id_of("orders"));
  const auto found = plan({stored(1, 4, 4), replica(2, "unregistered", 9, 9, "", placeholder)});
  CHECK(found.name_there == placeholder);
}

}  // namespace troupe::apps::backup_replicas_test
