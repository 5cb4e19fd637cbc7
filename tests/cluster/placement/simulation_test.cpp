#include <algorithm>
#include <catch2/catch.hpp>
#include <cstdio>

#include "cluster/placement/format/report_format.hpp"
#include "cluster/placement/planner/node_checks.hpp"
#include "tests/cluster/placement/simulation/world.hpp"

namespace troupe::placement::testing {
namespace {

constexpr group_id first_shard{100};
constexpr std::uint64_t rounds_per_minute = 12;

void strike_at_random(world& w) {
  const node_id node{w.random.between(1, static_cast<std::uint32_t>(w.nodes().size()))};
  const auto kind = w.random.below(21);
  if (kind < 8) {
    w.set_up(node, kind >= 2);
  } else if (kind < 10) {
    w.submit(set_draining{node, w.random.one_in(3)});
  } else if (kind < 12) {
    w.set_disk_full(node, w.random.one_in(3));
  } else if (kind < 14) {
    w.skip(w.random.between(1, 20) * minute_ms);
  } else if (kind < 16) {
    w.replay_old_command();
  } else if (kind < 19) {
    for (int i = 0; i < 4; ++i) w.propose_at_random();
  } else if (kind < 20) {
    w.hold_at_random(node);
  } else if (w.nodes().size() < 8) {
    w.add_node(static_cast<char>('a' + w.random.below(3)));
  }
}

void end_faults(world& w) {
  for (const auto& [id, node] : w.nodes()) {
    w.set_up(id, true);
    w.set_disk_full(id, false);
  }
  w.run(4);
  for (const auto& [id, node] : w.nodes()) w.submit(set_draining{id, false});
  w.submit(set_paused{false});
}

world run_seed(std::uint64_t seed, planted_bug bug = planted_bug::none) {
  const bool has_five = seed % 4 == 0;
  world w({has_five        ? "aabbcc"
           : seed % 4 == 1 ? "aaaa"
                           : "abcab",
           12, seed, has_five ? 5U : 3U, true, bug});
  w.settle();
  for (int round = 0; round < 120 && w.found == violation::none; ++round) {
    strike_at_random(w);
    w.run();
  }
  w.replay_old_directories();
  end_faults(w);
  w.settle();
  // Faults can leave the load just below the threshold, where any noise starts one more move.
  w.rest(0);
  return w;
}

world settled(const world_options& options) {
  world w(options);
  w.settle();
  REQUIRE(w.found == violation::none);
  w.moves = w.transfers = 0;
  return w;
}

/// Replaces the shard's first voter with a node that has no replica of it, which it returns.
node_id move_first_shard(world& w) {
  const auto& shard = w.state().groups.at(first_shard);
  for (const auto& [id, node] : w.state().nodes) {
    if (shard.counts_on(id)) continue;
    const auto voters = with(without(shard.desired.voters, shard.desired.voters.front()), id);
    if (w.submit(move_group{first_shard, shard.generation, voters})) return id;
  }
  return {};
}

void cancel_first_shard(world& w) {
  w.submit(cancel_move{first_shard, w.state().groups.at(first_shard).generation});
}

/// The highest count of shard replicas on one of the nodes, as a multiple of their mean.
double count_spread(const world& w, const node_list& nodes) {
  std::map<node_id, double> counts;
  for (const auto& [id, group] : w.state().groups) {
    for (const node_id node : group.desired.voters) counts[node] += group.is_placed() ? 1 : 0;
  }
  double sum = 0;
  double highest = 0;
  for (const node_id node : nodes) {
    sum += counts[node];
    highest = std::max(highest, counts[node]);
  }
  return highest * static_cast<double>(nodes.size()) / sum;
}

double bytes_of(const world& w, std::uint64_t node) {
  return static_cast<double>(w.nodes().at(node_id{node}).used_bytes);
}

/// What placement and Raft send in a settled cluster, at the default intervals.
void print_background_messages(const world& w) {
  std::map<node_id, report_message> reports;
  std::map<node_id, std::size_t> heartbeats;  // requests and responses that the node sends
  for (const auto& [id, group] : w.reports().groups) {
    reports[group.leader].groups.push_back({id, w.groups().at(id).term, group});
    for (const node_id follower : without(group.peers.members(), group.leader)) {
      ++heartbeats[group.leader];
      ++heartbeats[follower];
    }
  }
  std::size_t report_bytes_max = 0;
  std::size_t heartbeats_max = 0;
  for (auto& [node, report] : reports) {
    report.node = w.reports().nodes.at(node);
    report_bytes_max = std::max(report_bytes_max, encode_report(report).size());
    heartbeats_max = std::max(heartbeats_max, heartbeats[node]);
  }
  std::printf(
      "at rest, every 5 s: the planner sends %zu requests, and each node one report of up to "
      "%zu bytes\n",
      reports.size() - 1, report_bytes_max);
  std::printf("if no group is idle, a node sends up to %zu heartbeat messages per interval\n",
              heartbeats_max);
}

}  // namespace

TEST_CASE("placement survives random faults and proposals, converges and then rests") {
  std::uint64_t moves = 0;
  std::uint64_t cancellations = 0;
  std::uint64_t waits_for_holds = 0;
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    const auto w = run_seed(seed);
    CHECK(w.found == violation::none);
    moves += w.moves;
    cancellations += w.cancellations;
    waits_for_holds += w.waits_for_holds;
  }
  CHECK(moves > 400);
  CHECK(cancellations > 40);
  CHECK(waits_for_holds > 40);
}

TEST_CASE("a kind's groups reach its last layout, although layouts change during faults") {
  const std::vector<kind_layout> layouts{
      {}, {5}, {3, {"a", "b"}}, {0, {"b", "c"}}, {5, {"a", "b", "c"}}, {.one_per_zone = true}};
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    world w({.zones = "aabbcc", .shards = 4, .seed = seed, .tenants = 8});
    w.settle();
    for (int round = 0; round < 120 && w.found == violation::none; ++round) {
      if (round % 20 == 0) w.submit(place_kind{"shop", layouts[w.random.below(layouts.size())]});
      strike_at_random(w);
      w.run();
    }
    end_faults(w);
    w.settle();
    w.rest(0);
    CHECK(w.found == violation::none);
  }
}

TEST_CASE("many more placement seeds converge and rest", "[.long]") {
  for (std::uint64_t seed = 41; seed <= 1'000; ++seed) {
    CAPTURE(seed);
    CHECK(run_seed(seed).found == violation::none);
  }
}

TEST_CASE("fluctuating sizes move no shard twice in 3 hours") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    auto w = run_seed(seed);
    std::map<group_id, int> moves;
    w.on_step = [&](group_id group, step_kind step) {
      if (step == step_kind::change_voters) CHECK(++moves[group] == 1);
    };
    for (int minute = 0; minute < 180; ++minute) {
      w.skip(minute_ms);
      w.fluctuate(2);
      w.run();
    }
  }
}

TEST_CASE("the same seed gives the same directory") {
  CHECK(run_seed(3).state() == run_seed(3).state());
}

TEST_CASE("the placement simulation finds each planted bug") {
  const auto finds = [](planted_bug bug, violation expected) {
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
      if (run_seed(seed, bug).found == expected) return true;
    }
    return false;
  };
  CHECK(finds(planted_bug::forgets_creation, violation::deleted_without_order));
  CHECK(finds(planted_bug::starts_from_desired, violation::second_start));
  CHECK(finds(planted_bug::ignores_tombstone, violation::second_start));
  CHECK(finds(planted_bug::deletes_unknown, violation::deleted_without_order));
  CHECK(finds(planted_bug::loses_move_counts, violation::over_limit));
  CHECK(finds(planted_bug::reports_converged_once, violation::not_converged));
  CHECK(finds(planted_bug::reports_growth_as_size, violation::moved_at_rest));
}

TEST_CASE("a node that flaps every 20 s causes no repair") {
  auto w = settled({"aaaaa", 16});
  for (int flap = 0; flap < 20; ++flap) {
    w.set_up(node_id{2}, false);
    w.run(4);
    REQUIRE(w.state().nodes.at(node_id{2}).is_down());
    w.set_up(node_id{2}, true);
    w.run(4);
  }
  w.settle();
  CHECK(w.moves == 0);
  CHECK(w.found == violation::none);
}

TEST_CASE("a partitioned planner proposes nothing, and its successor repairs") {
  auto w = settled({"aaaaa", 16});
  const node_id old = w.leader_of(directory_group);
  const auto old_state = w.state();
  auto old_reports = w.reports();
  old_reports.nodes = {{old, {1'000, 1'000, without(ids({1, 2, 3, 4, 5}), old)}}};
  w.set_up(old, false);
  w.run(4 * rounds_per_minute);
  CHECK(w.moves == 0);
  w.settle();
  CHECK(make_plan(old_state, old_reports, w.now_ms()).changes_nothing());
  CHECK(w.moves > 0);
  CHECK(w.found == violation::none);
}

TEST_CASE("a planner that chooses at random loses no quorum and no data") {
  auto w = settled({"aabbcc", 16});
  for (int round = 0; round < 200; ++round) {
    if (round % 50 == 25) w.set_up(node_id{1}, !w.nodes().at(node_id{1}).is_up);
    for (int i = 0; i < 10; ++i) w.propose_at_random();
    w.run();
  }
  CHECK(w.moves > 100);
  w.settle();
  CHECK(w.found == violation::none);
}

TEST_CASE("a move converges without an extra replica if a node dies at any reconcile step") {
  enum class role : std::uint8_t { planner, leader, target };
  const auto step = GENERATE(step_kind::remove_learner, step_kind::add_learner,
                             step_kind::change_voters, step_kind::wait_for_commit,
                             step_kind::record_generation, step_kind::report_converged);
  const auto victim = GENERATE(role::planner, role::leader, role::target);
  const bool returns = GENERATE(true, false);
  CAPTURE(step, victim, returns);

  auto w = settled({"aaaaaa", 4});
  const node_id target = move_first_shard(w);
  if (step == step_kind::record_generation) cancel_first_shard(w);
  node_id dead;
  w.on_step = [&](group_id group, step_kind taken) {
    if (group != first_shard || !dead.is_none()) return;
    if (step == step_kind::remove_learner && taken == step_kind::add_learner) cancel_first_shard(w);
    if (taken != step) return;
    dead = victim == role::target ? target
                                  : w.leader_of(victim == role::leader ? group : directory_group);
    w.set_up(dead, false);
  };
  w.run(rounds_per_minute);
  REQUIRE_FALSE(dead.is_none());
  w.set_up(dead, returns);
  w.settle();
  CHECK(w.found == violation::none);
}

TEST_CASE("a repair whose target's disk fills goes to another node") {
  auto w = settled({"aaaaaa", 4});
  const auto& shard = w.state().groups.at(first_shard);
  w.set_up(shard.desired.voters.front(), false);
  for (int round = 0; round < 100 && !shard.move; ++round) w.run();
  const node_id target = shard.move.value().nodes.at(0);
  w.set_disk_full(target, true);
  w.settle();
  CHECK(w.cancellations > 0);
  CHECK_FALSE(shard.counts_on(target));
  CHECK(w.found == violation::none);
}

TEST_CASE("a replica that was deleted and added again survives the old deletion order") {
  auto w = settled({"aaaa", 1});
  const auto& shard = w.state().groups.at(first_shard);
  const auto voters = shard.desired.voters;
  move_first_shard(w);
  w.settle();
  REQUIRE(w.submit(move_group{first_shard, shard.generation, voters}));
  w.settle();
  w.replay_old_directories();
  const auto& stored = w.groups().at(first_shard).replicas.at(voters.front()).stored;
  CHECK(stored.tombstone.value().order < stored.created.value());
  w.settle();
  CHECK(w.found == violation::none);
}

TEST_CASE("a node that was down while an app was removed deletes only that app's replicas") {
  auto w = settled({"aaa", 3});  // app0 has two shards, app1 has one
  w.set_up(node_id{3}, false);
  w.run(4);
  for (const node_id id : ids({1, 2})) {
    auto description = w.state().nodes.at(id).description;
    description.supported.erase("app0");
    REQUIRE(w.submit(register_node{id, description}));
  }
  REQUIRE(w.submit(remove_app{"app0"}));
  w.run(4);
  w.set_up(node_id{3}, true);
  w.settle();
  CHECK(w.nodes().at(node_id{3}).used_bytes == w.groups().at(group_id{102}).bytes);
  CHECK(w.found == violation::none);
}

TEST_CASE("3 nodes grow to 6 and halve their bytes, and then one is drained and removed") {
  auto w = settled({"aaa", 128});
  const double all_bytes = bytes_of(w, 1);
  const auto grown_at_ms = w.now_ms();
  for (int i = 0; i < 3; ++i) w.add_node('a');
  w.settle();
  CHECK(w.now_ms() - grown_at_ms < 30 * minute_ms);  // no cooldown
  for (std::uint64_t node = 1; node <= 6; ++node) CHECK(bytes_of(w, node) <= 0.6 * all_bytes);
  CHECK(w.moves <= 192 * 11 / 10);  // half of the replicas must move
  CHECK(w.state().groups.at(directory_group).desired.voters.size() == 5);
  w.rest();

  const node_id drained{2};
  const auto status = [&] { return check_drain(w.state(), w.reports(), drained, w.now_ms()); };
  CHECK(status()->obstacles.empty());
  CHECK_FALSE(status()->is_done());
  CHECK_FALSE(w.submit(remove_node{drained}));
  REQUIRE(w.submit(set_draining{drained}));
  w.settle();
  CHECK(status()->is_done());
  CHECK(bytes_of(w, 2) == 0);
  CHECK(w.submit(remove_node{drained}));
  w.set_up(drained, false);
  w.settle();
  w.rest();
  CHECK(w.found == violation::none);
}

TEST_CASE("7 nodes in 3 zones keep 1,000 groups within 10% of the best spread") {
  auto w = settled({.zones = "aaabbcc", .shards = 1'000, .is_rough = false});
  const auto check_zones = [&] {
    for (const auto& zone : {ids({1, 2, 3}), ids({4, 5}), ids({6, 7})}) {
      CHECK(count_spread(w, zone) <= 1.1);
    }
  };
  check_zones();
  w.rest();

  SECTION("after a node is lost") {
    w.set_up(node_id{1}, false);
    w.settle();
    CHECK(count_spread(w, ids({2, 3, 4, 5, 6, 7})) <= 1.1);
    CHECK(w.moves <= 340);  // only its own replicas move
  }
  SECTION("after a zone is lost, and after it returns") {
    for (const node_id id : ids({6, 7})) w.set_up(id, false);
    w.run();
    CHECK(w.reports().groups.size() == 1'002);  // all have a leader
    w.settle();
    CHECK(count_spread(w, ids({1, 2, 3, 4, 5})) <= 1.1);
    for (const node_id id : ids({6, 7})) w.set_up(id, true);
    w.settle();
    check_zones();
  }
  w.rest();
  CHECK(w.found == violation::none);
}

TEST_CASE("25 nodes with 10,000 groups converge after one node is replaced") {
  world w({.zones = "abcdeabcdeabcdeabcdeabcde", .shards = 9'998, .is_rough = false});
  w.settle();
  CHECK_FALSE(w.submit(create_group{"extra", {group_id{3}, ids({1, 2, 3})}}));
  const node_id lost{25};
  w.entries = 0;
  w.set_up(lost, false);
  w.settle();
  const auto repairs = w.moves;
  const auto repair_entries = w.entries;
  w.set_up(lost, true);
  w.settle();
  w.entries = 0;
  w.rest();
  CHECK(w.entries == 0);
  CHECK(w.found == violation::none);

  node_list all;
  for (const auto& [id, node] : w.nodes()) all.push_back(id);
  CHECK(count_spread(w, all) <= 1.1);
  CHECK(bytes_of(w, 25) >= 0.9 * bytes_of(w, 1));
  CHECK(w.moves <= 2'500);  // the node's 1,200 replicas leave and return
  CHECK(w.targets_examined_max <= 4ULL * 25 * 10'000);
  std::printf("%ju moves until repaired, %ju in all; %ju plans of %.2f ms on average\n",
              std::uintmax_t{repairs}, std::uintmax_t{w.moves}, std::uintmax_t{w.plans},
              1'000 * w.planner_seconds / static_cast<double>(w.plans));
  std::printf("the repair sent %ju directory entries to each node\n",
              std::uintmax_t{repair_entries});
  print_background_messages(w);
}

}  // namespace troupe::placement::testing
