#include "groups/replicas/replica_watch.hpp"

#include "group_fixture.hpp"
#include "groups/replicas/assessment.hpp"
#include "groups/replicas/report_table.hpp"

namespace replica_watch_test {

using namespace troupe;
using namespace troupe::testing;

TEST_CASE("a replica that has lost its state reports so, and a healthy one rebuilds it") {
  scripted_group g;
  const raft::node_id self{1};
  const raft::node_id peer{2};
  const auto entry = std::make_shared<groups::group_entry>("orders", codec::group_id_of("orders"));
  entry->set_lacks_data(true);
  g.node.groups->put(entry);
  const auto reports = std::make_shared<groups::report_table>(1);
  g.t.keep(groups::spawn_replica_watch(*g.t.system, g.node, reports));
  g.t.run();

  const auto sent = reports->changes_for({{}, peer}).reports;
  REQUIRE(sent.size() == 1);
  const codec::replica_report healthy{.state = codec::replica_state::healthy};
  const groups::replica_set seen_by_peer{raft::make_configuration({self, peer}),
                                         {{peer, &healthy}, {self, sent.data()}}};
  CHECK(groups::replicas_to_rebuild(seen_by_peer) == std::vector{self});
}

}  // namespace replica_watch_test
