#include "apps/ctl/doctor/diagnosis.hpp"

#include <catch2/catch.hpp>

namespace diagnosis_test {

using namespace troupe::apps;
using Catch::Contains;

namespace {

constexpr double now_s = 1'800'000'000;
constexpr double day_s = 86'400;

/// Two healthy nodes; the first leads the groups a and b.
examination healthy() {
  examination seen;
  auto members = nlohmann::json::array();
  for (const std::uint64_t id : {1, 2}) {
    auto& n = seen.nodes.emplace_back();
    n.id = id;
    n.version = "1.0";
    n.asked_s = n.answered_s = now_s;
    n.metrics = {{"troupe_time_seconds", now_s},
                 {"troupe_disk_bytes", 1e12},
                 {"troupe_disk_free_bytes", 5e10},
                 {R"(troupe_write_stage_seconds_count{stage="sync"})", 1'000},
                 {"process_open_fds", 100},
                 {"process_max_fds", 10'000},
                 {"troupe_http_connections_max", 100},
                 {"troupe_certificate_expiry_timestamp_seconds", now_s + 31 * day_s}};
    members.push_back(
        {{"id", id}, {"address", "h:1"}, {"voter", true}, {"active", true}, {"match", 49'000U}});
  }
  for (const auto* name : {"a", "b"}) {
    seen.nodes[0].groups.push_back(
        {{"name", name}, {"role", "leader"}, {"commit", 50'000U}, {"members", members}});
  }
  return seen;
}

std::string only_finding(const examination& seen) {
  const auto found = diagnose(seen);
  REQUIRE(found.size() == 1);
  return found[0].topic + ": " + found[0].fault + "; " + found[0].remedy;
}

std::string with_metric(const std::string& series, double value) {
  auto seen = healthy();
  seen.nodes[1].metrics[series] = value;
  return only_finding(seen);
}

}  // namespace

TEST_CASE(
    "the doctor finds nothing in a healthy cluster, nor in what an older node does not tell") {
  auto seen = healthy();
  CHECK(diagnose(seen).empty());
  seen.nodes[1].metrics.clear();
  CHECK(diagnose(seen).empty());
}

TEST_CASE("the doctor names the node whose figure is out of bounds") {
  CHECK_THAT(with_metric("troupe_time_seconds", now_s - 5), Contains("1 is 5 s ahead of node 2"));
  CHECK_THAT(with_metric("troupe_disk_free_bytes", 7 << 20), Contains("node 2 has 7 MiB left"));
  CHECK_THAT(with_metric(R"(troupe_write_stage_seconds_sum{stage="sync"})", 80), Contains("80 ms"));
  CHECK_THAT(with_metric("process_open_fds", 9'000), Contains("9000 of 10000"));
  CHECK_THAT(with_metric("troupe_http_connections", 90), Contains("--http-connections-max"));
  const std::string expiry = "troupe_certificate_expiry_timestamp_seconds";
  CHECK_THAT(with_metric(expiry, now_s + 3 * day_s), Contains("node 2 expires in 3 days"));
  CHECK_THAT(with_metric(expiry, now_s - 1), Contains("has expired"));
}

TEST_CASE("neither the doctor's own clock nor a slow answer counts against a node's clock") {
  auto seen = healthy();
  for (auto& n : seen.nodes) n.metrics["troupe_time_seconds"] += 3'600;
  seen.nodes[1].metrics["troupe_time_seconds"] += 5;
  seen.nodes[1].answered_s += 6;
  CHECK(diagnose(seen).empty());
}

TEST_CASE("the doctor finds what was left half done") {
  auto seen = healthy();
  auto& members = seen.nodes[0].groups[1]["members"];
  SECTION("a member that lags") {
    members[1]["match"] = 10U;
    CHECK_THAT(only_finding(seen), Contains("node 2 at h:1 lags in b;"));
  }
  SECTION("a learner") {
    members[1]["voter"] = false;
    CHECK_THAT(only_finding(seen), Contains("vote in b;") && Contains("add 2 h:1 --promote"));
  }
  SECTION("a member of some groups") {
    members.erase(1);
    CHECK_THAT(only_finding(seen), Contains("no member of b;") && Contains("member remove 2"));
  }
  SECTION("its own look, at a leader that is no endpoint") {
    seen.nodes[1].groups.push_back({{"name", "c"}, {"role", "follower"}, {"leader", {{"id", 3}}}});
    CHECK_THAT(only_finding(seen), Contains("not examined: node 3"));
  }
  SECTION("an upgrade") {
    seen.nodes[1].version = "1.1";
    CHECK_THAT(only_finding(seen), Contains("node 1 runs 1.0, node 2 runs 1.1"));
  }
}

}  // namespace diagnosis_test
