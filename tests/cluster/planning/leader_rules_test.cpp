// Which leaders move while every node holds every group.
#include "cluster/planning/leader_rules.hpp"

#include <catch2/catch.hpp>

#include "cluster/placement/planner/stages.hpp"
#include "groups/member/leader_preference.hpp"

namespace leader_rules_test {

using namespace troupe;
using raft::group_id;
using raft::node_id;

namespace {

constexpr node_id one{1};
constexpr node_id two{2};
constexpr node_id three{3};

/// Node 1 leads all groups, and the others have caught up.
struct led_by_one : placement::cluster_reports {
  explicit led_by_one(std::uint64_t count = 30) {
    const std::vector all{one, two, three};
    for (const auto id : all) nodes[id] = {};
    for (std::uint64_t id = 1; id <= count; ++id) {
      groups[group_id{id}] = {one, 0, raft::make_configuration(all), all};
    }
  }
  [[nodiscard]] std::size_t transfers_to(node_id id) const {
    return std::ranges::count(groups::plan_leaders(*this).transfers, id,
                              &placement::leader_transfer::to);
  }
  [[nodiscard]] bool moves_nothing() const { return groups::plan_leaders(*this).transfers.empty(); }
};

}  // namespace

TEST_CASE("only a node that has just started gets its share, and only until it has it") {
  led_by_one c;
  c.nodes[two].share_in_ms = 1;
  CHECK_FALSE(groups::has_leader_wishes(c));
  CHECK(c.moves_nothing());

  c.nodes[two].share_in_ms = 0;
  CHECK(groups::has_leader_wishes(c));
  const auto plan = groups::plan_leaders(c);
  CHECK(plan.served.empty());
  REQUIRE_FALSE(plan.transfers.empty());
  for (const auto& transfer : plan.transfers) c.groups.at(transfer.group).leader = transfer.to;
  for (const auto& [id, led] : c.groups) {
    CHECK(led.leader == (groups::leading_rank(id, led.peers, two) == 0 ? two : one));
  }
  CHECK(groups::plan_leaders(c).served == std::vector{two});
}

TEST_CASE("a node gets its share once it has caught up, but no group that it cannot lead") {
  led_by_one c;
  c.nodes[two].share_in_ms = 0;
  const bool is_unfit = GENERATE(false, true);
  for (std::uint64_t id = 1; id <= c.groups.size(); ++id) {
    if (is_unfit) c.nodes[two].unfit_to_lead.emplace_back(id);
    if (!is_unfit) std::erase(c.groups.at(group_id{id}).caught_up, two);
  }
  CHECK(c.moves_nothing());
  CHECK(groups::plan_leaders(c).served.empty() != is_unfit);
}

TEST_CASE("a node gets a limited number of leaders at once") {
  led_by_one c(1'000);
  c.nodes[two].share_in_ms = 0;
  auto left = groups::plan_leaders(c).transfers;
  CHECK(groups::take_batch(left).size() == placement::transfers_per_node_max);
  CHECK(left.size() + placement::transfers_per_node_max == c.transfers_to(two));
}

TEST_CASE("a node with a lowered priority takes leaders only from one with a lower priority") {
  led_by_one c;
  for (auto& [id, node] : c.nodes) node.election_priority = 3;
  c.nodes[two].share_in_ms = 0;
  CHECK(c.moves_nothing());
  c.nodes[one].election_priority = 4;
  CHECK(c.moves_nothing());
  c.nodes[one].election_priority = c.nodes[three].election_priority = 2;
  CHECK(c.transfers_to(two) == c.groups.size());
}

TEST_CASE("a node that is down keeps its share, unless a lower priority would lead it") {
  led_by_one c;
  c.nodes[two].share_in_ms = 0;
  const auto share = c.transfers_to(two);
  c.nodes.erase(three);
  CHECK(c.transfers_to(two) == share);
  c.nodes[one].election_priority = 1;
  CHECK(c.transfers_to(two) == c.groups.size());
}

TEST_CASE("a node with a lowered priority hands over what it won in elections, and only that") {
  led_by_one c;
  c.nodes[one].election_priority = 1;
  CHECK(c.moves_nothing());
  for (std::uint64_t id = 1; id <= 20; ++id) c.nodes[one].elected.emplace_back(id);
  CHECK(groups::has_leader_wishes(c));
  CHECK(c.transfers_to(two) > 0);
  CHECK(c.transfers_to(three) > 0);
  CHECK(c.transfers_to(two) + c.transfers_to(three) == 20);

  c.nodes[three].election_priority = 2;
  CHECK(c.transfers_to(two) == 20);
  for (auto& [id, led] : c.groups) std::erase(led.caught_up, two);
  CHECK(c.transfers_to(three) == 20);
}

}  // namespace leader_rules_test
