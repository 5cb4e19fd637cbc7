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

}  // namespace shard_readiness_test
