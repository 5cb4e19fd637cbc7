// The health rules and the table of groups, for groups that come and go.
#include "cluster/health/group_table.hpp"
#include "tests/cluster/health/surveys.hpp"

namespace troupe::health::testing {
namespace {

using Catch::Contains;

/// healthy(), with the kind tenant and its group tenant:a.
survey with_tenant(bool is_placed) {
  auto seen = healthy();
  add_group(seen, "tenant:a", "tenant");
  const std::vector all{one, two, three};
  seen.placement = {.source = one,
                    .is_enabled = is_placed,
                    .nodes = {{one, {}}, {two, {}}, {three, {}}},
                    .apps = {{"tenant", {all, 1, {}, true}}},
                    .groups = {{"tenant:a", {"tenant", all, all}}}};
  return seen;
}

void add_to_directory(survey& seen, const std::string& name) {
  seen.placement->groups[name] = seen.placement->groups.at("tenant:a");
}

group_row row_named(const survey& seen, const std::string& name) {
  const auto rows = group_table(cluster_picture(seen));
  const auto found = std::ranges::find(rows, name, &group_row::name);
  REQUIRE(found != rows.end());
  return *found;
}

TEST_CASE("a kind's group is no fault at any moment of its creation or removal") {
  auto seen = with_tenant(GENERATE(false, true));
  const auto started = GENERATE(0, 1, 2, 3);  // how many nodes have a replica
  const bool has_leader = GENERATE(false, true);
  if (GENERATE(false, true)) add_to_directory(seen, "tenant:new");
  add_group(seen, "tenant:new", "tenant");
  for (auto& node : seen.nodes) {
    if (std::cmp_greater(node.id.value(), started)) {
      node.replicas.erase("tenant:new");
    } else if (!has_leader) {
      node.replicas["tenant:new"] = {.app = "tenant", .is_electing = true};
    }
  }
  CHECK(lines_of(seen).empty());
  for (const auto& row : group_table(cluster_picture(seen))) {
    CHECK((!row.is_leaderless && !row.has_missing_replica));
  }
}

TEST_CASE("a kind's group without a leader is a fault once that lasts or has a cause") {
  auto seen = with_tenant(true);
  add_to_directory(seen, "tenant:new");
  SECTION("its replicas have waited for longer than an election") {
    for (auto& node : seen.nodes) node.replicas["tenant:new"] = {.app = "tenant"};
    CHECK_THAT(only_finding(seen), Contains("no_leader") && Contains("reach each other"));
  }
  SECTION("only one replica runs") {
    seen.nodes[0].replicas["tenant:new"] = {.app = "tenant"};
    CHECK_THAT(only_finding(seen), Contains("do not run on nodes 2, 3"));
  }
  SECTION("most of its voters cannot write") {
    seen.nodes[1].machine.is_disk_full = seen.nodes[2].machine.is_disk_full = true;
    CHECK_THAT(lines_of(seen), Contains("groups without a leader: tenant:new"));
  }
  CHECK(row_named(seen, "tenant:new").is_leaderless);
}

TEST_CASE("a group without a leader is offered a rescue only if it has lost its majority") {
  auto seen = with_tenant(true);
  const bool has_majority = GENERATE(false, true);
  kill(seen, three);
  for (auto& node : seen.nodes) lose_leader(node, "tenant:a");
  if (!has_majority) seen.nodes[1].replicas.at("tenant:a").last = {};
  REQUIRE_THAT(lines_of(seen), Contains("groups without a leader: tenant:a"));
  CHECK((lines_of(seen).find("troupectl rescue") == std::string::npos) == has_majority);
}

TEST_CASE("a factory that fails for many groups is one finding, with its exception") {
  auto seen = with_tenant(GENERATE(false, true));
  for (int i = 100; i < 400; ++i) {
    const auto name = "tenant:" + std::to_string(i);
    add_to_directory(seen, name);
    for (auto& node : seen.nodes) {
      node.replicas[name] = {.app = "tenant",
                             .is_available = false,
                             .problems = {{"not_started", "the factory threw: " + name}}};
    }
  }
  seen.nodes[0].not_ready = {"tenant:100: starting", "tenant: 299 more are not ready"};
  CHECK(check_stop(seen, one)->obstacles.empty());  // or the fix could not be deployed
  CHECK_THAT(only_finding(seen),
             Contains("not_started: nodes 1, 2, 3 cannot start tenant:100, tenant:101, "
                      "tenant:102 and 297 more: the factory threw: tenant:100;"));
}

TEST_CASE("on a full disk, no remedy removes a whole kind, and looking comes before removing") {
  auto seen = with_tenant(false);
  add_group(seen, "tenant:b", "tenant");
  add_to_directory(seen, "tenant:b");
  seen.placement->groups.at("tenant:a").bytes = 1'000;
  for (auto& node : seen.nodes) node.machine.is_disk_full = true;
  CHECK_THAT(lines_of(seen), !Contains("troupectl app"));
  const auto commands = diagnose(seen).findings.back().remedy.commands;
  REQUIRE(commands.size() == 2);
  CHECK(commands[0].line == "troupectl group list tenant --largest");
  CHECK(commands[1].line == "troupectl group remove tenant:a");
  CHECK(commands[1].is_destructive);
}

TEST_CASE("a group's row has no leader while its followers still name a dead one") {
  auto seen = with_tenant(true);
  kill(seen, one);
  seen.placement->source = two;
  const auto row = row_named(seen, "tenant:a");
  CHECK((row.is_leaderless && row.has_missing_replica));
  CHECK(row.out_of_service == std::vector{one});
}

TEST_CASE("a group's row is missing a replica until the repair has ended") {
  auto seen = with_tenant(true);
  kill(seen, three);
  auto& group = seen.placement->groups.at("tenant:a");
  group.voters = {one, two, four};
  group.possible_voters = {one, two, three, four};
  group.move_targets = {four};
  const auto row = row_named(seen, "tenant:a");
  CHECK(row.has_missing_replica);
  CHECK(row.voters == std::vector{one, two, three});
  CHECK(row.arriving == std::vector{four});
  CHECK(row.leaving == std::vector{three});
}

TEST_CASE("a group's row has the quota use that its leader reports") {
  auto seen = with_tenant(true);
  seen.nodes[1].quotas["tenant:a"] = {.size = 1, .size_max = 9};  // a deposed leader's
  CHECK_FALSE(row_named(seen, "tenant:a").quota.has_value());
  seen.nodes[0].quotas["tenant:a"] = {.size = 5, .size_max = 9};
  CHECK(row_named(seen, "tenant:a").quota.value_or(quota_report{}).size == 5);
}

TEST_CASE("a group's row names the members that are catching up, but not a usual lag") {
  auto seen = with_tenant(true);
  for (auto& node : seen.nodes) node.replicas.at("tenant:a").applied = raft::log_index{50'000};
  auto& own = seen.nodes[2].replicas.at("tenant:a");
  auto& progress = seen.nodes[0].replicas.at("tenant:a").progress.at(three);
  own.applied = own.commit = raft::log_index{30'000};
  std::map<node_id, std::uint64_t> expected{{three, 20'000}};
  SECTION("it has only reported earlier than its leader") {
    expected.clear();
  }
  SECTION("its log is behind") {
    progress.match = own.commit;
  }
  SECTION("it receives a snapshot") {
    progress.match = {};
  }
  SECTION("it has the entries, but has not applied them") {
    own.commit = raft::log_index{50'000};
  }
  SECTION("its node is not ready, and does not name the group") {
    seen.nodes[2].not_ready = {"tenant: 7 more are not ready"};
  }
  SECTION("it has not loaded its state") {
    own = {.app = "tenant"};
    expected[three] = 50'000;
  }
  SECTION("it is faulty, and so makes no progress") {
    progress.match = {};
    own.problems = {{"stuck", "why"}};
    expected.clear();
  }
  CHECK((row_named(seen, "tenant:a").catching_up == expected));
}

}  // namespace
}  // namespace troupe::health::testing
