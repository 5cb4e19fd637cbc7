// Nodes of two versions in one cluster: the groups stay at the level that all support.
#include "cluster_fixture.hpp"
#include "groups/peers/handshake.hpp"
#include "node/level_raising.hpp"

namespace levels_test {

using namespace troupe;
using namespace troupe::testing;
using codec::group_level;

namespace {

bool all_at(cluster& c, group_level level) {
  return std::all_of(c.nodes().begin(), c.nodes().end(),
                     [&](auto& n) { return cluster::group_of(*n.second).level == level; });
}

void hold_at_floor(node_options& o) {
  o.level_max = codec::oldest_live_level;
}

/// As if no other node had received the request to adopt the level.
void adopt_newest_level(node& only) {
  groups::adopt_level(only.inside(), codec::newest_group_level);
}

}  // namespace

TEST_CASE("a group raises its level once the last node supports it, and keeps earlier writes") {
  const raft::node_id last{3};
  bool is_old = true;
  cluster c(3, {"counter"}, [&](node_options& o) {
    if (o.id == last && is_old) o.level_max = codec::oldest_live_level;
  });
  for (int i = 1; i <= 20; ++i) {
    REQUIRE(text_of(c.at(1).group("counter").propose("1").get()) == std::to_string(i));
  }
  CHECK(all_at(c, codec::oldest_live_level));

  is_old = false;
  c.stop(last);
  c.start(last);
  CHECK(eventually([&] { return all_at(c, codec::newest_group_level); }));
  CHECK(text_of(c.at(3).group("counter").propose("1").get()) == "21");
}

TEST_CASE("a node keeps its committed level even if its maximum is set lower") {
  bool holds_back = false;
  cluster c(1, {"counter"}, [&](node_options& o) {
    if (holds_back) o.level_max = codec::oldest_live_level;
  });
  CHECK(eventually([&] { return all_at(c, codec::newest_group_level); }));
  holds_back = true;
  c.stop(raft::node_id{1});
  c.start(raft::node_id{1});
  CHECK(text_of(c.at(1).group("counter").propose("1").get()) == "1");
  CHECK(all_at(c, codec::newest_group_level));
}

TEST_CASE("a node that is held back learns a higher level from the log") {
  cluster c(3, {"counter"}, hold_at_floor);
  REQUIRE(eventually([&] { return all_at(c, codec::oldest_live_level); }));
  const auto leader = cluster::group_of(c.at(1)).core.soft.leader;
  adopt_newest_level(c.at(leader.value()));
  CHECK(eventually([&] { return all_at(c, codec::newest_group_level); }));
}

TEST_CASE("a node that restarts before it has stored the level adopts it from a voter") {
  cluster c(3, {"counter"}, hold_at_floor);
  REQUIRE(eventually([&] { return c.at(3).group("counter").propose("1").get().has_value(); }));
  REQUIRE(eventually([&] { return all_at(c, codec::oldest_live_level); }));
  c.stop(raft::node_id{3});
  adopt_newest_level(c.at(1));
  adopt_newest_level(c.at(2));
  c.start(raft::node_id{3});
  CHECK(eventually([&] { return c.at(3).group("counter").propose("1").get().has_value(); }));
  CHECK(eventually([&] { return all_at(c, codec::newest_group_level); }));
}

TEST_CASE("a handshake names the cluster's level only to a member with its own data") {
  const raft::node_id member{2};
  codec::known_nodes known;
  known[member].birth = 22;
  const auto reason_for = [&](raft::node_id id, std::uint64_t storage) {
    const auto rejected = groups::check_handshake(raft::node_id{1}, {id, storage},
                                                  {codec::newest_group_level, {}}, known);
    return rejected ? name_of(rejected->reason) : "accepted";
  };
  CHECK(reason_for(member, 22) == "old_level");
  CHECK(reason_for(member, 23) == "lost_data");
  CHECK(reason_for(raft::node_id{3}, 33) == "not_member");
}

}  // namespace levels_test
