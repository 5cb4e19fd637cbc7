// Groups take turns on a busy node: the line, one group's rules, and a group actor that waits.
#include <catch2/catch.hpp>
#include <deque>
#include <random>

#include "group_fixture.hpp"
#include "groups/member/batch_permit.hpp"

namespace turns_test {

using namespace troupe;
using namespace troupe::testing;
using groups::batch_limiter;
using groups::batch_permit;

namespace {

/// A leader that always has writes, and whose batches commit when the test says so.
struct model_group {
  explicit model_group(batch_limiter& line) : turn(&line, [this] { is_called = true; }) {}

  /// As a flush does. True if it has started a batch.
  bool step(batch_limiter::time_point now) {
    is_called = false;
    const bool may = turn.may_propose(commit, now);
    if (may) {
      turn.proposed(next(last), last + writes, now);
      last = last + writes;
    }
    turn.update(commit, !may, now);
    return may;
  }
  bool commit_and_step(batch_limiter::time_point now) {
    commit = last;
    return step(now);
  }

  std::uint64_t writes = 2;  ///< in each batch
  bool is_called = false;
  raft::log_index last;
  raft::log_index commit;
  batch_permit turn;
};

struct model_node {
  /// The groups have just had a batch, so none of them counts as quiet.
  model_node(std::size_t places, std::size_t count) : line(places, [this] { return load; }) {
    for (std::size_t i = 0; i < count; ++i) {
      auto& added = all.emplace_back(line);
      REQUIRE(added.step(now));
      added.commit = added.last;
    }
  }

  double load = 1;
  batch_limiter::time_point now{1h};
  batch_limiter line;
  std::deque<model_group> all;
};

/// A leader that has just committed two writes, on a node whose only place the test holds.
struct waiting_leader : scripted_group {
  waiting_leader() {
    node.turns = std::make_shared<batch_limiter>(1, [] { return 1.0; });
    start();
    term = lead();
    propose("first");
    propose("second");
    t.run();
    sync();
    acknowledge(term, status().core.last.value());
    REQUIRE(*applied == std::vector<std::string>{"first", "second"});
    REQUIRE(node.turns->take(other, t.now()));
    last = status().core.last;
  }
  waiting_leader(const waiting_leader&) = delete;
  waiting_leader& operator=(const waiting_leader&) = delete;
  ~waiting_leader() { node.turns->leave(other); }

  /// As a caller does. True if that took a message.
  bool add(const std::string& text) {
    auto fresh = newest.add({raft::bytes(text), {}, t.now() + 5s, promise(text)});
    const bool is_sent = fresh != nullptr;
    if (is_sent) actors::send(*member, groups::request_batch{std::move(fresh), {}});
    t.run();
    return is_sent;
  }

  batch_limiter::ticket other{[] {}};
  groups::newest_batch newest;
  raft::term term;
  raft::log_index last;
};

}  // namespace

TEST_CASE("groups get their turns in order, and a busy one goes to the end of the line") {
  model_node n(1, 3);
  auto &a = n.all[0], &b = n.all[1], &c = n.all[2];
  CHECK(a.step(n.now));
  CHECK_FALSE(b.step(n.now));
  CHECK_FALSE(c.step(n.now));
  CHECK_FALSE(a.step(n.now));
  CHECK_FALSE(b.is_called);

  CHECK_FALSE(a.commit_and_step(n.now));
  CHECK(b.is_called);
  CHECK_FALSE(c.is_called);
  CHECK(b.step(n.now));
  CHECK_FALSE(b.commit_and_step(n.now));
  CHECK(c.is_called);
  CHECK_FALSE(a.is_called);
}

TEST_CASE("a group starts batch after batch while there are free places") {
  model_node n(2, 1);
  for (int i = 0; i < 10; ++i) CHECK(n.all[0].step(n.now));
}

TEST_CASE("a quiet group does not wait, and no group waits for longer than the limit") {
  model_node n(1, 2);
  CHECK(n.all[0].step(n.now));
  CHECK(model_group(n.line).step(n.now));
  model_group single(n.line);
  single.writes = 1;
  for (int i = 0; i < 3; ++i) CHECK(single.commit_and_step(n.now));
  auto& waiting = n.all[1];
  CHECK_FALSE(waiting.step(n.now + batch_permit::wait_max - 1ms));
  CHECK(waiting.turn.next_deadline() == n.now + batch_permit::wait_max);
  CHECK(waiting.step(n.now + batch_permit::wait_max));
}

TEST_CASE("a group that cannot commit loses its place, and gets no other") {
  model_node n(1, 2);
  auto &stuck = n.all[0], &other = n.all[1];
  CHECK(stuck.step(n.now));
  CHECK_FALSE(other.step(n.now));
  n.now = stuck.turn.next_deadline();
  stuck.step(n.now);
  CHECK(other.is_called);
  for (int i = 0; i < 100; ++i) {
    n.now += 5ms;
    CHECK(other.commit_and_step(n.now));
    stuck.step(n.now);
  }
}

TEST_CASE("a group that exits or stops leading passes its place on") {
  model_node n(1, 3);
  CHECK(n.all[0].step(n.now));
  CHECK_FALSE(n.all[1].step(n.now));
  CHECK_FALSE(n.all[2].step(n.now));
  n.all[0].turn.forget();
  CHECK(n.all[1].is_called);
  n.all.pop_front();
  n.all.pop_front();
  CHECK(n.all[0].is_called);
}

TEST_CASE("the number of places follows the node's load") {
  model_node n(4, 100);
  const auto round = [&n] {
    n.now += 10ms;
    for (auto& g : n.all) {
      g.commit = g.last;
      g.turn.update(g.commit, false, n.now);
    }
    return std::ranges::count_if(n.all, [&n](auto& g) { return g.step(n.now); });
  };
  CHECK(round() == 4);

  // A slow disk: the batches are still in flight, and the node has nothing to do.
  n.load = 0.1;
  for (int i = 0; i < 6; ++i) {
    n.now += 10ms;
    static_cast<void>(n.all.back().turn.may_propose(n.all.back().commit, n.now));
  }
  CHECK(std::ranges::count(n.all, true, &model_group::is_called) == 96);
  CHECK(round() == 100);

  n.load = 1;
  CHECK(round() == 4);
}

TEST_CASE("whatever groups do, no place is lost and no wait exceeds the limit") {
  std::mt19937 random(GENERATE(range(1U, 21U)));
  model_node n(3, 20);
  for (int step = 0; step < 5'000; ++step) {
    n.now += std::chrono::microseconds(random() % 500);
    if (random() % 500 == 0) n.load = static_cast<double>(random() % 2);
    auto& g = n.all[random() % n.all.size()];
    if (random() % 50 == 0) g.turn.forget();
    if (random() % 3 == 0) g.commit = g.last;
    if (!g.step(n.now)) REQUIRE(g.turn.next_deadline() - n.now <= batch_permit::wait_max);
  }
  n.all.clear();
  n.load = 1;
  n.now += 1s;
  for (int i = 0; i < 4; ++i) {
    auto& g = n.all.emplace_back(n.line);
    REQUIRE(g.step(n.now));
    CHECK(g.commit_and_step(n.now) == (i < 3));
  }
}

TEST_CASE("writes join a waiting group's batch without a message, and keep their order") {
  waiting_leader g;
  CHECK(g.add("a"));
  CHECK_FALSE(g.add("b"));
  g.propose("c");
  g.t.run();
  CHECK(g.add("d"));
  CHECK(g.status().core.last == g.last);

  const auto writes = g.writer->jobs.size();
  g.node.turns->leave(g.other);
  g.t.run();
  CHECK(g.writer->jobs.size() == writes + 1);
  CHECK_FALSE(g.node.turns->take(g.other, g.t.now()));
  g.sync();
  g.acknowledge(g.term, g.last.value() + 4);
  CHECK(*g.applied == std::vector<std::string>{"first", "second", "a", "b", "c", "d"});
  CHECK(g.node.turns->has_place(g.other));
}

TEST_CASE("a waiting group wakes by itself at the limit") {
  waiting_leader g;
  g.add("a");
  g.t.pass(batch_permit::wait_max - 20ms);
  CHECK(g.status().core.last == g.last);
  g.t.pass(40ms);
  CHECK(g.status().core.last == next(g.last));
}

TEST_CASE("a waiting batch goes to the new leader") {
  waiting_leader g;
  g.add("a");
  g.add("b");
  g.from(2, next(g.term), raft::heartbeat_request{});
  g.t.run();
  REQUIRE(g.declined->size() == 2);
  CHECK(g.declined->at(0) == raft::node_id{2});
  CHECK(g.status().core.last == g.last);
}

}  // namespace turns_test
