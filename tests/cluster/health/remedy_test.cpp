// The rules for remedies, over every kind of finding.
#include <functional>
#include <regex>

#include "groups/group_problem.hpp"
#include "tests/cluster/health/surveys.hpp"

namespace troupe::health::testing {
namespace {

using fault = std::function<void(survey&)>;

template <class Change>
fault in_shard(Change change) {
  return [change](survey& seen) {
    auto& shard = seen.nodes[0].apps["shop"].shards["shop:0"];
    shard.cluster_time_ms = now_ms;
    change(shard);
  };
}

std::vector<fault> faults_of_nodes() {
  std::vector<fault> all{
      [](survey& s) { s.unanswered = s.unexamined = {"why"}; },
      [](survey& s) { s.unresolved["h"] = s.denied["h:1"] = "why"; },
      [](survey& s) { kill(s, three); },
      [](survey& s) { lose_report(s, three); },
      [](survey& s) { cut(s, two, three); },
      [](survey& s) { s.nodes[0].replicas["a"].progress[two].match = raft::log_index{1}; },
      [](survey& s) { s.nodes[0].replicas["a"].progress.erase(two); },
      [](survey& s) { s.nodes[1].version = "2"; },
      [](survey& s) { s.nodes[1].commit = "c"; },
      [](survey& s) {
        s.nodes[1].machine = {.time_ms = 1, .disk_bytes = 999, .open_files_max = 1};
      },
      [](survey& s) { s.nodes[1].stopped_growth["a"] = 1; },
      [](survey& s) { s.nodes[0].channels["a"] = {true, true, day_ms, day_ms, "b", "why", 1}; },
      [](survey& s) { s.nodes[1].machine.connections = 100; },
      [](survey& s) { s.nodes[1].machine.certificate_expiry_ms = 1; },
      [](survey& s) { s.nodes[0].machine.is_disk_full = s.nodes[1].machine.is_disk_full = true; },
      [](survey& s) { s.nodes[0].settings["auth"] = s.nodes[1].settings["tls-mode"] = "a"; },
      [](survey& s) { s.nodes[1].settings["auth"] = s.nodes[0].settings["tls-mode"] = "b"; },
      [](survey& s) { s.nodes[1].settings["level-max"] = "0"; },
      [](survey& s) { s.nodes[1].level = 2; },
      [](survey& s) { s.nodes[1].unaccounted = {"old:1"}; },
      [](survey& s) { s.nodes[1].replicas["a"].problems = {{"of_a_later_release", "why"}}; },
      [](survey& s) { s.nodes[1].replicas["t:a"].problems = {{"not_started", "why"}}; },
      [](survey& s) {
        for (auto& node : s.nodes) node.unregistered["old:0"] = {.app = "old"};
        for (auto& node : s.nodes) node.unregistered["old:0"].problems = {{"unregistered", ""}};
      },
      [](survey& s) {
        for (auto& node : s.nodes) lose_leader(node, "shop:0");
      }};
  for (const auto* why : {"a: no leader", "c: no leader", "c (a copy): no leader", "a: removed",
                          "a: waits to be added", "a: waits for node 3", "a: catching up"}) {
    all.emplace_back([why](survey& s) { s.nodes[1].not_ready = {why}; });
  }
  for (const auto* why : {"given_up", "lost_data", "other_cluster", "not_member", "clone"}) {
    all.emplace_back(
        [why](survey& s) { s.nodes[0].rejections = {{three, "h:3", false, why, ""}}; });
  }
  for (const auto kind : problem_names) {
    all.emplace_back([kind](survey& s) {
      for (auto& node : s.nodes) {
        (kind == "unregistered" ? node.unregistered : node.replicas)["c"].problems = {
            {std::string(kind), "why", raft::log_index{7}, raft::term{2}}};
      }
    });
  }
  return all;
}

std::vector<fault> faults_of_apps() {
  return {
      [](survey& s) { s.placement->is_current = false; },
      [](survey& s) { s.placement->is_paused = true; },
      [](survey& s) { s.placement->nodes[three].zone = "a"; },
      [](survey& s) { s.placement->groups["shop:0"].has_zone_majority = true; },
      [](survey& s) { s.placement->groups["shop:0"].has_missing_replica = true; },
      [](survey& s) { s.placement->groups["shop:0"].move_age_ms = day_ms; },
      [](survey& s) { s.placement->waits = {{"shop:0", "no_spare_node", "none; add a node"}}; },
      [](survey& s) { s.nodes[0].apps["shop"].problem = "why"; },
      [](survey& s) { s.nodes[0].apps["shop"].has_schema_conflict = true; },
      [](survey& s) { s.nodes[0].apps["shop"].overdue = {{"pay", two, 1, 9}}; },
      [](survey& s) { s.nodes[0].apps["shop"].oldest_version = 2; },
      [](survey& s) { s.nodes[0].workers["shop"] = {1, day_ms, 1, "t/k", "f", {{"w", "why"}}}; },
      in_shard([](auto& s) { s.is_stopped = true; }),
      in_shard([](auto& s) { s.is_restore_unfinished = true; }),
      in_shard([](auto& s) { s.time_ms = now_ms + day_ms; }),
      in_shard(
          [](auto& s) { s.oldest_message_ms = s.oldest_outgoing_ms = s.oldest_effect_ms = 1; }),
      in_shard([](auto& s) { s.dead_letters = s.dead_letters_dropped = s.undeclared_results = 1; }),
      in_shard([](auto& s) { s.oldest_effect_attempts = s.stuck_runs = 9; }),
      in_shard([](auto& s) { s.oldest_run_version = 1; }),
      in_shard([](auto& s) { s.last_gap_ms = now_ms; }),
      in_shard([](auto& s) { s.waiting_actors = 1; }),
      in_shard([](auto& s) { s.waiting_ms = s.retried_ms = day_ms; }),
      in_shard([](auto& s) { s.retried_actor = "t/k"; }),
      in_shard([](auto& s) {
        s.pauses = {{"operator", {1, 1}}, {"shard_full", {1, 1}}, {"exception", {1, 1}}};
      }),
      in_shard([](auto& s) { s.pauses = {{"operator", {1, 1, "t/k"}}}; }),
      in_shard([](auto& s) { s.pauses = {{"type ", {1, 1}}, {"type t", {1, 1}}}; }),
      in_shard([](auto& s) {
        s.pauses = {{"exception", {1, 1, "t/k"}}, {"restart it waits", {1, 0, "t/k"}}};
      }),
      in_shard([](auto& s) { s.are_dead_letters_full = true; }),
      in_shard([](auto& s) { s.pauses = {{"own_sends", {1, 1, "t/k"}}}; })};
}

void check_rules(const remedy& fix) {
  // No word in capitals, which would be a placeholder, and nothing that a shell interprets.
  static const std::regex complete("[a-z]+( [a-z0-9.:_-]+)*");
  static const std::regex destructive(
      " (remove|replace|keep|skip|purge|delete|drop|restore|rescue$)");
  INFO(fix.text);
  auto advice = fix.text;
  for (const auto& each : fix.commands) {
    CHECK(std::regex_match(each.line, complete));
    CHECK(each.is_destructive == std::regex_search(each.line, destructive));
    const auto at = advice.find(each.line);
    REQUIRE(at != std::string::npos);
    advice.erase(at, each.line.size());
  }
  CHECK_FALSE((!fix.commands.empty() && fix.commands.front().is_destructive));
  for (const auto* unwanted : {"troupectl", "|", "…", "TYPE", "KEY", " FILE", "HOST", "DIR"}) {
    CHECK(advice.find(unwanted) == std::string::npos);
  }
}

}  // namespace

TEST_CASE("every remedy lists complete commands, and the first is never destructive") {
  auto faults = faults_of_nodes();
  for (auto& each : faults_of_apps()) faults.push_back(std::move(each));
  std::set<std::string_view> kinds;
  std::set<std::string> checked;
  for (std::size_t i = 0; i < faults.size(); ++i) {
    for (std::size_t j = i; j < faults.size(); ++j) {
      auto seen = placed();
      faults[i](seen);
      if (j != i) faults[j](seen);
      for (const auto& found : diagnose(seen).findings) {
        kinds.insert(found.kind.name);
        if (checked.insert(found.remedy.text).second) check_rules(found.remedy);
      }
    }
  }
  for (const auto& kind : finding_kinds) {
    INFO("no fault above causes " << kind.name);
    CHECK(kinds.contains(kind.name));
  }
}

TEST_CASE("an actor's key stays one argument of a remedy, whatever it holds") {
  const auto commands_for = [](const std::string& key) {
    auto seen = placed();
    in_shard([&](auto& s) { s.pauses = {{"operator", {1, 1, "t/" + key}}}; })(seen);
    return diagnose(seen).findings.at(0).remedy.commands;
  };
  CHECK(commands_for("a/b").back().line == "troupectl actor resume shop t a/b");
  CHECK(commands_for("a; b $(c)").back().line == "troupectl actor resume shop t 'a; b $(c)'");
  CHECK(commands_for("--yes").back().line == "troupectl actor resume -- shop t --yes");
  CHECK(commands_for("a'\nb").back().line == R"(troupectl actor resume shop t $'a\x27\x0ab')");
  CHECK(commands_for(std::string("a\0b", 3)).size() == 1);
}

}  // namespace troupe::health::testing
