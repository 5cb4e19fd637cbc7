#include "cluster/health/sources.hpp"

#include "cluster/health/placement_faults.hpp"
#include "cluster/health/report_format.hpp"
#include "tests/cluster/health/surveys.hpp"

namespace troupe::health::testing {

TEST_CASE("a leader's report takes from the links which followers respond") {
  group_status group;
  group.name = "a";
  group.core.self = group.core.soft.leader = one;
  group.core.soft.role = raft::role::leader;
  group.core.peers = raft::make_configuration({one, two, three});
  for (const auto id : {two, three}) group.core.progress.emplace_back().id = id;
  group.core.progress.back().recently_active = true;
  node_status status;
  status.id = one;
  status.groups = {group};
  const auto progress = report_of(status, {}, {two}, {}).replicas.at("a").progress;
  CHECK((progress.at(one).responds && progress.at(two).responds && !progress.at(three).responds));
}

TEST_CASE("a report has the quota use of the groups that the node leads, from level 8") {
  node_status status;
  auto& group = status.groups.emplace_back();
  group.name = "t:z";
  group.quota.limits.size_max = 9;
  group.quota.size = 5;
  group.quota.is_size_exact = true;
  group.quota.write_rate = 2;
  CHECK(report_of(status, {}, {}, {}).quotas.empty());
  group.core.soft.role = raft::role::leader;
  auto report = report_of(status, {}, {}, {});
  report.level = 7;
  CHECK(decode_report(encode_report(report)).value().quotas.empty());
  report.level = 8;
  CHECK(encode_report(report).ends_with(std::string("\x81\xa3t:z\x95\x05\x09\xc3\x02") + '\0'));
  CHECK(decode_report(encode_report(report)).value().quotas == report.quotas);
  group.quota = {};
  CHECK(report_of(status, {}, {}, {}).quotas.empty());
}

TEST_CASE("a node that has never run blocks a version that is not active yet") {
  placement::directory state;
  state.nodes[one].description = {.storage_id = 7, .zone = "", .supported = {{"shop", {1, 2}}}};
  state.nodes[two] = {};
  state.apps["shop"] = {"shop", 1, 1};
  CHECK(summary_of(one, state, {}, 0)->apps.at("shop").blocked_by == std::vector{two});
  state.apps["shop"].active_version = 2;
  CHECK(summary_of(one, state, {}, 0)->apps.at("shop").blocked_by.empty());
}

TEST_CASE("a processor's group with two voters is missing a replica if there is a third node") {
  placement::directory state;
  state.mode = placement::placement_mode::running;
  for (const auto id : {one, two}) state.nodes[id].id = id;
  placement::group_record group;
  group.settled_voters = {one, two};
  CHECK(placement_faults(state).of(group).empty());
  state.nodes[three].id = three;
  CHECK(placement_faults(state).of(group) == std::vector<std::string_view>{missing_replica_fault});
}

TEST_CASE("a health report has fixed bytes, and a truncated one is rejected") {
  using namespace std::string_literals;
  CHECK(encode_report({two, "1", "c"}) ==
        "\xdc\0\x10\x02\xa1\x31\xa1\x63\x80\x80\x90\x80\x80\xc2\x90\x90\0\x80\x80\x80"
        "\x9b\0\0\0\xc2\0\0\0\0\0\0\0"s);
  auto report = placed().nodes[0];
  report.not_ready = {"a: \xff"};
  report.replicas["a"].problems = {{"stuck", "why"}};
  report.rejections = {{two, "h:2", true, "clone", "why"}};
  report.apps["shop"].overdue = {{"pay", two, 1, 2}};
  report.apps["shop"].shards["shop:0"].pauses["operator"] = {1, 2, "t/k"};
  report.apps["shop"].shards["shop:0"].retried_actor = "t/\xff";
  const auto of_level_3 = encode_report(report);
  report.workers["shop"] = {2, 3, 4, "t/\xff", "handler t.f", {{"web-1", "why"}}};
  CHECK(encode_report(report) == of_level_3);
  report.level = 4;
  const auto bytes = encode_report(report);
  CHECK(decode_report(bytes).value().workers.at("shop").hung.at("web-1") == "why");
  CHECK(encode_report(decode_report(bytes).value()) == bytes);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    REQUIRE_FALSE(decode_report(bytes.substr(0, size)));
  }
  report.workers["shop"].unserved_types["render"] = {7, 8};
  CHECK(encode_report(report) == bytes);
  report.level = 5;
  const auto of_level_5 = decode_report(encode_report(report)).value();
  CHECK(of_level_5.workers.at("shop").unserved_types.at("render").waiting == 8);
  report.stopped_growth["t:a"] = 9;
  report.level = 7;
  CHECK(decode_report(encode_report(report)).value().stopped_growth.empty());
  report.level = 8;
  CHECK(encode_report(report).ends_with("\x81\xa3t:a\x09\x80\x80"));
  CHECK(decode_report(encode_report(report)).value().stopped_growth == report.stopped_growth);
}

}  // namespace troupe::health::testing
