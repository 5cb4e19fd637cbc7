#include "cluster/founding/publish_founding.hpp"

#include "tests/groups/group_fixture.hpp"

namespace publish_founding_test {

using namespace troupe;
using namespace troupe::testing;

namespace {

/// Starts the replica as the registry does, at the last moment before the founding is stored.
struct overtaken_table {
  scripted_group* group;

  [[nodiscard]] bool set_founding(raft::group_id id, groups::founding_status status) const {
    const auto entry = std::make_shared<groups::group_entry>("orders", id);
    group->node.groups->put(entry);
    group->start();
    entry->set_actor(group->member);
    REQUIRE(group->status().core.peers.voters.empty());
    return group->node.facts->nodes->set_founding(id, std::move(status));
  }
};

}  // namespace

TEST_CASE("a replica that starts while its founding is being published is loaded") {
  scripted_group g;
  const auto id = codec::group_id_of("orders");
  const auto founding = g.node.facts->nodes->founding_of(id);
  g.node.facts->nodes->set_founding(id, {});
  overtaken_table table{&g};
  groups::publish_founding(table, g.node, id, founding);
  g.t.run();
  CHECK(g.status().core.peers.voters.size() == 3);
}

}  // namespace publish_founding_test
