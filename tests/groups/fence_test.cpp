// Which side of a rejected connection stops serving after a rescue.
#include "groups/peers/fence.hpp"

#include <catch2/catch.hpp>

#include "groups/peers/peer_table.hpp"

namespace fence_test {

using namespace troupe;
using raft::node_id;

namespace {

/// A node of a cluster of five that have all met.
struct side {
  explicit side(std::uint64_t number) : side(number, 11 * number) {}
  side(std::uint64_t number, std::uint64_t storage_id)
      : id(number), storage(storage_id), table({}, all_five(), id) {
    table.follow(group, raft::make_configuration(ids({1, 2, 3, 4, 5})));
  }

  static codec::known_nodes all_five() {
    codec::known_nodes known;
    for (std::uint64_t n = 1; n <= 5; ++n) known[node_id{n}] = {"h:1", 0, 11 * n, false};
    return known;
  }
  static std::vector<node_id> ids(const std::vector<std::uint64_t>& numbers) {
    return {numbers.begin(), numbers.end()};
  }

  void continue_with(const std::vector<std::uint64_t>& members) {
    table.follow(group, raft::make_configuration(ids(members)));
  }
  void rescue(const std::vector<std::uint64_t>& lost, const std::vector<std::uint64_t>& left) {
    table.give_up(ids(lost), storage);
    continue_with(left);
  }
  [[nodiscard]] groups::introduction hello() const { return {id, storage}; }

  /// True if that fences this node.
  bool dial(side& other) {
    if (!other.table.admit(hello())) return false;
    codec::hello_reply reply;
    reply.birth = other.storage;
    reply.level = codec::oldest_live_level;
    reply.lineage = other.table.cluster_id();
    reply.rescue = other.table.notice_for({id, storage});
    return table.fence_if_given_up(other.id, reply, storage);
  }

  static constexpr raft::group_id group{7};
  node_id id;
  std::uint64_t storage;
  groups::peer_table table;
};

}  // namespace

TEST_CASE("fence: a node that a rescue gave up accepts no peer, and both sides say why") {
  side one(1);
  side three(3);
  one.rescue({3, 4, 5}, {1, 2});
  CHECK(one.table.admit(three.hello())->reason == groups::rejection_reason::given_up);
  REQUIRE(three.dial(one));
  CHECK(three.table.fenced_by() == one.id);
  CHECK(three.table.admit(side(4).hello()));
  codec::hello connected;
  connected.node = node_id{4};
  connected.address = "h:1";
  CHECK_FALSE(three.table.heard(connected));
  const auto listed = three.table.rejections();
  REQUIRE(listed.size() == 1);
  CHECK(listed.front().reason == groups::rejection_reason::given_up);
  CHECK(listed.front().is_by_peer);
  CHECK(listed.front().peer == one.id);
}

TEST_CASE("fence: it spreads to the other given-up nodes, and to no survivor or replacement") {
  side one(1);
  side three(3);
  one.rescue({3, 4, 5}, {1, 2});
  REQUIRE(three.dial(one));
  CHECK(side(4).dial(three));
  CHECK_FALSE(side(2).dial(three));
  CHECK_FALSE(side(4, 99).dial(three));
  CHECK_FALSE(one.dial(three));

  side readmitted(4);
  readmitted.table.connected(one.id, codec::newest_group_level);
  CHECK_FALSE(readmitted.dial(three));
}

TEST_CASE("fence: an ordinary removal is no proof") {
  side one(1);
  one.continue_with({1, 2});
  CHECK_FALSE(side(3).dial(one));
}

TEST_CASE("fence: a stranger or another cluster is no proof, even if it names this node") {
  side stranger(1, 99);
  stranger.rescue({2, 3, 4, 5}, {1});
  CHECK_FALSE(side(3).dial(stranger));

  side one(1);
  side three(3);
  one.rescue({2, 3, 4, 5}, {1});
  one.table.agreed(codec::group_level{}, {side::group, 70});
  three.table.agreed(codec::group_level{}, {side::group, 71});
  CHECK_FALSE(three.dial(one));
}

TEST_CASE("fence: a notice counts only from a member, and only if it names this data directory") {
  const codec::rescue_notice notice{{node_id{1}, 11}, {{node_id{3}, 33}}};
  groups::fence_inputs here{{node_id{3}, 33}, {}, side::all_five(), {}};
  CHECK(groups::proves_given_up(notice, {node_id{2}, 22}, here));
  CHECK_FALSE(groups::proves_given_up(notice, {node_id{2}, 99}, here));
  CHECK_FALSE(groups::proves_given_up(notice, {node_id{6}, 66}, here));
  here.known[node_id{2}].birth = 0;
  CHECK_FALSE(groups::proves_given_up(notice, {node_id{2}, 0}, here));
  here.self.storage = 99;
  CHECK_FALSE(groups::proves_given_up(notice, {node_id{1}, 11}, here));
}

TEST_CASE("fence: two rescued sides both keep serving, also when a fenced node tells them") {
  side one(1);
  side two(2);
  side three(3);
  side five(5);
  one.rescue({2, 3, 4, 5}, {1});
  REQUIRE(five.dial(one));
  two.table.give_up(side::ids({1, 4, 5}), two.storage);
  CHECK_FALSE(two.dial(one));  // before its rescue is applied
  two.continue_with({2, 3});
  three.continue_with({2, 3});
  CHECK_FALSE(one.dial(two));
  CHECK_FALSE(three.dial(one));
  CHECK_FALSE(three.dial(five));
}

TEST_CASE("fence: once the rescuer is replaced, neither its old data nor a fenced node counts") {
  side one(1);
  side three(3);
  side four(4);
  one.rescue({2, 3, 4, 5}, {1});
  REQUIRE(four.dial(one));
  three.table.learn_of({{one.id, "h:1", 1000}});
  CHECK_FALSE(three.dial(one));
  CHECK_FALSE(three.dial(four));
}

TEST_CASE("fence: a node that is a member again, or still, is left out of the notice") {
  side one(1);
  side three(3);
  side four(4);
  one.rescue({3, 4, 5}, {1, 2, 4});
  REQUIRE(three.dial(one));
  CHECK_FALSE(four.dial(three));

  side five(5);
  one.table.learn_of({{five.id, "h:1", 1000}});
  one.continue_with({1, 2, 4, 5});
  REQUIRE_FALSE(one.table.admit(five.hello()));
  one.continue_with({1, 2, 4});
  CHECK_FALSE(five.dial(one));
}

TEST_CASE("fence: a node is fenced although its id has been given to a replacement") {
  side one(1);
  one.rescue({2, 3, 4, 5}, {1});
  one.table.learn_of({{node_id{3}, "h:1", 1000}});
  REQUIRE_FALSE(one.table.admit(side(3, 99).hello()));
  CHECK(side(3).dial(one));
}

}  // namespace fence_test
