#include "backup/best_survivor.hpp"

#include <catch2/catch.hpp>

namespace best_survivor_test {

using namespace troupe;
using raft::node_id;

TEST_CASE("a replica that has missed its removal is no second cluster") {
  // Node 3 was replaced by node 1 while it was cut off. Then nodes 1 and 2 were lost.
  rescue_view outdated;
  outdated.self = node_id{3};
  outdated.quorum = quorum_state::present;
  outdated.last_index = raft::log_index{5};
  outdated.reached = {node_id{3}, node_id{4}};
  outdated.lost = {node_id{2}};
  rescue_view member;
  member.self = node_id{4};
  member.quorum = quorum_state::lost;
  member.last_index = raft::log_index{9};
  member.reached = {node_id{4}};
  member.lost = {node_id{1}, node_id{2}};
  CHECK(groups::best_survivor({outdated, member}, {}).value() == 1);

  // The best replica may be one that node 3 has never heard of.
  auto added = member;
  added.self = node_id{5};
  added.last_index = raft::log_index{10};
  added.reached = {node_id{4}, node_id{5}};
  CHECK(groups::best_survivor({outdated, member, added}, {}).value() == 2);

  outdated.reached = {node_id{2}, node_id{3}};
  CHECK_THAT(groups::best_survivor({outdated, member}, {}).error(),
             Catch::Contains("second cluster"));
}

}  // namespace best_survivor_test
