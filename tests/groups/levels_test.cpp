// Nodes of two versions in one cluster: the groups stay at the level that all support.
#include "cluster_fixture.hpp"

namespace levels_test {

using namespace troupe;
using namespace troupe::testing;
using codec::group_level;

namespace {

bool all_at(cluster& c, group_level level) {
  return std::all_of(c.nodes().begin(), c.nodes().end(),
                     [&](auto& n) { return cluster::group_of(*n.second).level == level; });
}

}  // namespace

TEST_CASE("a group raises its level once the last node supports it, and keeps earlier writes") {
  const raft::node_id last{3};
  bool is_old = true;
  cluster c(3, {"counter"}, [&](node_options& o) {
    if (o.id == last && is_old) o.level_max = group_level::first;
  });
  for (int i = 1; i <= 20; ++i) {
    REQUIRE(text_of(c.at(1).group("counter").propose("1").get()) == std::to_string(i));
  }
  CHECK(all_at(c, group_level::first));

  is_old = false;
  c.stop(last);
  c.start(last);
  CHECK(eventually([&] { return all_at(c, codec::newest_group_level); }));
  CHECK(text_of(c.at(3).group("counter").propose("1").get()) == "21");
}

TEST_CASE("a node keeps its committed level even if its maximum is set lower") {
  bool holds_back = false;
  cluster c(1, {"counter"}, [&](node_options& o) {
    if (holds_back) o.level_max = group_level::first;
  });
  CHECK(eventually([&] { return all_at(c, codec::newest_group_level); }));
  holds_back = true;
  c.stop(raft::node_id{1});
  c.start(raft::node_id{1});
  CHECK(text_of(c.at(1).group("counter").propose("1").get()) == "1");
  CHECK(all_at(c, codec::newest_group_level));
}

}  // namespace levels_test
