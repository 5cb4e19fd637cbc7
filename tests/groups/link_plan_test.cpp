#include "groups/registry/link_plan.hpp"

#include <catch2/catch.hpp>

namespace link_plan_test {

using namespace troupe;
using namespace std::chrono_literals;
using raft::node_id;

namespace {

using ids = std::vector<node_id>;
constexpr node_id two{2};

/// Node 1, with links to nodes 2 and 3.
struct linked_node {
  linked_node() {
    for (const std::uint64_t n : {1, 2, 3}) nodes[node_id{n}].address = "node:" + std::to_string(n);
    nodes[two].birth = 7;
    REQUIRE(update().to_open == ids{two, node_id{3}});
  }
  groups::link_plan::changes update() { return plan.update(nodes, node_id{1}, now); }

  codec::known_nodes nodes;
  groups::link_plan::time_point now;
  groups::link_plan plan;
};

}  // namespace

TEST_CASE("a link is reopened when its node has another address or storage ID, and only then") {
  linked_node n;
  const auto unchanged = n.update();
  CHECK(unchanged.to_close.empty());
  CHECK(unchanged.to_open.empty());

  const bool is_replaced = GENERATE(false, true);
  if (is_replaced) {
    n.nodes[two].birth = 8;
  } else {
    n.nodes[two].address = "elsewhere:2";
  }
  const auto changes = n.update();
  CHECK(changes.to_close == ids{two});
  CHECK(changes.to_open == ids{two});
  CHECK(changes.has_node_left == is_replaced);
}

TEST_CASE("the link to a removed node is kept for a while, and replaced if the node returns") {
  linked_node n;
  n.nodes[two].removed = true;
  const auto removed = n.update();
  CHECK(removed.to_close.empty());
  CHECK(removed.has_node_left);
  CHECK(removed.must_repeat);

  n.now += groups::link_plan::kept_after_removal - 1ms;
  const auto waiting = n.update();
  CHECK(waiting.to_close.empty());
  CHECK_FALSE(waiting.must_repeat);

  const bool returns = GENERATE(false, true);
  n.nodes[two].removed = !returns;
  if (!returns) n.now += 1ms;
  const auto last = n.update();
  CHECK(last.to_close == ids{two});
  CHECK(last.to_open == (returns ? ids{two} : ids{}));
}

}  // namespace link_plan_test
