// A restarted replica, and a voter that accepts its connection but cannot send to it.
#include "tests/groups/group_fixture.hpp"

namespace blocked_reply_test {

using namespace troupe;
using namespace troupe::testing;

namespace {

constexpr raft::node_id silent_voter{2};
constexpr raft::term stored_term{1};

/// Has restarted with an empty log. Node 3 has replied to its check, and knows of no entry.
struct restarted : scripted_group {
  restarted() {
    node.facts->nodes->agreed(codec::newest_group_level);
    node.facts->nodes->connected(silent_voter, codec::newest_group_level);
    raft::restored_state state;
    state.hard.term = stored_term;
    writer->load =
        actors::loaded_member{{}, std::move(state), std::make_shared<persistence::memory_state>()};
    start();
    from(3, stored_term, raft::commit_response{});
    t.run();
  }

  bool campaigns_within(std::chrono::seconds time) {
    t.pass(time);
    return status().core.soft.role == raft::role::pre_candidate;
  }
};

}  // namespace

TEST_CASE("a restarted replica waits for a voter that accepts connections but sends nothing") {
  restarted g;
  CHECK_FALSE(g.campaigns_within(20s));
  CHECK(g.why_not_ready().starts_with("orders: node 2 "));
  SECTION("until it replies") {
    g.from(silent_voter.value(), stored_term, raft::commit_response{});
    CHECK(g.campaigns_within(2s));
  }
  SECTION("until it is down") {
    g.node.facts->nodes->disconnected(silent_voter);
    CHECK(g.campaigns_within(2s));
  }
}

}  // namespace blocked_reply_test
