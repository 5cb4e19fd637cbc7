// When a leader proposes a higher feature level, and that nothing precedes the floor.
#include "groups/member/level_agreement.hpp"

#include <catch2/catch.hpp>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "tests/groups/group_fixture.hpp"

namespace level_agreement_test {

using namespace troupe;
using namespace std::chrono_literals;
using codec::group_level;
using raft::entry_type;
using raft::term;

namespace {

constexpr auto floor_level = codec::oldest_live_level;

/// Its state has no level, like that of a new group or of the first release. No peer is connected.
struct group_below_floor : testing::scripted_group {
  group_below_floor() { has_level = false; }

  /// The deciding vote is still in the mailbox when this returns.
  term win_election() {
    REQUIRE(t.pass_until([&] { return status().core.soft.role == raft::role::pre_candidate; }));
    const term wanted{status().core.hard.term.value() + 1};
    from(2, wanted, raft::vote_response{true, true});
    t.run();
    sync();
    from(2, wanted, raft::vote_response{false, true});
    return wanted;
  }
  [[nodiscard]] std::vector<entry_type> entry_types() const {
    std::vector<entry_type> types;
    for (const auto& job : writer->jobs) {
      for (const auto& e : job.write->entries) {
        types.push_back(e->type);
        if (e->type != entry_type::level) continue;
        CHECK(codec::decode_agreement(e->data.view()).value().level == floor_level);
      }
    }
    return types;
  }
};

}  // namespace

TEST_CASE("a leader proposes the common level once per term until the group reaches it") {
  groups::level_agreement level;
  const auto all = [] { return floor_level; };
  const groups::level_agreement::time_point start{};
  CHECK(level.wanted(term{1}, start, all) == floor_level);
  level.proposed(term{1});
  CHECK_FALSE(level.wanted(term{1}, start + 1h, all));
  CHECK(level.wanted(term{2}, start + 1h, all) == floor_level);
  level.agreed(floor_level);
  CHECK_FALSE(level.wanted(term{3}, start + 2h, all));
}

TEST_CASE("a leader raises the level a second time in the same term") {
  groups::level_agreement level;
  const auto all = [] { return codec::newest_group_level; };
  level.proposed(term{1});
  level.agreed(floor_level);
  CHECK(level.wanted(term{1}, {}, all) == codec::newest_group_level);
}

TEST_CASE("a lower common level is rechecked once a second, and when a node connects") {
  groups::level_agreement level;
  level.agreed(floor_level);
  int looked = 0;
  const auto held_back = [&] {
    ++looked;
    return floor_level;
  };
  const groups::level_agreement::time_point start{};
  for (auto now = start; now < start + 3s; now += 1ms) {
    CHECK_FALSE(level.wanted(term{1}, now, held_back));
  }
  CHECK(looked == 3);
  level.look_soon();
  CHECK_FALSE(level.wanted(term{1}, start + 2999ms, held_back));
  CHECK(looked == 4);
}

TEST_CASE("a leader that replays an old level entry does not propose the floor twice") {
  groups::level_agreement level;
  CHECK_FALSE(level.has_floor(term{1}));
  level.proposed(term{1});
  level.agreed(group_level::level_3);
  CHECK(level.has_floor(term{1}));
  CHECK_FALSE(level.wanted(term{1}, {}, [] { return floor_level; }));
  CHECK_FALSE(level.has_floor(term{2}));
}

TEST_CASE("a new leader appends the floor before a command, although nodes are down") {
  group_below_floor g;
  g.start();
  g.win_election();
  g.propose("x");
  g.t.run();
  CHECK(g.entry_types() == std::vector{entry_type::no_op, entry_type::level, entry_type::data});
}

TEST_CASE("a control entry follows the floor's entry, and does not wait until that is applied") {
  group_below_floor g;
  g.start();
  g.win_election();
  actors::send(*g.member,
               groups::control_request{
                   {codec::control_kind::compare}, g.t.now() + 5s, g.promise("compare")});
  g.t.run();
  CHECK(g.entry_types() == std::vector{entry_type::no_op, entry_type::level, entry_type::control});
  CHECK(g.status().level == group_level::level_0);
}

TEST_CASE("a command waits while the floor's entry cannot be appended") {
  group_below_floor g;
  auto facts = std::make_shared<groups::node_facts>(*g.node.facts);
  // Beside the leader's first entry there is space for a command of one byte, but not for a level.
  facts->core.uncommitted_bytes_max = (2 * raft::entry_overhead_bytes) + 1;
  g.node.facts = std::move(facts);
  g.start();
  const auto led = g.win_election();
  g.propose("x");
  g.t.run();
  CHECK(g.entry_types() == std::vector{entry_type::no_op});
  CHECK(g.heard->empty());
  REQUIRE(g.declined->size() == 1);

  for (const std::uint64_t index : {1U, 2U}) {
    g.sync();
    g.acknowledge(led, index);
    g.t.pass(20ms);
  }
  g.propose("x");
  g.t.run();
  CHECK(g.entry_types() == std::vector{entry_type::no_op, entry_type::level, entry_type::data});
}

}  // namespace level_agreement_test
