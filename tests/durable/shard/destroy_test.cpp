// What a handler writes after destroy().
#include <catch2/catch.hpp>

#include "tests/durable/shard/test_shard.hpp"

namespace troupe::durable::shard_test {
namespace {

std::string warning_after(std::vector<step> steps) {
  test_shard s;
  s.call("a", {{verb::note, "old"}});
  s.call("a", std::move(steps));
  CHECK(s.rows('a') == 0);
  return s.summary.handlers.front().warning;
}

}  // namespace

TEST_CASE("a field, row or timer that is written after destroy gets a warning") {
  const step destroy{verb::destroy};
  CHECK_THAT(warning_after({destroy, {verb::note, "new"}}), Catch::Contains("field 'notes'"));
  CHECK_THAT(warning_after({destroy, {verb::put, "k", 1}}), Catch::Contains("table '"));
  CHECK_THAT(warning_after({destroy, {verb::set_timer, "t\n", 1}}), Catch::Contains("timer 't?'"));
}

TEST_CASE("writes before destroy, and deletions, messages and events after it, get no warning") {
  CHECK(warning_after({{verb::note, "new"},
                       {verb::put, "k", 1},
                       {verb::set_timer, "t", 1},
                       {verb::destroy},
                       {verb::erase, "k"},
                       {verb::cancel_timer, "t"},
                       {verb::send, "b"},
                       {verb::publish, "bye"}})
            .empty());
}

}  // namespace troupe::durable::shard_test
