#include "placement/planner/node_checks.hpp"

#include <catch2/catch.hpp>

#include "tests/placement/fixture.hpp"

namespace troupe::placement::testing {

TEST_CASE("a node can stop only if each of its groups keeps an up-to-date majority") {
  fixture f("aaaa");
  const auto shard = f.add_shards(ids({1, 2, 3}));
  auto reports = f.reports();
  const auto obstacles = [&](std::uint64_t node) {
    return check_stop(f.state, reports, node_id{node}).value();
  };
  CHECK(obstacles(1).empty());
  reports.groups[shard].caught_up = ids({1, 2});
  CHECK(obstacles(1) == std::vector<wait>{{wait_reason::no_quorum, shard, node_id{1}}});
  CHECK(obstacles(3).empty());
  CHECK(obstacles(4).empty());
  reports.groups.clear();
  CHECK(waits_for(obstacles(3), wait_reason::no_leader));
  CHECK(obstacles(4).empty());
  CHECK(check_stop(f.state, reports, node_id{9}).error().code == rejection_code::unknown_node);
}

TEST_CASE("a learner cannot stop if it is about to become a voter that the quorum needs") {
  fixture f("aaaa");
  const auto shard = f.add_shards(ids({1, 2, 3}));
  f.given(f.move(shard, ids({1, 2, 4})));
  auto reports = f.reports();
  reports.groups[shard].caught_up = ids({1, 2, 3, 4});
  CHECK(check_stop(f.state, reports, node_id{4})->empty());
  f.given(set_down{node_id{2}});
  CHECK(waits_for(*check_stop(f.state, reports, node_id{4}), wait_reason::no_quorum));
}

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

}  // namespace troupe::placement::testing
