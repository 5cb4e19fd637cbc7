#include "tests/cluster/health/surveys.hpp"

namespace troupe::health::testing {

TEST_CASE("a node that cannot write is one critical finding, and counts in no quorum") {
  auto seen = placed();
  auto& third = seen.nodes[2];
  std::string expected = "cannot_write: node 3 rejects writes";
  SECTION("an older release reports a full disk, and stays ready") {
    third.machine.is_disk_full = true;
    third.machine.disk_free_bytes = 0;
  }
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

TEST_CASE("a follower that reports nothing is judged by whether it stores entries, not by lag") {
  auto seen = healthy();
  if (GENERATE(false, true)) lose_report(seen, three, true);
  seen.nodes[0].replicas["a"].progress[three].match = raft::log_index{49'998};
  auto later = seen.nodes;
  auto& led = later[0].replicas["a"];
  SECTION("it has stored nothing") {
    seen.stalled = find_stalled(seen, later);
    CHECK_THAT(lines_of(seen), Catch::Contains("cannot_write: node 3 is connected, but stores no"));
    CHECK(check_stop(seen, one)->obstacles.size() == 2);
    CHECK(check_stop(seen, three)->obstacles.empty());
  }
  SECTION("it has stored one entry") {
    led.progress[three].match = raft::log_index{49'999};
    CHECK(find_stalled(seen, later).empty());
  }
  SECTION("there was an election meanwhile") {
    led.term = raft::term{9};
    CHECK(find_stalled(seen, later).empty());
  }
  SECTION("it has stopped meanwhile") {
    led.progress[three].responds = false;
    CHECK(find_stalled(seen, later).empty());
  }
}

}  // namespace troupe::health::testing
