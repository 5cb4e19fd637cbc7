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
    seen.nodes[1].groups.push_back({{"name", name}, {"role", "follower"}});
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

TEST_CASE("doctor finds nothing in a healthy cluster, even if an older node omits metrics") {
  auto seen = healthy();
  CHECK(diagnose(seen).empty());
  seen.nodes[1].metrics.clear();
  CHECK(diagnose(seen).empty());
}

TEST_CASE("doctor names the node whose metric is out of bounds") {
  CHECK_THAT(with_metric("troupe_time_seconds", now_s - 5), Contains("1 is 5 s ahead of node 2"));
  CHECK_THAT(with_metric("troupe_disk_free_bytes", 7 << 20), Contains("node 2 has 7 MiB left"));
  CHECK_THAT(with_metric(R"(troupe_write_stage_seconds_sum{stage="sync"})", 80), Contains("80 ms"));
  CHECK_THAT(with_metric("process_open_fds", 9'000), Contains("9000 of 10000"));
  CHECK_THAT(with_metric("troupe_http_connections", 90), Contains("--http-connections-max"));
  const std::string expiry = "troupe_certificate_expiry_timestamp_seconds";
  CHECK_THAT(with_metric(expiry, now_s + 3 * day_s), Contains("node 2 expires in 3 days"));
  CHECK_THAT(with_metric(expiry, now_s - 1), Contains("has expired"));
}

TEST_CASE("doctor does not mistake its own clock or a slow response for clock skew") {
  auto seen = healthy();
  for (auto& n : seen.nodes) n.metrics["troupe_time_seconds"] += 3'600;
  seen.nodes[1].metrics["troupe_time_seconds"] += 5;
  seen.nodes[1].answered_s += 6;
  CHECK(diagnose(seen).empty());
}

TEST_CASE("doctor finds unfinished changes") {
  auto seen = healthy();
  auto& members = seen.nodes[0].groups[1]["members"];
  SECTION("a member that lags") {
    members[1]["match"] = 10U;
    CHECK_THAT(only_finding(seen), Contains("node 2 at h:1 lags in b;"));
  }
  SECTION("a learner") {
    members[1]["voter"] = false;
    CHECK_THAT(only_finding(seen),
               Contains("not a voter in b;") && Contains("add 2 h:1 --promote"));
  }
  SECTION("a member of some groups") {
    members.erase(1);
    CHECK_THAT(only_finding(seen), Contains("not a member of b;") && Contains("member remove 2"));
  }
  SECTION("a leader that is not among the endpoints") {
    seen.nodes[1].groups.push_back({{"name", "c"}, {"role", "follower"}, {"leader", {{"id", 3}}}});
    CHECK_THAT(only_finding(seen), Contains("not examined: node 3"));
  }
  SECTION("an upgrade") {
    seen.nodes[1].version = "1.1";
    CHECK_THAT(only_finding(seen), Contains("node 1 runs 1.0, node 2 runs 1.1"));
  }
}

TEST_CASE("doctor suggests removing a node only while the others have a complete copy") {
  auto seen = healthy();
  auto& members = seen.nodes[0].groups[0]["members"];
  members.push_back(
      {{"id", 3}, {"address", "h:3"}, {"voter", true}, {"active", false}, {"match", 0U}});
  seen.nodes[0].groups[1]["members"] = members;
  CHECK_THAT(only_finding(seen), Contains("troupectl member remove 3"));
  auto two_clusters = seen;
  two_clusters.nodes[1].address = "elsewhere:1";
  two_clusters.nodes[1].groups.push_back({{"name", "a"}, {"role", "follower"}, {"last", 1}});
  CHECK_THAT(only_finding(two_clusters), !Contains("troupectl member"));
  seen.nodes[0].rejections.push_back({3, "h:3", false, "lost_data", "other data"});
  CHECK_THAT(only_finding(seen), Contains("troupectl member replace 3 h:3"));
  seen.nodes[1].groups.push_back({{"name", "leaderless"}, {"role", "follower"}});
  CHECK_THAT(only_finding(seen), Contains("keep every data") && !Contains("troupectl member"));
  seen.nodes[0].rejections.clear();
  CHECK_THAT(only_finding(seen), Contains("keep every data") && !Contains("troupectl member"));
}

TEST_CASE("of two nodes that reject each other, doctor blames the one outside the cluster") {
  auto seen = healthy();
  for (auto& group : seen.nodes[0].groups) {
    group["members"][1]["voter"] = false;
    group["members"][1]["active"] = false;
  }
  const bool is_by_peer = GENERATE(false, true);
  seen.nodes[0].rejections.push_back({2, "h:2", is_by_peer, "other_cluster", ""});
  seen.nodes[1].rejections.push_back({1, "h:1", !is_by_peer, "other_cluster", ""});
  CHECK_THAT(only_finding(seen), Contains("refused: node 2 at h:2") && !Contains("node 1"));
}

TEST_CASE("doctor does not repeat an older node's advice to discard data") {
  auto seen = healthy();
  seen.nodes[0].conflicts = {"node 1 has the data of another cluster: start it with an empty one"};
  CHECK_THAT(only_finding(seen), Contains("another cluster") && !Contains("empty"));
}

TEST_CASE("doctor compares a setting between the nodes that report it") {
  auto seen = healthy();
  seen.nodes[0].settings = {{"auth", "false"}, {"heartbeat-ms", "100"}};
  CHECK(diagnose(seen).empty());
  SECTION("authentication is turned on, never off") {
    seen.nodes[1].settings = {{"auth", "true"}};
    CHECK_THAT(only_finding(seen), Contains("restart node 1 with --auth "));
  }
  SECTION("a node that denies access has authentication") {
    seen.denied["h:8103"] = "no token";
    CHECK_THAT(diagnose(seen).at(0).fault, Contains("false on node 1 but true on h:8103"));
  }
  SECTION("only empty nodes change their cluster name") {
    seen.nodes[0].settings = {{"cluster", "prod"}};
    seen.nodes[0].groups[0]["last"] = 5;
    seen.nodes[1].settings = {{"cluster", "other"}};
    CHECK_THAT(only_finding(seen),
               Contains("empty node 2 with a new --data-dir and --cluster=prod"));
    seen.nodes[1].groups.push_back({{"name", "a"}, {"role", "follower"}, {"last", 1}});
    CHECK_THAT(only_finding(seen), Contains("keep every data") && !Contains("--data-dir"));
  }
  SECTION("another token key changes all fingerprints") {
    seen.nodes[0].fingerprints = {{"auth-token-key", "a"}, {"auth-identity-value", "b"}};
    seen.nodes[1].fingerprints = {{"auth-token-key", "c"}, {"auth-identity-value", "d"}};
    CHECK_THAT(only_finding(seen), Contains("--auth-token-key"));
  }
}

TEST_CASE("doctor reports each kind of problem once per group, with its remedy") {
  const auto [kind, remedy] = GENERATE(table<std::string, std::string>(
      {{"not_founded", "start every node"},
       {"conflict", "keep every data directory"},
       {"diverged", "troupectl group keep c"},
       {"no_majority", "troupectl group keep c --node 1; or: troupectl group keep c --node 2"},
       {"replies_differ", "deterministic"},
       {"suspended", "troupectl group skip c --index 7 --term 2"},
       {"stuck", "restart nodes 1, 2"},
       {"unsupported_version", "active version on nodes 1, 2"},
       {"unregistered", "troupectl group remove c"}}));
  auto seen = healthy();
  const nlohmann::json problem{{"kind", kind}, {"index", 7}, {"term", 2}, {"message", "why"}};
  for (auto& n : seen.nodes) {
    (kind == "unregistered" ? n.unregistered : n.groups)
        .push_back({{"name", "c"}, {"role", "follower"}, {"problems", {problem}}});
    if (kind != "unregistered") n.not_ready = {"c: why"};
  }
  CHECK_THAT(only_finding(seen), Contains(kind + ": group c on nodes 1, 2") && Contains(remedy));
}

TEST_CASE("doctor does not offer to skip an entry that some replica has applied") {
  auto seen = healthy();
  const nlohmann::json problem{{"kind", "suspended"}, {"index", 7}, {"message", "why. Skip it"}};
  seen.nodes[0].groups[0]["applied"] = 7;
  seen.nodes[1].groups[0]["problems"] = {problem};
  CHECK_THAT(only_finding(seen),
             Contains("node 1 has applied") && !Contains("group skip") && !Contains("Skip it"));
}

TEST_CASE("doctor does not offer to remove a group that some node still runs") {
  auto seen = healthy();
  const nlohmann::json problem{{"kind", "unregistered"}, {"message", "why"}};
  seen.nodes[1].groups.erase(0);
  CHECK_THAT(only_finding(seen), Contains("node 2 has no processor for a"));
  seen.nodes[1].unregistered.push_back({{"name", "a"}, {"problems", {problem}}});
  CHECK_THAT(only_finding(seen), Contains("still on node 1") && !Contains("group remove"));
}

TEST_CASE("doctor reports each fault of an app once, with its remedy") {
  const auto with_app = [](const char* changes) {
    auto seen = healthy();
    auto app = nlohmann::json::parse(R"({"name": "a", "stopped": false, "problem": null,
        "schema_conflict": false, "clocks": "agreed", "cluster_time_ms": 9000000, "time_ms": 1,
        "oldest_message_ms": 8990000, "next_tick_ms": null, "dead_letters": 0})");
    app.update(nlohmann::json::parse(changes));
    for (auto& node : seen.nodes) {
      node.apps.push_back(app);
      if (app.at("problem").is_string()) node.not_ready = {"a: x differs"};
    }
    return seen;
  };
  CHECK(diagnose(with_app("{}")).empty());
  CHECK(diagnose(with_app(R"({"dead_letters_dropped": 5, "paused": {
      "operator": {"count": 0, "since_ms": null},
      "own_sends": {"count": 1, "since_ms": 8940000}}})"))
            .empty());
  CHECK_THAT(diagnose(with_app(R"({"dead_letters": 3, "dead_letters_dropped": 5})")).at(0).fault,
             Contains("lost for lack of space (5 "));
  CHECK(diagnose(with_app(R"({"clocks": "alone", "cluster_time_ms": null})")).empty());
  for (const auto& [changes, expected] : std::vector<std::pair<const char*, const char*>>{
           {R"({"stopped": true, "next_tick_ms": 5})", "troupectl app start a"},
           {R"({"problem": "x differs", "schema_conflict": true})",
            "schema: app a on nodes 1, 2: x"},
           {R"({"clocks": "disagreeing"})", "set-ntp"},
           {R"({"time_ms": 9060000})",
            "(by 60 s); once the clocks are correct: troupectl app reset"},
           {R"({"dead_letters": 3})", "(3); troupectl app dead-letters a"},
           {R"({"oldest_message_ms": 8900000})", "messages are late (the oldest by 100 s)"},
           {R"({"paused": {"operator": {"count": 1, "since_ms": 9000000}}})", "actor resume a"},
           {R"({"paused": {"own_sends": {"count": 2, "since_ms": 8939000,
                                         "actor": {"type": "t", "key": "k"}}}})",
            "sends wait (2 in all; t/k for 61 s)"},
           {R"({"paused": {"shard_full": {"count": 1, "since_ms": 5}}})", "actor purge|delete a"},
           {R"({"undeclared_results": 4})", "wait for the active version's schema (4)"},
           {R"({"overdue_effects": [{"name": "pay", "node": 2, "count": 1, "longest_ms": 40000}]})",
            "attempts of pay are overdue on node 2"},
           {R"({"next_tick_ms": 8900000})", "timers are late"},
           {R"({"oldest_effect_ms": 1000000})", "troupectl app effects a"}}) {
    CHECK_THAT(only_finding(with_app(changes)), Contains(expected));
  }
}

namespace {

/// healthy(), with placement: node 2 is a learner, and only node 1 holds the shard.
examination placed() {
  auto seen = healthy();
  auto& groups = seen.nodes[0].groups;
  for (auto& group : groups) group["members"][1]["voter"] = false;
  groups.push_back(nlohmann::json::parse(R"({"name": "shop:0", "app": "shop", "role": "leader",
      "commit": 5, "version": {"highest": 1, "pinned": 0},
      "members": [{"id": 1, "address": "h:1", "voter": true, "active": true, "match": 5}]})"));
  seen.placement = nlohmann::json::parse(R"({"mode": "running", "current": true,
      "repair_after_ms": 300000,
      "nodes": [{"id": 1, "zone": "a", "state": "up"}, {"id": 2, "zone": "b", "state": "up"}],
      "apps": [{"name": "shop", "nodes": [1, 2], "highest_version": 2, "blocked_by": []}],
      "groups": [{"name": "shop:0", "app": "shop", "leader": 1, "move": null, "faults": []}]})");
  seen.plan = nlohmann::json::parse(R"({"waits": [
      {"group": "shop:0", "reason": "cooldown", "message": "not yet"}]})");
  return seen;
}

}  // namespace

TEST_CASE("with placement, doctor accepts learners and nodes that do not hold a shard") {
  auto seen = placed();
  seen.placement["groups"][0]["move"] = {{"age_ms", 60'000}, {"to", {2}}};
  seen.placement["groups"][0]["faults"] = {"missing_replica"};
  CHECK(diagnose(seen).empty());
  seen.placement["mode"] = "disabled";
  CHECK_FALSE(diagnose(seen).empty());
}

TEST_CASE("doctor reports each fault of placement with its remedy") {
  const auto [path, value, expected] = GENERATE(table<const char*, const char*, const char*>(
      {{"/current", "false", "directory: the directory has no quorum"},
       {"/mode", R"("paused")", "troupectl placement resume"},
       {"/groups/0/leader", "null", "shards without a leader: shop:0"},
       {"/groups/0/faults", R"(["missing_replica"])", "missing replica: shop:0"},
       {"/groups/0/faults", R"(["zone_majority"])", "majority of the voters of shop:0"},
       {"/groups/0/move", R"({"age_ms": 1900000, "to": [2]})", "group move shop:0 --cancel"},
       {"/nodes/1/zone", R"("")", "restart node 2 with --zone"},
       {"/apps/0/blocked_by", "[2]", "app shop: version 2 is not supported by node 2"}}));
  auto seen = placed();
  seen.placement[nlohmann::json::json_pointer(path)] = nlohmann::json::parse(value);
  CHECK_THAT(only_finding(seen), Contains(expected));
}

TEST_CASE("doctor reports what only nodes and the planner know about shards") {
  auto seen = placed();
  auto app = nlohmann::json::parse(R"({"name": "shop", "stopped": false, "problem": null,
      "dead_letters": 0, "cluster_time_ms": 90000000, "shards": [{"group": "shop:0",
      "oldest_outgoing_ms": null, "channel_gaps": 1, "last_gap_ms": 5, "last_gap_from": 3}]})");
  std::string expected;
  SECTION("a replica that the directory does not know") {
    seen.nodes[1].unknown.push_back({{"name", "old:1"}});
    expected = "node 2 keeps replicas that the directory does not place there: old:1";
  }
  SECTION("a replica without a target") {
    seen.plan["waits"][0].update({{"reason", "no_disk_space"}, {"message", "full; add a node"}});
    expected = "cannot place shop:0: full; add a node";
  }
  SECTION("a recent gap in a channel") {
    app["shards"][0]["last_gap_ms"] = 89'000'000U;
    expected = "(to shop:0 from shard 3)";
  }
  SECTION("messages that another shard does not take") {
    app["shards"][0]["oldest_outgoing_ms"] = 89'000'000U;
    expected = "messages to other shards are late (from shop:0)";
  }
  seen.nodes[0].apps.push_back(app);
  CHECK_THAT(only_finding(seen), Contains(expected));
}

TEST_CASE("doctor does not suggest removing a node while a shard has no examined leader") {
  auto seen = placed();
  for (auto& group : seen.nodes[0].groups) {
    group["members"].push_back(
        {{"id", 3}, {"address", "h:3"}, {"voter", false}, {"active", false}, {"match", 0U}});
  }
  CHECK_THAT(only_finding(seen), Contains("troupectl member remove 3"));
  seen.nodes[0].groups.erase(2);
  CHECK_THAT(only_finding(seen), Contains("keep every data") && !Contains("troupectl member"));
}

}  // namespace diagnosis_test
