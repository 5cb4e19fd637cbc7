// Which apps a node's readiness waits for.
#include "cluster/planning/shard_readiness.hpp"

#include "cluster/directory/app_table.hpp"
#include "tests/cluster/directory/told_directory.hpp"
#include "tests/groups/group_fixture.hpp"

namespace shard_readiness_test {

using namespace troupe;
using namespace troupe::testing;

TEST_CASE("stored groups are ready without a new app while a node keeps the directory unfounded") {
  const scripted_group fixture;
  const groups::cluster_parts node{fixture.node, std::make_shared<told_directory>(),
                                   std::make_shared<groups::app_table>()};
  groups::app_spec shop;
  shop.name = "shop";
  node.apps->add(std::move(shop));
  const auto waits = [&node] { return !groups::scope_of_readiness(node, {}).missing.empty(); };
  auto& nodes = *node.facts->nodes;

  nodes.set_founding_waits_for("node 3");
  CHECK(waits());  // it has nothing else to serve
  node.groups->put(std::make_shared<groups::group_entry>("orders", codec::group_id_of("orders")));
  CHECK_FALSE(waits());

  SECTION("the node reports") {
    nodes.set_founding_waits_for({});
    CHECK(waits());
  }
  SECTION("the directory is founded") {
    nodes.set_founding(placement::directory_group, {.start = {}, .is_founded = true});
    CHECK(waits());
  }
}

TEST_CASE("with a kind, the directory decides readiness unless a fixed group does") {
  const scripted_group fixture;
  const auto directory = std::make_shared<told_directory>();
  directory->state.apps["tenant"] = {.name = "tenant", .shard_count = 0};
  const groups::cluster_parts node{fixture.node, directory, std::make_shared<groups::app_table>()};
  const auto orders = std::make_shared<groups::group_entry>("orders", codec::group_id_of("orders"));
  node.groups->put(orders);
  node.groups->put(std::make_shared<groups::group_entry>(std::string(codec::directory_group_name),
                                                         placement::directory_group));
  const auto needs_directory = [&node](const std::set<std::string>& dispensable) {
    return std::ranges::contains(groups::scope_of_readiness(node, {}, dispensable).replicas,
                                 placement::directory_group, &groups::group_entry::id);
  };
  CHECK_FALSE(needs_directory({}));
  CHECK(needs_directory({"orders"}));
  groups::group_spec stand_in;
  stand_in.is_stand_in = true;
  orders->describe(stand_in);
  CHECK(needs_directory({}));
}

}  // namespace shard_readiness_test
