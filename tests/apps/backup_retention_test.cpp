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

TEST_CASE("a kind's groups may come and go between backups, but not all at once") {
  const auto at = [](const char* name, std::uint64_t index) {
    return saved_group{{name, raft::log_index{index}, {}}, 0, 0, false, true};
  };
  CHECK_FALSE(is_ahead({at("t:a", 9), at("t:b", 9)}, {at("t:b", 9), at("t:c", 2)}));
  CHECK(is_ahead({at("t:a", 9), at("t:b", 9)}, {at("t:c", 9)}));
  CHECK(is_ahead({at("t:a", 9), at("t:b", 9)}, {at("t:a", 2), at("t:b", 9)}));
  codec::backup_head head{1, "", "", {"kv", "t:a", "t:b"}, {}, {{"t", 0}}};
  CHECK(lasting_names(head) == std::vector<std::string>{"kv", "t"});
  head.apps.front().is_partial = true;
  CHECK(lasting_names(head) == head.groups);
}

TEST_CASE("an incomplete backup does not replace one with a tenant that it has no state of") {
  const auto at = [](const char* name, std::uint64_t index) {
    return saved_group{{name, raft::log_index{index}, {}}, 0, 0, false, true};
  };
  const std::vector then{at("t:a", 9), at("t:b", 9), at("t:failed", 0)};
  CHECK(has_all_of({at("t:a", 9), at("t:b", 10)}, then));
  CHECK_FALSE(has_all_of({at("t:a", 9), at("t:b", 0)}, then));
  CHECK_FALSE(has_all_of({at("t:a", 9)}, then));
}

}  // namespace troupe::apps::backup_retention_test
