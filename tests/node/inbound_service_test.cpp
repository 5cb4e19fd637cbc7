// What a node does with the Raft messages of a plain frame.
#include "cluster_fixture.hpp"
#include "codec/group_name.hpp"

namespace inbound_service_test {

using namespace troupe;
using namespace troupe::testing;

TEST_CASE("a snapshot message outside a transfer is dropped, as its path would be the sender's") {
  cluster c(1);
  auto& node = c.at(1);
  REQUIRE(eventually([&] { return cluster::reasons_of(node).empty(); }));
  const raft::term later{99};
  const raft::node_id sender{2};
  const raft::install_snapshot snapshot{
      {raft::log_index{100}, later, raft::make_configuration({raft::node_id{1}, sender})},
      raft::bytes(node.inside().options.data_directory + "/not-a-snapshot")};
  node.inside().inbound->messages(
      {{codec::group_id_of("counter"), {sender, raft::node_id{1}, later, snapshot}}});
  const auto applied = node.group("counter").propose("1").get();
  REQUIRE(applied);
  CHECK(applied->term < later);
}

}  // namespace inbound_service_test
