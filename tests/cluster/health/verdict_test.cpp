#include <functional>

#include "codec/group_name.hpp"
#include "groups/group_problem.hpp"
#include "raft/rescue.hpp"
#include "tests/cluster/health/surveys.hpp"

namespace troupe::health::testing {

using Catch::Contains;

TEST_CASE("a healthy cluster has no finding, even if the metrics of a node are missing") {
  auto seen = GENERATE(healthy(), placed());
  seen.nodes[1].machine = {};
  CHECK(lines_of(seen).empty());
  CHECK(diagnose(seen).status() == "healthy");
}

TEST_CASE("a finding names the node whose machine is out of bounds") {
  const auto with = [](std::uint64_t machine_report::*field, std::uint64_t value) {
    auto seen = healthy();
    seen.nodes[1].machine.*field = value;
    return only_finding(seen);
  };
  using m = machine_report;
  CHECK_THAT(with(&m::time_ms, now_ms - 5'000), Contains("1 is 5 s ahead of node 2"));
  CHECK_THAT(with(&m::disk_free_bytes, 7 << 20), Contains("node 2 has 7 MiB left"));
  CHECK_THAT(with(&m::sync_total_ms, 80'000), Contains("80 ms"));
  CHECK_THAT(with(&m::open_files, 9'000), Contains("9000 of 10000"));
  CHECK_THAT(with(&m::connections, 90), Contains("--http-connections-max"));
  CHECK_THAT(with(&m::certificate_expiry_ms, now_ms + 3 * day_ms), Contains("2 expires in 3 days"));
  CHECK_THAT(with(&m::certificate_expiry_ms, now_ms - 1), Contains("has expired"));
}

TEST_CASE("neither the collector's clock nor a slow response is taken for clock skew") {
  auto seen = healthy();
  for (auto& node : seen.nodes) node.machine.time_ms += 3'600'000;
  seen.nodes[1].machine.time_ms += 5'000;
  seen.nodes[1].machine.answered_ms += 6'000;
  CHECK(lines_of(seen).empty());
}

TEST_CASE("unfinished changes are found") {
  auto seen = healthy();
  auto& led = seen.nodes[0].replicas["b"];
  SECTION("a member that lags") {
    led.progress[two].match = raft::log_index{10};
    CHECK_THAT(only_finding(seen), Contains("node 2 at h:2 lags in b;"));
  }
  SECTION("a learner, which is normal only with placement") {
    led.peers = raft::make_configuration({one, three}, {two});
    CHECK_THAT(only_finding(seen), Contains("voter in b;") && Contains("add 2 h:2 --promote"));
    seen.placement = {.source = one, .is_enabled = true};
    CHECK(lines_of(seen).empty());
  }
  SECTION("a member of some groups") {
    led.progress.erase(two);
    CHECK_THAT(only_finding(seen), Contains("not a member of b;") && Contains("member remove 2"));
  }
  SECTION("an upgrade") {
    seen.nodes[1].version = "1.1";
    CHECK_THAT(only_finding(seen), Contains("1.0 on nodes 1, 3, 1.1 on node 2"));
    CHECK_FALSE(diagnose(seen).findings[0].kind.is_notice);
  }
  SECTION("another build of the same version is only a notice") {
    seen.nodes[1].commit = "abc";
    CHECK_THAT(only_finding(seen), Contains("1.0 (abc) on node 2"));
    CHECK(diagnose(seen).findings[0].kind.is_notice);
  }
}

TEST_CASE("missing information is unknown, and neither healthy nor faulty") {
  auto seen = placed();
  SECTION("a node that others reach is up, and its shards have a leader") {
    lose_report(seen, one);
    seen.placement->source = two;
    seen.placement->is_current = false;
    seen.nodes[0].links[one] = false;
    lose_leader(seen.nodes[0], "shop:0");
    seen.nodes[1].has_directory_leader = true;
    CHECK_THAT(lines_of(seen), Contains("not_examined: node 1") && !Contains("no quorum"));
    CHECK(diagnose(seen).status() == "unknown");
    CHECK(diagnose(seen).nodes[one].state == node_state::up);
  }
  SECTION("a follower that has not reported is only a notice") {
    lose_report(seen, two);
    CHECK_THAT(only_finding(seen), Contains("not_examined: node 2"));
    CHECK(diagnose(seen).findings[0].kind.is_notice);
  }
  SECTION("a minority cannot tell whether the others are down") {
    kill(seen, two);
    kill(seen, three);
    for (const auto* group : {"a", "b", "shop:0"}) lose_leader(seen.nodes[0], group);
    seen.nodes[0].not_ready = {"a: no leader", "b: no leader"};
    CHECK(diagnose(seen).status() == "critical");
    CHECK(diagnose(seen).nodes[two].state == node_state::unknown);
    CHECK_THAT(lines_of(seen), Contains("start nodes 2, 3") && !Contains("shop:0"));
  }
  SECTION("a leader can") {
    kill(seen, three);
    CHECK(diagnose(seen).nodes[three].state == node_state::down);
    CHECK_THAT(only_finding(seen), Contains("node_down: node 3"));
  }
  SECTION("an election is no fault until it takes too long") {
    lose_leader(seen.nodes[1], "a");
    seen.nodes[1].not_ready = {"a: no leader"};
    CHECK_THAT(only_finding(seen), Contains("not_ready: node 2"));
    seen.nodes[1].replicas["a"].is_electing = true;
    CHECK_THAT(only_finding(seen), Contains("election: node 2"));
  }
  SECTION("a broken link between followers") {
    cut(seen, two, three);
    CHECK_THAT(only_finding(seen), Contains("nodes 2, 3 cannot reach each other"));
  }
}

TEST_CASE("a node with only an empty kind names the directory's voters that are stopped") {
  auto seen = healthy();
  kill(seen, two);
  kill(seen, three);
  const std::string directory(codec::directory_group_name);
  const std::vector all{one, two, three};
  seen.placement = {.source = one, .is_current = false, .groups = {{directory, {"", all, all}}}};
  seen.nodes[0].replicas.clear();
  seen.nodes[0].not_ready = {directory + ": no leader"};
  CHECK_THAT(lines_of(seen), Contains("start nodes 2, 3") && !Contains("every voter is running"));
}

TEST_CASE("removing a node is suggested only while the others have a complete copy") {
  auto seen = placed();
  kill(seen, three);
  const auto options = diagnose(seen).findings.at(0).remedy.options;
  REQUIRE(options.size() == 2);
  CHECK(options[0].at(0).what == action::start_node);
  CHECK(command_of(options[1].at(0)) == "troupectl member remove 3");
  SECTION("the reports may be from two clusters") {
    seen.nodes[1].addresses[two] = "elsewhere:1";
  }
  SECTION("a group has no leader") {
    seen.nodes[1].replicas["leaderless"] = {};
  }
  SECTION("no node that reported holds a shard") {
    for (auto& node : seen.nodes) node.replicas.erase("shop:0");
    seen.placement->groups["shop:0"].leader = four;
  }
  SECTION("the other follower cannot write") {
    seen.nodes[1].machine.is_disk_full = true;
  }
  SECTION("a node has lost its data") {
    seen.nodes[0].rejections.push_back({three, "h:3", false, "lost_data", "other data"});
    CHECK_THAT(only_finding(seen), Contains("troupectl member replace 3 h:3"));
    seen.nodes[1].replicas["leaderless"] = {};
  }
  CHECK_THAT(lines_of(seen), Contains("keep every data") && !Contains("troupectl member"));
}

TEST_CASE("removing a lost node is also suggested in a cluster that has only apps") {
  auto seen = placed();
  for (auto& node : seen.nodes) {
    std::erase_if(node.replicas, [](const auto& each) { return each.second.app.empty(); });
  }
  auto lost = three;
  SECTION("a voter of a shard") {}
  SECTION("a node without a shard") {
    lost = four;
    seen.placement->nodes[four] = {"d"};
    seen.placement->groups["cluster:directory"] = {
        .leader = one, .peers = raft::make_configuration({one, two, three}, {four})};
  }
  kill(seen, lost);
  CHECK_THAT(only_finding(seen),
             Contains("node_down") && Contains("troupectl member remove " + to_string(lost)));
  seen.nodes[1].addresses[two] = "elsewhere:1";
  CHECK_THAT(only_finding(seen), Contains("keep every data") && !Contains("troupectl member"));
}

TEST_CASE("a member that was added with another's address is to be removed, not started") {
  auto seen = healthy();
  kill(seen, three);
  seen.nodes[0].addresses[three] = "h:2";
  CHECK_THAT(only_finding(seen),
             Contains("the address of node 2: ") && Contains("run: troupectl member remove 3"));
}

TEST_CASE("of two nodes that reject each other, the one outside the cluster is blamed") {
  auto seen = healthy();
  cut(seen, one, two);
  const bool is_by_peer = GENERATE(false, true);
  seen.nodes[0].rejections.push_back({two, "h:2", is_by_peer, "other_cluster", ""});
  seen.nodes[1].rejections.push_back({one, "h:1", !is_by_peer, "other_cluster", ""});
  CHECK_THAT(only_finding(seen), Contains("rejected: node 2 at h:2") && !Contains("node 1"));
}

TEST_CASE("after a rescue, no remedy starts a node that was given up") {
  auto seen = healthy();
  seen.nodes.resize(1);
  seen.nodes[0].links.clear();
  seen.unanswered = {"h:2 does not respond"};
  const bool has_leader = GENERATE(true, false);
  for (auto& [name, replica] : seen.nodes[0].replicas) {
    replica.term = raft::term{raft::rescue_term_leap + 2};
    replica.peers = raft::make_configuration({one});
    replica.progress = {{one, {true, replica.last}}};
    if (!has_leader) lose_leader(seen.nodes[0], name);
  }
  CHECK_THAT(lines_of(seen),
             Contains("To replace it") && !Contains("systemctl start") && !Contains("start node"));
}

TEST_CASE("a member that is down is to be started, also long after a rescue") {
  auto seen = healthy();
  for (auto& node : seen.nodes) {
    for (auto& [name, replica] : node.replicas) replica.term = raft::term{raft::rescue_term_leap};
  }
  kill(seen, three);
  seen.unanswered = {"h:3 does not respond"};
  CHECK_THAT(lines_of(seen), Contains("start node 3") && !Contains("rescue"));
}

TEST_CASE("the nodes that a rescue gave up are blamed, although they have leaders") {
  auto seen = healthy();
  cut(seen, one, three);
  cut(seen, two, three);
  for (auto& [name, replica] : seen.nodes[2].replicas) {
    replica.leader = three;
    replica.term = raft::term{raft::rescue_term_leap + 2};
    replica.peers = raft::make_configuration({three});
    replica.progress = {{three, {true, replica.last}}};
  }
  const auto reject = [&seen](const char* reason) {
    for (const int stale : {0, 1}) {
      seen.nodes[stale].rejections = {{three, "h:3", true, reason, ""}};
    }
  };
  SECTION("by their terms") {
    reject("not_member");
    CHECK_THAT(lines_of(seen), Contains("node 1 at h:1 was given up by a rescue, and may accept"));
    CHECK(diagnose(seen).findings.size() == 2);
  }
  SECTION("by their own proof") {
    reject("given_up");
    lose_report(seen, three);
    CHECK_THAT(lines_of(seen), Contains("node 2 at h:2 was given up by a rescue, and has stopped"));
    CHECK(diagnose(seen).findings.size() == 2);
    CHECK_FALSE(check_stop(seen, one)->obstacles.empty());
  }
  SECTION("and no side is blamed if only the stale one has reported") {
    reject("not_member");
    lose_report(seen, three);
    CHECK_THAT(only_finding(seen), Contains("keep every data directory"));
  }
  CHECK_THAT(lines_of(seen), !Contains("member remove 3") && !Contains("member replace 3"));
}

TEST_CASE("a member is not judged by its former process at another address") {
  auto seen = healthy();
  const auto reason = GENERATE(as<std::string>{}, "given_up", "lost_data");
  seen.nodes[0].rejections = {{two, "old:2", false, reason, ""}};
  CHECK_THAT(only_finding(seen), Contains("stop the process at old:2") && !Contains("troupectl"));
  CHECK(check_stop(seen, three)->obstacles.empty());
  seen.nodes[1].machine.is_disk_full = true;
  CHECK_FALSE(check_stop(seen, three)->obstacles.empty());
}

TEST_CASE("a command quotes what a shell would interpret") {
  CHECK(command_of({action::add_member, two, {}, "[::1]:7; it's"}) ==
        R"(troupectl member add 2 '[::1]:7; it'\''s' --promote)");
}

TEST_CASE("a setting is compared between the nodes that report it") {
  auto seen = healthy();
  seen.nodes[0].settings = {{"auth", "false"}, {"heartbeat-ms", "100"}};
  CHECK(lines_of(seen).empty());
  SECTION("authentication is turned on, never off") {
    seen.nodes[1].settings = {{"auth", "true"}};
    CHECK_THAT(only_finding(seen), Contains("restart node 1 with --auth "));
  }
  SECTION("a node that denies access has authentication") {
    seen.denied["h:8103"] = "no token";
    CHECK_THAT(lines_of(seen), Contains("false on node 1 but true on h:8103"));
  }
  SECTION("only empty nodes change their cluster name") {
    seen.nodes[0].settings = {{"cluster", "prod"}};
    seen.nodes[1].settings = {{"cluster", "other"}};
    CHECK_THAT(only_finding(seen), Contains("keep every data") && !Contains("--data-dir"));
    seen.nodes[1].replicas.clear();
    CHECK_THAT(only_finding(seen), Contains("node 2 with a new --data-dir and --cluster=prod"));
  }
  SECTION("another token key changes all fingerprints") {
    seen.nodes[0].fingerprints = {{"auth-token-key", "a"}, {"auth-identity-value", "b"}};
    seen.nodes[1].fingerprints = {{"auth-token-key", "c"}, {"auth-identity-value", "d"}};
    CHECK_THAT(only_finding(seen), Contains("--auth-token-key"));
  }
  SECTION("a level-max that the cluster has passed is only a notice") {
    for (auto& node : seen.nodes) {
      node.level = 8;
      node.settings["level-max"] = node.id == one ? "7" : "8";
    }
    CHECK_THAT(only_finding(seen), Contains("level_max: --level-max on node 1 is below"));
    CHECK_THAT(only_finding(seen), Contains("ends when the node next restarts"));
    seen.nodes[0].level = 1;
    CHECK_THAT(only_finding(seen), Contains("setting: ") && Contains("troupectl finish-upgrade"));
  }
}

TEST_CASE("each kind of problem is reported once per group, with its remedy") {
  const std::map<std::string_view, std::string> remedies{
      {"not_founded", "start every node"},
      {"conflict", "keep every data directory"},
      {"diverged", "troupectl group keep c"},
      {"no_majority", "troupectl group keep c --node 1; or: troupectl group keep c --node 2"},
      {"replies_differ", "deterministic"},
      {"suspended", "troupectl group skip c --index 7 --term 2"},
      {"out_of_memory", "with more memory"},
      {"faulty_query", "with a fixed program"},
      {"data_differs", "replace the node"},
      {"stuck", "restart nodes 1, 2"},
      {"unsupported_version", "active version on nodes 1, 2"},
      {"unregistered", "troupectl group remove c"}};
  for (const auto name : problem_names) {
    const std::string kind(name);
    auto seen = healthy();
    for (auto& node : seen.nodes) {
      (kind == "unregistered" ? node.unregistered : node.replicas)["c"].problems = {
          {kind, "why", raft::log_index{7}, raft::term{2}}};
      const bool is_critical = find_kind(kind)->level == severity::critical;
      if (is_critical && kind != "data_differs") node.not_ready = {"c: why"};
    }
    CHECK_THAT(only_finding(seen),
               Contains(kind + ": group c on nodes 1, 2") && Contains(remedies.at(name)));
  }
}

TEST_CASE("skipping an entry that some replica has applied is not offered") {
  auto seen = healthy();
  seen.nodes[0].replicas["a"].applied = raft::log_index{7};
  seen.nodes[1].replicas["a"].problems = {{"suspended", "why. Skip it", raft::log_index{7}}};
  CHECK_THAT(only_finding(seen),
             Contains("node 1 has applied") && !Contains("group skip") && !Contains("Skip it"));
}

TEST_CASE("skipping is offered only if the command itself needs too much memory on every node") {
  const auto problem = [](const std::string& message) {
    return replica_problem{"out_of_memory", message, raft::log_index{7}, raft::term{2}};
  };
  auto seen = healthy();
  for (auto& node : seen.nodes) {
    node.replicas["c"].problems = {problem("it needs more than 25% of this node's memory. Skip")};
  }
  CHECK_THAT(only_finding(seen), Contains("troupectl group skip c --index 7 --term 2"));
  seen.nodes[1].replicas["c"].problems = {problem("it keeps running out of memory or open files")};
  CHECK_THAT(only_finding(seen), Contains("open files of node 2") && !Contains("group skip"));
}

TEST_CASE("removing a group or an app that some node still runs is not offered") {
  const auto group = GENERATE(as<std::string>{}, "a", "shop:0");
  auto seen = placed();
  unregister(seen.nodes[1], group);
  CHECK_THAT(only_finding(seen), Contains("still on nodes 1, 3") && !Contains("remove"));
  if (group != "a") return;
  seen.nodes[1].unregistered.clear();
  CHECK_THAT(only_finding(seen), Contains("node 2 has no processor for a"));
}

TEST_CASE("each fault of an app is reported once, with its remedy") {
  const auto with = [](const std::function<void(app_report&, shard_report&)>& change) {
    auto seen = placed();
    for (auto& node : seen.nodes) {
      auto& app = node.apps["shop"];
      app.shards["shop:0"] = {.cluster_time_ms = 90'000'000, .oldest_message_ms = 89'990'000};
      change(app, app.shards["shop:0"]);
      if (app.has_schema_conflict) node.not_ready = {"shop:0: " + app.problem};
    }
    return seen;
  };
  const auto with_value = [&with](std::uint64_t shard_report::*field, std::uint64_t value) {
    return only_finding(with([&](auto&, auto& shard) { shard.*field = value; }));
  };
  const auto with_pause = [&with](const char* reason, const pause_report& pause) {
    return lines_of(with([&](auto&, auto& shard) { shard.pauses[reason] = pause; }));
  };
  using s = shard_report;
  CHECK_THAT(with_value(&s::time_ms, 90'060'000), Contains("60 s") && Contains("app reset-time"));
  CHECK_THAT(with_value(&s::dead_letters, 3), Contains("(3); troupectl app dead-letters shop"));
  CHECK_THAT(with_value(&s::oldest_message_ms, 89'900'000), Contains("late (the oldest by 100 s)"));
  CHECK_THAT(with_value(&s::next_tick_ms, 89'900'000), Contains("timers are late"));
  CHECK_THAT(with_value(&s::oldest_outgoing_ms, 89'000'000), Contains("other shards are late"));
  CHECK_THAT(with_value(&s::oldest_effect_ms, 1'000'000), Contains("troupectl app effects shop"));
  CHECK_THAT(with_value(&s::oldest_effect_attempts, 4), Contains("effect_failing"));
  const auto with_effect_from = [&](std::uint64_t since_ms) {
    return with([=](auto&, s& x) {
      x.oldest_effect_ms = since_ms;
      x.oldest_effect_attempts = 2;
      x.oldest_effect_error = "timed out";
    });
  };
  CHECK(lines_of(with_effect_from(89'990'000)).empty());
  CHECK_THAT(only_finding(with_effect_from(89'970'000)), Contains("2 attempts: timed out"));
  CHECK_THAT(with_value(&s::undeclared_results, 4), Contains("active version's schema (4)"));
  CHECK_THAT(with_value(&s::stuck_runs, 2),
             Contains("stuck (2)") && Contains("workflow list shop"));
  CHECK_THAT(only_finding(with([](auto& app, s& x) {
               app.oldest_version = 3;
               x.oldest_run_version = 2;
             })),
             Contains("workflow_version") && Contains("at most 2"));
  CHECK_THAT(with_value(&s::last_gap_ms, 89'000'000), Contains("(to shop:0 from shard 0)"));
  CHECK_THAT(with_pause("operator", {1, 90'000'000, "t/k"}), Contains("resume shop t k"));
  CHECK_THAT(with_pause("own_sends", {2, 89'939'000, "t/k"}), Contains("(2 in all; t/k for 61 s)"));
  CHECK_THAT(with_pause("exception", {1, 5, "t/k"}),
             Contains("keeps throwing") && Contains("actor show shop t k"));
  CHECK_THAT(
      lines_of(with([](auto&, s& x) {
        x.dead_letters = 5;
        x.are_dead_letters_full = true;
      })),
      Contains("dead letters (5)") && Contains("app_unavailable: app shop: it rejects calls"));
  CHECK_THAT(with_pause("shard_full", {1, 5, "t/k"}), Contains("actor purge shop t k"));
  CHECK(with_pause("own_sends", {1, 89'940'000}).empty());
  CHECK(lines_of(with([](auto&, s& old) { old.dead_letters_dropped = old.last_gap_ms = 5; })) ==
        "");
  CHECK_THAT(lines_of(with([](auto&, s& x) { x.dead_letters = x.dead_letters_dropped = 5; })),
             Contains("lost for lack of space (5 "));
  CHECK_THAT(only_finding(with([](auto&, s& x) { x = {.is_stopped = true, .time_ms = 5}; })),
             Contains("troupectl app start shop"));
  CHECK_THAT(only_finding(with([](auto&, s& x) { x.is_stopped = x.is_restore_unfinished = true; })),
             Contains("repeat the same command") && !Contains("app start"));
  CHECK_THAT(only_finding(with([](app_report& app, auto&) {
               app = {"x differs", true};
             })),
             Contains("schema_conflict: app shop on nodes 1, 2, 3: x"));
  CHECK_THAT(only_finding(with([](app_report& app, auto&) { app.do_clocks_disagree = true; })),
             Contains("set-ntp"));
  CHECK_THAT(only_finding(with([](app_report& app, auto&) {
               app.overdue = {{"pay", two, 1, 9}};
             })),
             Contains("attempts of pay are overdue on node 2"));
}

TEST_CASE("a worker app is reported only if its work waits for no worker, or for long") {
  const auto with = [](shard_report first, shard_report second = {}) {
    auto seen = placed();
    first.cluster_time_ms = second.cluster_time_ms = now_ms;
    seen.nodes[0].apps["shop"].shards = {{"shop:0", first}, {"shop:1", second}};
    return seen;
  };
  CHECK(lines_of(with({.version = 2})).empty());
  CHECK(lines_of(with({.workers = 1, .waiting_actors = 9, .waiting_ms = 60'000})).empty());
  CHECK(lines_of(with({.workers = 1, .retried_ms = 1'800'000})).empty());
  CHECK_THAT(only_finding(with({.version = 2, .waiting_actors = 3, .waiting_ms = 1'000},
                               {.version = 2, .waiting_actors = 1, .waiting_ms = 7'000})),
             Contains("no_worker: app shop") && Contains("actors: 4; the first for 7 s") &&
                 Contains("start a worker of version 2"));
  CHECK_THAT(only_finding(
                 with({.workers = 1, .waiting_ms = 61'000}, {.workers = 1, .waiting_ms = 90'000})),
             Contains("backlog") && Contains("90 s") && Contains("troupectl app workers shop"));
  CHECK_THAT(only_finding(with({.workers = 1, .retried_ms = 1'801'000, .retried_actor = "t/k"})),
             Contains("backlog") && Contains("t/k has asked for retries for 1801 s"));

  // Full inboxes hold back other shards' messages, and pause their senders.
  shard_report sender{.oldest_outgoing_ms = 5, .pauses = {{"own_sends", {1, 5}}}};
  const shard_report receiver{.waiting_actors = 1, .waiting_ms = 90'000};
  CHECK_THAT(only_finding(with(sender, receiver)), Contains("no_worker"));
  sender.pauses["operator"] = {1, 5};
  CHECK_THAT(lines_of(with(sender, receiver)), Contains("an operator has paused"));
}

TEST_CASE("the leaders' reports on an app's workers are combined") {
  const auto with = [](const workers_report& first, const workers_report& second = {}) {
    auto seen = placed();
    seen.nodes[0].apps["shop"] = seen.nodes[1].apps["shop"] = {};
    seen.nodes[0].workers["shop"] = first;
    seen.nodes[1].workers["shop"] = second;
    return seen;
  };
  CHECK(lines_of(with({.version = 2, .unserved_ms = 10'000})).empty());
  CHECK(lines_of(with({.unserved_types = {{"render", {10'000, 0}}}})).empty());
  CHECK_THAT(only_finding(with({.unserved_types = {{"render", {11'000, 0}}}})),
             Contains("no_worker") && Contains("the type render for 11 s"));
  CHECK_THAT(only_finding(with({.unserved_types = {{"render", {0, 2}}}},
                               {.unserved_types = {{"render", {0, 3}}}})),
             Contains("waiting actors: 5"));
  const auto idle = with({.version = 2}, {.version = 2, .unserved_ms = 11'000});
  CHECK_THAT(only_finding(idle), Contains("no_worker") && Contains("version 2 for 11 s"));
  CHECK(diagnose(idle).findings.at(0).kind.level == severity::critical);
  const workers_report hung{.hung = {{"web-1", "it is blocked"}}};
  CHECK_THAT(only_finding(with(hung, hung)),
             Contains("worker_hung") && Contains("web-1 gets no work, because it is blocked"));
  const workers_report held{1, 0, 2, "t/k", "handler t.f"};
  CHECK_THAT(only_finding(with(held, held)),
             Contains("held_work") && Contains("handler t.f, which version 1 lacks (actors: 4"));
  CHECK(diagnose(with(held)).findings.at(0).actor == "t/k");

  CHECK(lines_of(with({.retried_ms = 20'000, .retried_run = "t/a"})).empty());
  auto retried = with({.retried_ms = 21'000, .retried_run = "t/a", .retry_error = "slow"},
                      {.retried_ms = 2'000'000, .retried_run = "t/b", .retry_error = "down"});
  retried.nodes[1].apps["shop"].shards["shop:0"] = {.retried_ms = 2'000'000,
                                                    .retried_actor = "t/b"};
  CHECK_THAT(only_finding(retried), Contains("t/b has retried a step for at least 2000 s: down"));
  CHECK_THAT(only_finding(retried), Contains("effect_failing") &&
                                        Contains("Other runs may be failing too") &&
                                        Contains("troupectl workflow show shop t b"));
  CHECK_THAT(only_finding(retried), Contains("troupectl workflow retry-now shop t b") &&
                                        Contains("troupectl workflow terminate shop t b") &&
                                        !Contains("cancel"));
  CHECK(diagnose(retried).findings.at(0).actor == "t/b");

  auto stuck = with({.version = 3, .missing_version = 2});
  stuck.nodes[0].apps["shop"].shards["shop:0"].stuck_runs = 1;
  CHECK_THAT(only_finding(stuck), Contains("those that need version 2 continue by themselves") &&
                                      Contains("troupectl workflow resume shop --phase stuck"));
}

TEST_CASE("a shard's leader is believed over a follower that is behind") {
  auto seen = placed();
  seen.nodes[1].apps["shop"].shards["shop:0"] = {.is_leading = true};
  seen.nodes[0].apps["shop"].shards["shop:0"] = {.dead_letters = 1};
  CHECK(lines_of(seen).empty());
}

TEST_CASE("a node that runs without its data is not merely to be started") {
  auto seen = placed();
  seen.placement->nodes[two].is_down = true;
  seen.placement->groups["shop:0"].has_missing_replica = true;
  SECTION("it waits to be added") {
    seen.nodes[1].not_ready = {"a: waits to be added"};
  }
  SECTION("it is rejected") {
    kill(seen, two);
    CHECK_THAT(lines_of(seen), Contains("missing replica: shop:0; start node 2;"));
    seen.nodes[0].rejections = {{two, "h:2", false, "lost_data", "other data"}};
    auto leaderless = seen;
    for (auto& node : leaderless.nodes) lose_leader(node, "shop:0");
    leaderless.nodes[1].replicas.at("shop:0").last = {};  // or the other two could elect a leader
    CHECK_THAT(lines_of(leaderless), Contains("shop:0; start node 2 with the previous data"));
  }
  CHECK_THAT(lines_of(seen), Contains("missing replica: shop:0; to see what the repair waits"));
}

TEST_CASE("each fault of placement is reported with its remedy") {
  auto seen = placed();
  auto& placement = *seen.placement;
  auto& shard = placement.groups["shop:0"];
  std::string expected;
  SECTION("no quorum") {
    placement.is_current = false;
    expected = "directory: the directory has no quorum";
  }
  SECTION("a pause") {
    placement.is_paused = true;
    expected = "troupectl placement resume";
  }
  SECTION("no leader") {
    for (auto& node : seen.nodes) lose_leader(node, "shop:0");
    expected = "without a leader: shop:0";
  }
  SECTION("a missing replica, unless it is being repaired") {
    shard.has_missing_replica = shard.is_moving = true;
    CHECK(lines_of(seen).empty());
    shard.is_moving = false;
    expected = "missing replica: shop:0";
  }
  SECTION("a zone with a majority") {
    shard.has_zone_majority = true;
    expected = "majority of the voters of shop:0";
  }
  SECTION("an old move") {
    shard.move_age_ms = 1'900'000;
    expected = "group move shop:0 --cancel";
  }
  SECTION("a node without a zone") {
    placement.nodes[four] = {};
    expected = "restart node 4 with --zone";
  }
  SECTION("two zones") {
    placement.nodes[three].zone = "a";
    expected = "zone_layout: there are only two zones";
  }
  SECTION("two spellings of a zone") {
    placement.nodes[four].zone = "A";
    expected = "zone_layout: the zones A, a differ only in case";
  }
  SECTION("two spellings count as two zones") {
    placement.nodes[three].zone = "A";
    expected = "zone_layout: the zones A, a differ only in case";
  }
  SECTION("a version that a node blocks") {
    placement.apps["shop"].blocked_by = {two};
    expected = "app shop: version 2 is not supported by node 2";
  }
  SECTION("a node that has neither an app nor replicas of it") {
    placement.apps["mail"].hosts = {one, two};
    expected = "version: app mail is missing from the program of node 3";
  }
  SECTION("an app that a node has just added, or that no node has, is missing nowhere") {
    placement.apps["mail"].hosts = {one, two};
    seen.nodes[2].apps["mail"] = {};
    placement.apps["old"] = {};
    CHECK(lines_of(seen).empty());
    return;
  }
  SECTION("a node that stores an app's replicas without the app is reported once") {
    placement.apps["shop"].hosts = {one, two};
    unregister(seen.nodes[2], "shop:0");
    expected = "unregistered: app shop on node 3";
  }
  SECTION("a replica that the directory does not know") {
    seen.nodes[1].unaccounted = {"old:1"};
    expected = "node 2 keeps replicas that the directory does not place there: old:1";
  }
  SECTION("a replica without a target") {
    placement.waits = {{"shop:0", "no_disk_space", "full; add a node"}};
    expected = "cannot place shop:0: full; add a node";
  }
  SECTION("a forgotten drain comes before a new node") {
    placement.waits = {{"shop:0", "no_spare_node", "none; add a node"}};
    placement.nodes[four] = {.zone = "a", .is_draining = true};
    expected = "troupectl node drain 4 --cancel; or add a node";
  }
  CHECK_THAT(only_finding(seen), Contains(expected));
}

}  // namespace troupe::health::testing
