#include "durable/effects/effect_queue.hpp"

#include <catch2/catch.hpp>
#include <vector>

namespace troupe::durable::shard_test {

TEST_CASE("waiting effects take turns by type, then by tenant, then by actor") {
  const bool are_retries = GENERATE(false, true);
  const std::vector<effect_owner> owners{{1, 1, 1}, {1, 1, 1}, {1, 1, 2}, {1, 1, 3},
                                         {1, 2, 4}, {2, 1, 5}, {2, 1, 6}, {3, 1, 7}};
  effect_queue queue;
  for (std::uint64_t id = 0; id < owners.size(); ++id) {
    are_retries ? queue.add_retry(id, id, owners[id]) : queue.add(id, owners[id]);
  }
  std::vector<std::uint64_t> order{queue.pop(10).first};
  queue.remove(7);
  while (queue.ready(10, 1) > 0) order.push_back(queue.pop(10).first);
  CHECK(order == std::vector<std::uint64_t>{0, 5, 4, 6, 2, 3, 1});
}

}  // namespace troupe::durable::shard_test
