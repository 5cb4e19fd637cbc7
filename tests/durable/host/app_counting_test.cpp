#include "durable/host/app_counting.hpp"

#include <catch2/catch.hpp>

namespace app_counting_test {

using namespace troupe::durable;

TEST_CASE("only new losses are counted, not those that a shard brings along") {
  const shard_status moved_in{.dead_letters_dropped = 7, .gaps = 5};
  const shard_status later{.dead_letters_dropped = 9, .gaps = 6};
  app_counters counters;
  count_commit(counters, moved_in, {.status = later, .dead_letters_dropped = 2});
  // Restores of an older and of a newer state.
  count_commit(counters, later, {.status = moved_in, .is_reloaded = true});
  count_commit(counters, moved_in, {.status = later, .is_reloaded = true});

  app_counters total;
  add_counters(total, counters);
  CHECK(total.dead_letters_dropped == 2);
  CHECK(total.channel_gaps == 1);
}

}  // namespace app_counting_test
