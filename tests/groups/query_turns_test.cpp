// The order in which groups' queries get a thread.
#include "groups/processing/query_turns.hpp"

#include <catch2/catch.hpp>
#include <string>

namespace query_turns_test {

using namespace std::chrono_literals;

namespace {

/// Two threads, and the further one. Groups are letters.
struct two_threads : troupe::groups::query_turns<char, int> {
  explicit two_threads(std::size_t cores = 4) : query_turns(2, cores) {}

  void add_many(char group, int count) {
    for (int i = 0; i < count; ++i) add(group, i);
  }
  std::string start_all() {
    std::string started;
    while (can_start()) started += start().first;
    return started;
  }
};

}  // namespace

TEST_CASE("a lone group's queries use both threads, in order, and another's starts at once") {
  two_threads turns;
  turns.add_many('a', 40);
  CHECK(turns.start().second == 0);
  CHECK(turns.start().second == 1);
  CHECK_FALSE(turns.can_start());
  for (int i = 0; i < 3; ++i) {
    turns.add('q', i);
    CHECK(turns.start_all() == "q");
    turns.finish('q', 1ms);
    CHECK_FALSE(turns.can_start());
  }
}

TEST_CASE("groups with slow queries take turns, and leave the further thread to a quick one") {
  two_threads turns;
  for (const char group : {'a', 'b', 'c'}) turns.add_many(group, 10);
  REQUIRE(turns.start_all() == "abc");
  turns.finish('a', 1s);
  CHECK_FALSE(turns.can_start());
  turns.finish('b', 1s);
  CHECK(turns.start_all() == "a");
  turns.finish('c', 1s);
  CHECK(turns.start_all() == "b");
  turns.add('q', 0);
  CHECK(turns.start_all() == "q");
}

TEST_CASE("a group that sends one slow query at a time does not keep the further thread") {
  two_threads turns;
  turns.add_many('a', 10);
  REQUIRE(turns.start_all() == "aa");
  turns.add('b', 0);
  REQUIRE(turns.start_all() == "b");
  turns.finish('b', 1s);
  turns.add('b', 1);
  CHECK_FALSE(turns.can_start());
}

TEST_CASE("a group with slow queries leaves a core free, but only while a quick group is active") {
  const std::size_t cores = GENERATE(1U, 2U, 3U);
  two_threads turns(cores);
  turns.add_many('a', 40);
  const auto next_round = [&turns](std::size_t running) {
    for (; running > 0; --running) turns.finish('a', 1s);
    return turns.start_all().size();
  };
  REQUIRE(next_round(0) == 2);
  REQUIRE(next_round(2) == 2);
  std::size_t running = 2;
  for (int i = 0; i < 6; ++i) {
    turns.add('q', i);
    REQUIRE(turns.start_all() == "q");
    turns.finish('q', 1ms);
    running = next_round(running);
    CHECK(running == (cores > 2 ? 2U : 1U));
  }
  for (int i = 0; i < 3; ++i) running = next_round(running);
  CHECK(running == 2);
}

TEST_CASE("groups get equal time on a query thread, however long their queries take") {
  troupe::groups::query_turns<char, int> turns(1, 4);
  for (int i = 0; i < 1000; ++i) turns.add('s', i);
  for (int i = 0; i < 100; ++i) turns.finish(turns.start().first, 100ms);
  // The newcomer has no claim to the time in which it was idle.
  for (int i = 0; i < 1000; ++i) turns.add('q', i);
  int slow = 0;
  for (int i = 0; i < 505; ++i) {
    const auto group = turns.start().first;
    slow += group == 's' ? 1 : 0;
    turns.finish(group, group == 's' ? 100ms : 1ms);
  }
  CHECK(slow >= 4);
  CHECK(slow <= 5);
}

TEST_CASE("a query that is removed does not start, and a running one can still finish") {
  two_threads turns;
  turns.add_many('a', 5);
  turns.add('b', 7);
  CHECK(turns.remove_newest('a', [](int n) { return n % 2 == 1; }) == 3);
  CHECK(turns.remove_newest('b', [](int) { return true; }) == 7);
  CHECK(turns.start_all() == "aa");
  CHECK(turns.clear() == std::deque<int>{2, 4});
  turns.finish('a', 1ms);
  turns.finish('a', 1ms);
  CHECK_FALSE(turns.can_start());
}

}  // namespace query_turns_test
