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

}  // namespace troupe::health::testing
