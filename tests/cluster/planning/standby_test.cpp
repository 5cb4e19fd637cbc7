// To which voter a leader with a lowered election priority hands over.
#include "cluster/planning/standby.hpp"

#include <catch2/catch.hpp>
#include <set>

namespace standby_test {

using namespace troupe;
using raft::node_id;

TEST_CASE("a standby hands over to the voter with the highest priority that can lead now") {
  const raft::group_id group{7};
  const placement::node_list all{node_id{1}, node_id{2}, node_id{3}};
  placement::cluster_reports reports;
  reports.nodes[node_id{1}].election_priority = 4;
  reports.nodes[node_id{2}].election_priority = 3;
  reports.nodes[node_id{3}].election_priority = 1;
  auto& led = reports.groups[group] = {node_id{3}, 0, raft::make_configuration(all), all};
  node_id expected{2};
  SECTION("all can lead") {
    expected = node_id{1};
  }
  SECTION("the best is down") {
    reports.nodes.erase(node_id{1});
  }
  SECTION("the best is behind") {
    std::erase(led.caught_up, node_id{1});
  }
  SECTION("the best does not run the group") {
    reports.nodes[node_id{1}].unfit_to_lead = {group};
  }
  SECTION("none is better") {
    reports.nodes[node_id{3}].election_priority = 4;
    expected = {};
  }
  CHECK(groups::better_leader_of(group, reports) == expected);
}

TEST_CASE("a standby spreads its groups over the voters with the same priority") {
  const placement::node_list all{node_id{1}, node_id{2}, node_id{3}};
  placement::cluster_reports reports;
  for (const auto id : all) reports.nodes[id].election_priority = id == node_id{3} ? 1 : 4;
  std::set<node_id> chosen;
  for (std::uint64_t id = 1; id <= 20; ++id) {
    reports.groups[raft::group_id{id}] = {node_id{3}, 0, raft::make_configuration(all), all};
    chosen.insert(groups::better_leader_of(raft::group_id{id}, reports));
  }
  CHECK(chosen == std::set{node_id{1}, node_id{2}});
}

}  // namespace standby_test
