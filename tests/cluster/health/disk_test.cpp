#include "tests/cluster/health/surveys.hpp"

namespace troupe::health::testing {

TEST_CASE("a node that cannot write is one critical finding, and counts in no quorum") {
  auto seen = placed();
  auto& third = seen.nodes[2];
  std::string expected = "cannot_write: node 3 rejects writes";
  SECTION("troupectl has only the readiness reason") {
    third.not_ready.emplace_back(disk_full_reason);
  }
  SECTION("its disk hangs") {
    third.machine.is_disk_full = true;
    third.not_ready.emplace_back(disk_failing_reason);
    expected = "cannot_write: the disk of node 3 does not complete writes";
  }
  CHECK_THAT(only_finding(seen), Catch::Contains(expected));
  CHECK(diagnose(seen).status() == "critical");
  CHECK(check_stop(seen, one)->obstacles.size() == 3);
  CHECK(check_stop(seen, three)->obstacles.empty());
}

TEST_CASE("an app is named once a majority of a shard's voters has no space") {
  auto seen = placed();
  seen.nodes[0].machine.is_disk_full = seen.nodes[2].machine.is_disk_full = true;
  const auto found = diagnose(seen).findings.back();
  CHECK(found.kind.name == "no_space");
  CHECK(found.kind.level == severity::critical);
  CHECK(found.app == "shop");
}

TEST_CASE("the groups that a filling disk has stopped are one warning, the largest growth first") {
  auto seen = placed();
  seen.nodes[1].stopped_growth = {{"a", 5U << 20U}, {"shop:0", 90U << 20U}};
  seen.nodes[2].stopped_growth = {{"shop:0", 80U << 20U}};
  CHECK_THAT(only_finding(seen), Catch::Contains("group shop:0 has grown by 90 MiB") &&
                                     Catch::Contains("also stopped: a"));
  const auto found = diagnose(seen).findings.back();
  CHECK(found.kind.name == "group_growth");
  CHECK(found.groups == std::vector<std::string>{"shop:0", "a"});
}

}  // namespace troupe::health::testing
