// Groups that a program adds to a cluster with history.
#include "tests/node/cluster_fixture.hpp"

namespace added_groups_test {

using namespace troupe;
using raft::node_id;
using testing::cluster;
using testing::eventually;

namespace {

void add(node& n, const std::string& name = "added") {
  REQUIRE(n.add(std::make_shared<testing::counter>(name)).code == error_code::ok);
}

void await_ready(cluster& c) {
  for (auto& [id, each] : c.nodes()) {
    REQUIRE(eventually([&n = *each] { return cluster::reasons_of(n).empty(); }));
  }
}

void await_level(cluster& c) {
  for (auto& [id, each] : c.nodes()) {
    REQUIRE(eventually(
        [&n = *each] { return cluster::group_of(n).level >= codec::oldest_live_level; }));
  }
}

void change(cluster& c, codec::wanted_change wanted) {
  REQUIRE(eventually([&] {
    const auto done = std::make_shared<std::promise<error>>();
    c.at(1).change_members("counter", {raft::joint_transition::automatic, {wanted}},
                           [done](error e) { done->set_value(std::move(e)); });
    return done->get_future().get().code == error_code::ok;
  }));
}

void grow(cluster& c) {
  const auto id = c.start_another();
  change(c, {raft::change_kind::add_learner, id, c.members().at(id)});
  change(c, {raft::change_kind::add_voter, id, {}});
}

bool is_not_founded(node& n) {
  const auto problems = cluster::group_of(n, "added").problems;
  return problems.size() == 1 && problems.front().kind == problem_kind::not_founded;
}

std::vector<node_id> voters_on(cluster& c, std::uint64_t id) {
  REQUIRE(
      eventually([&] { return !cluster::group_of(c.at(id), "added").core.soft.leader.is_none(); }));
  return cluster::group_of(c.at(id), "added").core.peers.voters;
}

}  // namespace

TEST_CASE("a group that is rolled out gets the members that the cluster has when all have it") {
  cluster c(1, {"counter"}, [](node_options& o) {
    if (o.id == node_id{1}) o.members = {{o.id, o.members.at(o.id)}};
    o.join = false;
  });
  await_level(c);
  grow(c);
  c.stop(node_id{1});
  c.start(node_id{1});
  add(c.at(1));
  REQUIRE(eventually([&] { return is_not_founded(c.at(1)); }));
  await_ready(c);
  grow(c);
  add(c.at(2));
  add(c.at(3));
  for (const std::uint64_t id : {1, 2, 3}) {
    CHECK(voters_on(c, id) == std::vector{node_id{1}, node_id{2}, node_id{3}});
  }
}

TEST_CASE("a group is founded while a node is down, which then joins it") {
  cluster c(3);
  await_level(c);
  for (const std::uint64_t id : {1, 2, 3}) add(c.at(id), "earlier");
  c.await_leader("earlier");
  c.stop(node_id{3});
  add(c.at(1));
  add(c.at(2));
  CHECK(voters_on(c, 1).size() == 3);
  c.start(node_id{3});
  add(c.at(3));
  CHECK(voters_on(c, 3).size() == 3);
}

TEST_CASE("a write during a roll-out is stored by stand-ins, and applied once they have the code") {
  cluster c(3);
  await_level(c);
  add(c.at(1));
  REQUIRE(c.at(1).group("added").propose("5", {testing::patience, {}}).get());
  CHECK(voters_on(c, 1).size() == 3);
  await_ready(c);
  c.stop(node_id{1});
  add(c.at(2));
  add(c.at(3));
  CHECK(
      eventually([&] { return testing::text_of(c.at(2).group("added").query({}).get()) == "5"; }));
}

TEST_CASE("many groups that are added together are founded by a few entries") {
  constexpr int count = 200;
  cluster c(1);
  await_level(c);
  const auto before = cluster::group_of(c.at(1)).core.last;
  for (int i = 0; i < count; ++i) add(c.at(1), "g" + std::to_string(i));
  await_ready(c);
  CHECK(distance(before, cluster::group_of(c.at(1)).core.last) < count / 2);
}

}  // namespace added_groups_test
