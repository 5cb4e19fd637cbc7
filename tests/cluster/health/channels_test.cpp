// The findings about channels between groups.
#include "cluster/health/report_format.hpp"
#include "cluster/health/sources.hpp"
#include "tests/cluster/health/surveys.hpp"

namespace troupe::health::testing::channels_test {
namespace {

using Catch::Contains;

channel_report stalled(const std::string& receiver, std::uint64_t ms) {
  return {.stalled_ms = ms, .receiver = receiver, .why = "no leader", .queued = 3};
}

}  // namespace

TEST_CASE("a stalled channel's finding names its ends, its age and its cause", "[channels]") {
  auto seen = healthy();
  seen.nodes[0].channels["a"] = stalled("bank:x", 5'000);
  seen.nodes[1].channels["b"] = stalled("bank:y", day_ms);  // not the leader
  CHECK(lines_of(seen).empty());
  seen.nodes[0].channels["a"] = stalled("bank:x", 40'000);
  seen.nodes[0].channels["b"] = stalled("bank:x", 90'000);
  CHECK_THAT(only_finding(seen),
             Contains("channel_stalled: group bank:x takes no messages from b, a") &&
                 Contains("90 s): no leader") && Contains("troupectl group show bank:x"));
  CHECK(diagnose(seen).findings.at(0).group == "b");
  CHECK(diagnose(seen).findings.at(0).groups == std::vector<std::string>{"b", "bank:x", "a"});
}

TEST_CASE("many stalled receivers get a limited number of findings, the oldest first",
          "[channels]") {
  auto seen = healthy();
  for (std::uint64_t i = 0; i < 20; ++i) {
    const auto number = std::to_string(i);
    add_group(seen, "g" + number);
    seen.nodes[0].channels["g" + number] = stalled("r" + number, day_ms + i);
  }
  const auto found = diagnose(seen).findings;
  REQUIRE(found.size() == 16);
  CHECK(found.front().group == "g19");
  CHECK_THAT(found.back().evidence, Contains("4 more"));
}

TEST_CASE("frozen channels, unfinished removals and gaps are findings", "[channels]") {
  auto seen = healthy();
  auto& channels = seen.nodes[0].channels["a"] = {.closing_ms = 500};
  CHECK(lines_of(seen).empty());
  channels.closing_ms = 11'000;
  CHECK_THAT(only_finding(seen), Contains("removal_unfinished") && Contains("group remove a"));
  channels = {.is_frozen = true};
  CHECK_THAT(only_finding(seen), Contains("channels_frozen"));
  channels = {};
  seen.nodes[2].channels["b"] = {.has_recent_gap = true};
  CHECK_THAT(only_finding(seen), Contains("channel_gap: messages to b"));
}

TEST_CASE("a remedy for an app with tenants names the tenant that is most affected", "[tenants]") {
  auto seen = placed();
  seen.placement->apps["shop"].is_kind = true;
  seen.nodes[0].apps["shop"].shards = {{"shop:a", {.dead_letters = 1}},
                                       {"shop:b", {.dead_letters = 2}}};
  CHECK_THAT(lines_of(seen), Contains("troupectl app dead-letters shop --tenant b;"));
}

TEST_CASE("a report has only the channels that need attention, from level 8", "[channels]") {
  node_status status;
  auto& group = status.groups.emplace_back();
  group.name = "a";
  const auto reported = [&] { return report_of(status, {}, {}, {}); };
  group.channels = {.channels = 1, .queued = 9, .gaps = 1};
  group.channels.since_last_gap = std::chrono::hours{25};
  CHECK(reported().channels.empty());
  group.channels = {.is_frozen = true};
  CHECK(reported().channels.empty());

  group.channels = {.channels = 1, .is_frozen = true, .is_closing = true};
  group.channels.since_last_gap = std::chrono::hours{23};
  group.channels.closing_for = std::chrono::milliseconds{5};
  group.channels.stalled = {{"b", std::chrono::milliseconds{6}, "x", 7}};
  auto report = reported();
  CHECK(report.channels.at("a") == channel_report{true, true, 5, 6, "b", "x", 7});
  report.level = 7;
  CHECK(decode_report(encode_report(report)).value().channels.empty());
  report.level = 8;
  CHECK(encode_report(report).contains("\x81\xa1\x61\x97\xc3\xc3\x05\x06\xa1\x62\xc4\x01x\x07"));
  CHECK(decode_report(encode_report(report)).value().channels == report.channels);
}

}  // namespace troupe::health::testing::channels_test
