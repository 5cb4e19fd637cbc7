#include <catch2/catch.hpp>

#include "apps/ctl/backup/retention.hpp"

namespace troupe::apps::backup_retention_test {

TEST_CASE("a backup covers one with fewer apps, but none with another shard count") {
  CHECK(covers({"shop:0", "shop:1", "kv", "mail"}, {"shop:0", "shop:1", "kv"}));
  CHECK_FALSE(covers({"kv", "mail", "shop"}, {"billing", "kv", "shop"}));
  CHECK_FALSE(covers({"kv", "mail", "shop"}, {"shop:0", "shop:1", "kv"}));
  CHECK_FALSE(covers({"a:0", "a:1", "a:2", "a:3"}, {"a:0", "a:1", "a:2"}));
}

TEST_CASE("an old backup is ahead only if the same log had a higher index") {
  const auto at = [](const char* name, std::uint64_t index) {
    return saved_group{{name, raft::log_index{index}, {}}};
  };
  CHECK_FALSE(is_ahead({at("kv", 9)}, {at("billing", 1), at("kv", 9)}));
  CHECK(is_ahead({at("kv", 9)}, {at("billing", 20), at("kv", 8)}));
  CHECK(is_ahead({at("a:0", 1), at("a:1", 9)}, {at("a:0", 9), at("a:1", 8)}));
}

}  // namespace troupe::apps::backup_retention_test
