#include "cluster/placement/planner/planner.hpp"

#include <catch2/catch.hpp>

#include "cluster/placement/planner/node_checks.hpp"
#include "tests/cluster/placement/fixture.hpp"

namespace troupe::placement::testing {

TEST_CASE("a node is down when most reporters cannot reach it, if most nodes report") {
  fixture f("aaaaa");
  auto reports = f.reports();
  const auto planned = [&] { return make_plan(f.state, reports, f.now_ms); };
  for (const auto node : ids({1, 2})) reports.nodes[node].unreachable = ids({5});
  CHECK(planned().health.empty());
  reports.nodes[node_id{3}].unreachable = ids({5});
  REQUIRE(planned().health.size() == 1);
  CHECK(planned().health[0].node == node_id{5});
  CHECK(planned().health[0].is_down);
  for (const auto node : ids({3, 4, 5})) reports.nodes.erase(node);
  CHECK(planned().changes_nothing());
  CHECK(waits_for(planned().waits, wait_reason::too_few_reports));
}

TEST_CASE("with half of the nodes gone, one that the operator drains still leaves its groups") {
  fixture f("aaaa");
  f.add_directory_group(ids({1, 2, 3}));
  const auto shard = f.add_shards(ids({1, 2, 3}));
  const auto other = f.add_shards(ids({1, 3, 4}));
  auto reports = f.reports();
  for (const auto node : ids({2, 4})) reports.nodes.erase(node);
  for (auto& [id, report] : reports.nodes) report.unreachable = ids({2, 4});
  const auto planned = [&] { return make_plan(f.state, reports, f.now_ms); };
  CHECK(planned().changes_nothing());
  CHECK(check_drain(f.state, reports, node_id{2}, f.now_ms)->obstacles.empty());

  f.given(set_draining{node_id{2}, true});
  for (const auto& change : planned().health) f.given(change);
  REQUIRE(f.state.down_count() == 2);
  CHECK(waits_for(check_drain(f.state, reports, node_id{1}, f.now_ms)->obstacles,
                  wait_reason::half_down));
  const auto moves = planned().moves;
  REQUIRE(moves.size() == 2);
  for (const auto& move : moves) {
    f.given(move);
    f.converge(move.group);
  }
  CHECK(f.group(shard).desired.voters == ids({1, 3}));
  CHECK(f.group(other).desired.voters == ids({1, 3, 4}));
  CHECK(f.submit(remove_node{node_id{2}}) == accepted);
}

TEST_CASE("a move is cancelled at once if the operator gives up its target") {
  fixture f("aaaa");
  f.given(f.move(f.add_shards(ids({1, 2, 3})), ids({1, 2, 4})));
  for (const auto node : ids({2, 4})) f.given(set_down{node});
  f.given(set_draining{node_id{4}, true});
  CHECK(f.planned().moves.empty());
  CHECK(f.planned().cancellations.at(0).reason == cancel_reason::target_lost);
}

TEST_CASE("the planner moves nothing while placement is disabled or paused") {
  fixture f("aaaa", false);
  f.add_shards(ids({1, 2, 3}), 8);
  CHECK(f.planned().changes_nothing());
  CHECK(waits_for(f.planned().waits, wait_reason::placement_disabled));
  f.given(enable_placement{});
  CHECK_FALSE(f.planned().moves.empty());
  f.given(set_paused{});
  CHECK(f.planned().changes_nothing());
  CHECK(waits_for(f.planned().waits, wait_reason::placement_paused));
}

TEST_CASE("the plan waits for a group whose layout it cannot examine yet") {
  fixture f("abc");
  const auto shard = f.add_shards(ids({1, 2, 3}));
  auto reports = f.reports();
  const auto waits = [&] { return make_plan(f.state, reports, f.now_ms).waits; };
  REQUIRE(waits().empty());
  f.state.groups.at(shard).is_converged = false;
  CHECK(waits() == std::vector<wait>{{wait_reason::move_in_progress, shard, {}}});
  reports.groups.erase(shard);
  CHECK(waits() == std::vector<wait>{{wait_reason::no_leader, shard, {}}});
}

TEST_CASE("a repair waits until the node is lost, then prefers its zone to an emptier node") {
  fixture f("abcca");
  const auto shard = f.add_shards(ids({1, 2, 3}));
  f.add_shards(ids({1, 2, 4}), 5);
  f.given(set_down{node_id{3}});
  CHECK(f.planned().changes_nothing());
  CHECK(f.planned().waits == std::vector<wait>{{wait_reason::node_down, {}, node_id{3}}});
  f.lose(3);
  const auto moves = f.planned().moves;
  REQUIRE(moves.size() == 1);
  CHECK(moves[0].group == shard);
  CHECK(moves[0].voters == ids({1, 2, 4}));
  CHECK(moves[0].reason == move_reason::node_lost);
}

TEST_CASE("a repair that has no target gives the reason") {
  fixture f("aaaa");
  const auto shard = f.add_shards(ids({1, 2, 4}));
  f.given(f.move(shard, ids({1, 2, 3})));
  f.converge(shard);
  f.lose(3);
  CHECK(waits_for(f.planned().waits, wait_reason::target_retiring));
  f.given(confirm_deletion{shard, node_id{4}, f.group(shard).generation});

  auto reports = f.reports();
  reports.nodes[node_id{4}].free_bytes = 200'999;
  CHECK(waits_for(make_plan(f.state, reports, f.now_ms).waits, wait_reason::no_disk_space));
  reports.nodes[node_id{4}].free_bytes = 201'000;
  CHECK(make_plan(f.state, reports, f.now_ms).moves.size() == 1);
  reports.groups.clear();
  CHECK(waits_for(make_plan(f.state, reports, f.now_ms).waits, wait_reason::no_leader));

  auto newer = registration(4);
  newer.description.supported["shop"] = {2, 2};
  f.given(newer);
  CHECK(waits_for(f.planned().waits, wait_reason::unsupported_version));
  f.given(remove_node{node_id{4}});
  CHECK(waits_for(f.planned().waits, wait_reason::no_spare_node));
}

TEST_CASE("moves in progress count against the target's disk and its move limit") {
  fixture f("aaaa");
  f.add_shards(ids({1, 2, 3}), 10);
  f.lose(3);
  auto reports = f.reports();
  reports.nodes[node_id{4}].free_bytes = 203'000;
  const auto first = make_plan(f.state, reports, f.now_ms);
  CHECK(first.moves.size() == 3);
  for (const auto& move : first.moves) f.given(move);
  CHECK(make_plan(f.state, reports, f.now_ms).moves.empty());
  CHECK(f.planned().moves.size() == 5);
  CHECK(waits_for(f.planned().waits, wait_reason::move_limit));
  CHECK(waits_for(f.planned().waits, wait_reason::move_in_progress));
}

TEST_CASE("a move is cancelled when its target is full or lost, or its group has no quorum") {
  fixture f("aaaaaaa");
  f.given(f.move(f.add_shards(ids({1, 2, 3})), ids({1, 2, 4})));
  CHECK(f.planned().cancellations.empty());
  auto reports = f.reports();
  reports.nodes[node_id{4}].free_bytes = 49'000;
  CHECK(make_plan(f.state, reports, f.now_ms).cancellations.at(0).reason ==
        cancel_reason::target_full);
  for (const auto node : ids({1, 2})) f.given(set_down{node});
  CHECK(f.planned().cancellations.at(0).reason == cancel_reason::quorum_lost);
  f.lose(4);
  CHECK(f.planned().cancellations.at(0).reason == cancel_reason::target_lost);
}

TEST_CASE("a shard leaves a zone that holds two of its voters, unless no other zone is left") {
  fixture f("aabc");
  f.add_shards(ids({1, 2, 3}));
  const auto move = f.planned().moves.at(0);
  CHECK(move.reason == move_reason::zone_spread);
  CHECK(move.voters == ids({2, 3, 4}));
  f.given(registration(4, 'b'));
  CHECK(f.planned().moves.empty());
}

TEST_CASE("a shard shrinks or grows to the configured number of voters, across zones") {
  fixture f("aaabc");
  f.add_shards(ids({1, 2, 3, 4, 5}));
  CHECK(f.planned().moves.at(0).voters == ids({3, 4, 5}));
  CHECK(f.planned().moves.at(0).reason == move_reason::voter_count);
  fixture small("aaabbc");
  small.add_shards(ids({1}));
  CHECK(small.planned().moves.at(0).voters == ids({1, 4, 6}));
}

TEST_CASE("a group on every node has five voters, unless that gives a zone the majority") {
  const auto next_voters = [](std::string_view zones, const node_list& voters) {
    fixture f(zones);
    f.add_directory_group(voters);
    const auto moves = f.planned().moves;
    return moves.empty() ? voters : moves[0].voters;
  };
  CHECK(next_voters("aaaa", ids({2, 3, 4})) == ids({2, 3, 4}));
  CHECK(next_voters("aaaaaa", ids({4, 5, 6})) == ids({1, 2, 4, 5, 6}));
  CHECK(next_voters("aaabbcc", ids({1, 2, 3})) == ids({1, 2, 4, 5, 6}));
  CHECK(next_voters("aaabc", ids({1, 2, 3, 4, 5})) == ids({1, 4, 5}));
}

TEST_CASE("a learner replaces a lost voter of a group on every node, ahead of the shards") {
  fixture f("aaaaaa");
  f.add_shards(ids({1, 2, 5}), 20);
  f.given(create_group{"kv", {group_id{900}, ids({1, 2, 3, 4, 5})}});
  f.lose(5);
  const auto move = f.planned().moves.at(0);
  CHECK(move.voters == ids({1, 2, 3, 4, 6}));
  f.given(move);
  CHECK(f.group(group_id{900}).desired.learners == ids({5}));
}

TEST_CASE("balancing starts above 10% and continues down to 5%") {
  // Zones a and b have one node each, so only nodes 3 and 4 can exchange shards.
  fixture f("abcc");
  const auto first = f.add_shards(ids({1, 2, 3}), 109);
  f.add_shards(ids({1, 2, 4}), 100);
  CHECK(f.planned().moves.empty());
  f.add_shards(ids({1, 2, 3}), 2);
  const auto moves = f.planned().moves;
  REQUIRE(moves.size() == 1);  // it leaves 110 against 101
  CHECK(moves[0].reason == move_reason::load);
  f.given(moves[0]);
  CHECK(f.planned().moves.size() == 1);
  f.converge(first);
  CHECK(f.planned().moves.size() == 2);
  f.now_ms += minute_ms;
  CHECK(f.planned().moves.empty());
}

TEST_CASE("load counts bytes and weight, and a difference of one shard is left alone") {
  fixture f("abcc");
  const auto large = f.add_shards(ids({1, 2, 3}), 3);
  f.add_shards(ids({1, 2, 4}), 2);
  auto reports = f.reports();
  reports.groups[large].bytes = 1'100;
  CHECK(make_plan(f.state, reports, f.now_ms).moves.empty());
  reports.groups[large].bytes = 9'000;
  const auto moves = make_plan(f.state, reports, f.now_ms).moves;
  REQUIRE_FALSE(moves.empty());
  CHECK(moves[0].group != large);  // that would only move the imbalance

  auto stronger = registration(4, 'c');
  stronger.description.weight = 4;
  f.given(stronger);
  CHECK(f.planned().moves.at(0).voters == ids({1, 2, 4}));
}

TEST_CASE("leaders are balanced by count, and only to voters that are up to date") {
  fixture f("aaa");
  f.add_shards(ids({1, 2, 3}), 9);
  CHECK(f.planned().transfers.size() == 6);
  auto reports = f.reports();
  for (auto& [id, report] : reports.groups) report.caught_up = ids({1, 3});
  const auto transfers = make_plan(f.state, reports, f.now_ms).transfers;
  CHECK(transfers.size() == 4);
  for (const auto& transfer : transfers) CHECK(transfer.to == node_id{3});
  f.add_shards(ids({1, 2, 3}), 200);
  CHECK(f.planned().transfers.size() == 50);
}

TEST_CASE("the directory keeps its leader if placed groups can restore the balance") {
  fixture f("aaa");
  f.add_directory_group(ids({1, 2, 3}));
  f.add_shards(ids({1, 2, 3}), 5);
  const auto transfers = f.planned().transfers;
  CHECK(transfers.size() == 4);
  for (const auto& transfer : transfers) CHECK(transfer.group != directory_group);
}

TEST_CASE("a draining node gives up its leaders even if its replicas cannot move") {
  fixture f("aaa");
  f.add_shards(ids({1, 2, 3}), 4);
  f.given(set_draining{node_id{1}});
  const auto planned = f.planned();
  REQUIRE(planned.transfers.size() == 4);
  CHECK(planned.transfers[0].reason == transfer_reason::node_draining);
  CHECK(planned.moves.empty());
}

TEST_CASE("a new app's shards are spread over zones and evenly within them") {
  const fixture f("aabbc");
  const auto shards = place_new_groups(f.state, f.reports(), {"shop", 8, 1}, 8, f.now_ms).value();
  std::vector<int> counts(5);
  for (const auto& voters : shards) {
    for (const node_id id : voters) ++counts[id.value() - 1];
  }
  CHECK(counts == std::vector{4, 4, 4, 4, 8});
  CHECK(place_new_groups(f.state, f.reports(), {"shop", 8, 3}, 8, f.now_ms).error() ==
        wait_reason::unsupported_version);
}

TEST_CASE("the planner's work grows linearly with the groups, even if every search fails") {
  // Nodes 1 and 2 are overloaded, but their zones have no other node.
  fixture f("abcccc");
  const auto work_with_more = [&] {
    for (const std::uint64_t node : {3, 4, 5, 6}) f.add_shards(ids({1, 2, node}), 50);
    return f.planned().targets_examined;
  };
  const auto work = work_with_more();
  CHECK(work > 0);
  CHECK(work_with_more() == 2 * work);
}

TEST_CASE("three nodes replace a lost disk under the same id, by way of two voters") {
  fixture f("abc");
  f.add_directory_group(ids({1, 2, 3}));
  const auto shard = f.add_shards(ids({1, 2, 3}));
  const auto carry_out = [&] {
    for (const auto& move : f.planned().moves) {
      f.given(move);
      f.converge(move.group);
    }
  };
  auto replaced = registration(3, 'c');
  replaced.description.storage_id = 555;
  f.lose(3);
  CHECK(f.planned().moves.empty());
  CHECK(f.submit(replaced) == rejection_code::node_in_use);

  f.given(set_draining{node_id{3}});
  carry_out();
  CHECK(f.group(shard).desired.voters == ids({1, 2}));
  CHECK(waits_for(f.planned().waits, wait_reason::no_spare_node));

  f.given(replaced);
  f.given(set_down{node_id{3}, false});
  carry_out();
  CHECK(f.group(shard).desired.voters == ids({1, 2, 3}));
  CHECK(f.group(directory_group).desired.voters == ids({1, 2, 3}));
}

TEST_CASE("a new app gets two voters per shard while one of three nodes is down") {
  fixture f("abc");
  f.given(set_down{node_id{2}});
  CHECK(place_new_groups(f.state, f.reports(), {"shop", 1, 1}, 1, f.now_ms).value().at(0) ==
        ids({1, 3}));
  f.given(set_down{node_id{3}});
  CHECK_FALSE(place_new_groups(f.state, f.reports(), {"shop", 1, 1}, 1, f.now_ms));
}

TEST_CASE("a node that declares another shard count gets no replica") {
  fixture f("aaaa");
  f.add_shards(ids({1, 2, 3}));
  auto other = registration(4);
  other.description.shard_counts["shop"] = 8;
  f.given(other);
  f.lose(3);
  CHECK(f.planned().moves.empty());
  CHECK(waits_for(f.planned().waits, wait_reason::unsupported_version));
}

TEST_CASE("leadership goes to the highest election priority, and not to an unfit replica") {
  fixture f("aaa");
  const auto shard = f.add_shards(ids({1, 2, 3}));
  auto reports = f.reports();
  const auto transfers = [&] { return make_plan(f.state, reports, f.now_ms).transfers; };
  CHECK(transfers().empty());
  reports.nodes.at(node_id{1}).election_priority = 1;
  reports.nodes.at(node_id{2}).election_priority = 2;
  CHECK(transfers().at(0).to == node_id{3});
  reports.nodes.at(node_id{3}).unfit_to_lead = {shard};
  CHECK(transfers().at(0).to == node_id{2});

  f.add_shards(ids({1, 2, 3}), 8);
  reports = f.reports();
  for (const node_id id : ids({2, 3})) reports.nodes.at(id).election_priority = 1;
  CHECK(transfers().empty());
}

TEST_CASE("differences in size within the error of the estimates move nothing") {
  fixture f("aaaaaa");
  const auto large = f.add_shards(ids({1, 2, 3}), 8);
  f.add_shards(ids({4, 5, 6}), 8);
  auto reports = f.reports();
  for (std::uint64_t i = 0; i < 8; ++i) reports.groups.at(group_id{large.value() + i}).bytes *= 10;
  CHECK_FALSE(make_plan(f.state, reports, f.now_ms).moves.empty());
  reports.size_error_bytes = 1'000'000;
  CHECK(make_plan(f.state, reports, f.now_ms).moves.empty());
}

}  // namespace troupe::placement::testing
