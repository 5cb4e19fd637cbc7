// A follower collects committed entries, but never while something waits for them.
#include "actors/applying/late_apply.hpp"

#include "fsm_caller_fixture.hpp"

namespace troupe::testing::late_apply_test {
namespace {

using actors::late_apply;

/// Each commit is one entry, a millisecond after the last.
struct busy_follower : caller_rig {
  busy_follower() {
    may_apply_late = true;
    commit_each(1);
    REQUIRE(unapplied() == 0);
  }
  void commit_each(std::uint64_t count, std::chrono::milliseconds gap = 1ms) {
    for (std::uint64_t i = 0; i < count; ++i) {
      t.pass(gap);
      commit(1, ++committed, 1);
      t.run();
    }
  }
  [[nodiscard]] std::uint64_t unapplied() const {
    return committed - member->applied.back().value();
  }

  std::uint64_t committed = 0;
};

TEST_CASE("late apply: a busy follower applies what it has collected as one batch, in time") {
  busy_follower r;
  r.commit_each(5);
  CHECK(r.unapplied() == 5);
  r.t.pass(late_apply::delay_max + 5ms);
  CHECK(r.unapplied() == 0);
  CHECK(r.processor->batches.back().size() == 5);
  r.commit_each(3, late_apply::delay_max + 1ms);
  CHECK(r.unapplied() == 0);
}

TEST_CASE("late apply: a group with few writes still applies only two batches a second") {
  busy_follower r;
  r.commit_each(100, 100ms);
  CHECK(r.processor->batches.size() <= 21);
  CHECK(r.unapplied() <= 5);
}

TEST_CASE("late apply: a follower that gets queries applies at once, until they stop") {
  busy_follower r;
  r.ask(0, "q");
  r.commit_each(4, 100ms);
  CHECK(r.processor->batches.size() == 5);
  r.commit_each(3, 100ms);
  CHECK(r.unapplied() == 3);
}

TEST_CASE("late apply: local reads see every collected entry, although those take several turns") {
  busy_follower r;
  r.commit_each(5);
  r.processor->commands_per_turn = 1;
  r.ask(0, "first");
  r.ask(0, "second");
  REQUIRE(r.t.pass_until([&] { return !r.heard->empty(); }));
  CHECK(r.processor->query_jobs == std::vector<std::size_t>{2});
  CHECK(r.processor->commands_before_query == r.committed);
}

TEST_CASE("late apply: a local read does not wait for a collected entry that cannot be applied") {
  busy_follower r;
  r.commit_each(5);
  SECTION("memory is short") {
    r.processor->lacks_for = "c4";
  }
  SECTION("the store is stalled") {
    r.processor->holds = true;
  }
  r.ask(0, "q");
  r.t.pass(200ms);
  CHECK(*r.heard == answers{"q"});
  if (r.processor->holds) r.answer();
}

TEST_CASE("late apply: whatever needs the entries gets them at once") {
  busy_follower r;
  r.commit_each(5);
  REQUIRE(r.unapplied() == 5);
  SECTION("a linearizable read") {
    r.ask(r.committed, "q");
    r.t.run();
    CHECK(*r.heard == answers{"q"});
  }
  SECTION("a local read") {
    r.ask(0, "q");
    r.t.run();
    CHECK(r.processor->commands_before_query == r.committed);
  }
  SECTION("a read of an entry that is still to come") {
    r.ask(r.committed + 20, "q");
    r.commit_each(20);
    CHECK(*r.heard == answers{"q"});
  }
  SECTION("a caller that polls the status") {
    actors::send(*r.caller, actors::apply_now{});
  }
  SECTION("a waiting poll") {
    r.may_apply_late = false;
    r.commit_each(1);
  }
  SECTION("a new leader") {
    actors::leadership elected;
    elected.state.is_leader = true;
    actors::send(*r.caller, std::move(elected));
    r.t.run();
    CHECK(r.unapplied() == 0);
    r.commit_each(20);
  }
  SECTION("a proposal of a former leader") {
    r.expect(1, r.committed + 1, 1);
    r.commit_each(1);
    CHECK(r.heard->size() == 1);
  }
  SECTION("an entry that is no command") {
    auto change = std::make_shared<raft::entry>(*make_entry(1, ++r.committed, ""));
    change->type = raft::entry_type::configuration;
    change->peers = raft::make_configuration({raft::node_id{1}});
    r.commit({change});
  }
  SECTION("many entries") {
    r.commit(1, r.committed + 1, late_apply::entries_max - 5);
    r.committed += late_apply::entries_max - 5;
  }
  SECTION("many bytes") {
    r.commit({make_entry(1, ++r.committed, std::string(late_apply::bytes_max, 'x'))});
  }
  r.t.run();
  CHECK(r.unapplied() == 0);
}

}  // namespace
}  // namespace troupe::testing::late_apply_test
