#include "cluster/placement/planner/node_checks.hpp"

#include <catch2/catch.hpp>

#include "tests/cluster/placement/fixture.hpp"

namespace troupe::placement::testing {

TEST_CASE("the drain check finds missing nodes and replicas that do not fit together") {
  fixture f("aaa");
  f.add_directory_group(ids({1, 2, 3}));
  f.add_shards(ids({1, 2, 3}), 20);
  const auto alone = check_drain(f.state, f.reports(), node_id{1}, f.now_ms).value();
  CHECK(alone.groups_left == 21);
  CHECK(alone.leaders_left == 21);
  CHECK(alone.obstacles.size() == 21);
  CHECK(waits_for(alone.obstacles, wait_reason::no_spare_node));

  f.given(registration(4));
  auto reports = f.reports();
  CHECK(check_drain(f.state, reports, node_id{1}, f.now_ms)->obstacles.empty());
  CHECK(check_drain(f.state, reports, node_id{4}, f.now_ms)->is_done());
  reports.nodes[node_id{4}].free_bytes = 215'000;
  CHECK(check_drain(f.state, reports, node_id{1}, f.now_ms)->obstacles.size() == 5);
  f.given(set_paused{});
  CHECK(waits_for(check_drain(f.state, reports, node_id{1}, f.now_ms)->obstacles,
                  wait_reason::placement_paused));
}

TEST_CASE("the drain check counts on a new node that responds before the directory knows that") {
  fixture f("aaa");
  f.add_directory_group(ids({1, 2, 3}));
  f.add_shards(ids({1, 2, 3}));
  const node_id added{4};
  f.given(register_node{added, {}});
  auto reports = f.reports();
  reports.nodes[added] = reports.nodes.at(node_id{1});
  const auto obstacles = [&] {
    return check_drain(f.state, reports, node_id{1}, f.now_ms)->obstacles;
  };
  CHECK(waits_for(obstacles(), wait_reason::too_few_reports));
  CHECK_FALSE(waits_for(obstacles(), wait_reason::no_spare_node));

  f.given(registration(4));
  f.given(set_down{added});
  for (auto& [id, report] : reports.nodes) report.unreachable.clear();
  CHECK(obstacles().empty());
}

}  // namespace troupe::placement::testing
