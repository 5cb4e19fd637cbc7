#include "cluster/placement/planner/app_plan.hpp"

#include <catch2/catch.hpp>

#include "cluster/placement/wording.hpp"
#include "tests/cluster/placement/fixture.hpp"

namespace troupe::placement::testing {
namespace {

void declare(fixture& f, std::uint64_t node, std::uint32_t shards,
             version_range versions = {1, 1}) {
  f.given(
      register_node{node_id{node}, {100 + node, "a", 1, {{"bank", versions}}, {{"bank", shards}}}});
}

/// The directory's voters are nodes 1 to 3.
fixture with_directory(std::string_view zones, bool is_enabled) {
  fixture f(zones, is_enabled);
  f.add_directory_group(ids({1, 2, 3}));
  return f;
}

void create_bank(fixture& f, std::uint32_t version) {
  f.given(create_app{"bank", version, {{group_id{10}, ids({1, 2, 3})}}});
}

}  // namespace

TEST_CASE("an app can be created with a majority of the voters, and is complete with all") {
  auto f = with_directory("aaaa", false);
  declare(f, 1, 8);
  declare(f, 4, 8);  // a learner
  CHECK(plan_apps(f.state).creations.empty());
  CHECK(plan_apps(f.state).problems ==
        std::vector<app_problem>{{"bank", app_problem_kind::too_few_hosts, node_id{2}, 8}});
  declare(f, 2, 8);
  CHECK_FALSE(plan_apps(f.state).creations.at(0).is_complete);
  declare(f, 3, 8);
  const auto plan = plan_apps(f.state);
  CHECK(plan.creations.at(0).is_complete);
  CHECK(plan.creations.at(0).app == app_record{"bank", 8, 1});
  CHECK(plan.problems.empty());
}

TEST_CASE("with placement enabled, a new app waits for every node that is up") {
  auto f = with_directory("aaaa", true);
  for (const auto node : {1, 2, 3}) declare(f, node, 8);
  CHECK_FALSE(plan_apps(f.state).creations.at(0).is_complete);
  f.given(set_down{node_id{4}});
  CHECK(plan_apps(f.state).creations.at(0).is_complete);
  f.given(set_paused{});
  CHECK(plan_apps(f.state).problems.at(0).kind == app_problem_kind::placement_paused);
}

TEST_CASE("a node with another shard count is reported before and after the creation") {
  auto f = with_directory("aaa", false);
  declare(f, 1, 1);
  declare(f, 2, 16);
  CHECK(plan_apps(f.state).creations.empty());
  declare(f, 3, 1);
  const std::vector<app_problem> expected{
      {"bank", app_problem_kind::shard_count_differs, node_id{2}, 1}};
  CHECK(plan_apps(f.state).problems == expected);
  CHECK(plan_apps(f.state).creations.at(0).app.shard_count == 1);
  create_bank(f, 1);
  CHECK(plan_apps(f.state).problems == expected);
  CHECK(describe(expected.front(), f.state).find("node 2 has shards(16)") != std::string::npos);
}

TEST_CASE("an app is not created under the name of a processor's group") {
  auto f = with_directory("aaa", false);
  f.given(create_group{"bank", {group_id{5}, ids({1, 2, 3})}});
  for (const auto node : {1, 2, 3}) declare(f, node, 4);
  CHECK(plan_apps(f.state).creations.empty());
  CHECK(plan_apps(f.state).problems.at(0).kind == app_problem_kind::name_in_use);
}

TEST_CASE("a new app starts at the highest version that its hosts share") {
  auto f = with_directory("aaa", false);
  declare(f, 1, 1, {3, 4});
  declare(f, 2, 1, {1, 2});
  CHECK(plan_apps(f.state).problems.at(0).kind == app_problem_kind::no_common_version);
  declare(f, 2, 1, {1, 3});
  CHECK(plan_apps(f.state).creations.at(0).app.active_version == 3);
}

TEST_CASE("the active version changes after the last node's upgrade or rollback") {
  auto f = with_directory("aaa", false);
  for (const auto node : {1, 2, 3}) declare(f, node, 1);
  create_bank(f, 1);
  for (const std::uint32_t version : {2, 1}) {
    for (const auto node : {1, 2, 3}) {
      CHECK(plan_apps(f.state).activations.empty());
      declare(f, node, 1, {1, version});
    }
    f.given(plan_apps(f.state).activations.at(0));
    CHECK(f.state.apps.at("bank").active_version == version);
  }
}

}  // namespace troupe::placement::testing
