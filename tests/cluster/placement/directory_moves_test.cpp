#include <catch2/catch.hpp>

#include "tests/cluster/placement/fixture.hpp"

namespace troupe::placement::testing {

TEST_CASE("a dropped replica retires only when the current generation converges") {
  fixture f("aaaaa");
  const auto shard = f.add_shards(ids({1, 2, 3}));
  const auto first_move = f.move(shard, ids({1, 2, 4}));
  f.given(first_move);
  const auto first = f.group(shard).generation;
  CHECK(f.submit(first_move) == rejection_code::stale_generation);
  f.given(f.move(shard, ids({1, 2, 5})));
  CHECK(f.submit(report_converged{shard, first, {}}) == rejection_code::stale_generation);
  CHECK(f.group(shard).retiring.empty());

  f.converge(shard);
  const auto order = f.group(shard).retiring.at(node_id{3});
  CHECK(order.generation == f.group(shard).generation);
  CHECK(order.converged.index == raft::log_index{70});
  CHECK(f.group(shard).retiring.contains(node_id{4}));  // the target of the replaced move

  CHECK(f.submit(f.move(shard, ids({1, 2, 3}))) == rejection_code::target_retiring);
  CHECK(f.submit(confirm_deletion{shard, node_id{3}, first}) == rejection_code::stale_generation);
  f.given(confirm_deletion{shard, node_id{3}, order.generation});
  CHECK(f.submit(f.move(shard, ids({1, 2, 3}))) == accepted);
}

TEST_CASE("a cancelled move returns to the settled voters and retires its target") {
  fixture f("aaaa");
  const auto shard = f.add_shards(ids({1, 2, 3}));
  const cancel_move early{shard, f.group(shard).generation};
  CHECK(f.submit(early) == rejection_code::no_change);
  f.given(f.move(shard, ids({1, 2, 4})));
  CHECK(f.submit(early) == rejection_code::stale_generation);
  f.given(cancel_move{shard, f.group(shard).generation});
  CHECK(f.group(shard).desired.voters == ids({1, 2, 3}));
  CHECK(f.state.nodes.at(node_id{4}).moves == move_counts{});
  f.converge(shard);
  CHECK(f.group(shard).retiring.size() == 1);
  CHECK(f.group(shard).retiring.contains(node_id{4}));
}

TEST_CASE("a move needs the right number of voters and a target that can take the replica") {
  fixture f("aaaaaa");
  const auto shard = f.add_shards(ids({1, 2, 3}));
  f.given(set_down{node_id{4}});
  f.given(set_draining{node_id{5}});
  auto newer = registration(6);
  newer.description.supported["shop"] = {2, 3};
  f.given(newer);
  CHECK(f.submit(f.move(shard, ids({1, 2}))) == rejection_code::wrong_voter_count);
  CHECK(f.submit(f.move(shard, ids({1, 2, 3}))) == rejection_code::no_change);
  CHECK(f.submit(f.move(shard, ids({1, 2, 4}))) == rejection_code::target_down);
  CHECK(f.submit(f.move(shard, ids({1, 2, 5}))) == rejection_code::target_draining);
  CHECK(f.submit(f.move(shard, ids({1, 2, 6}))) == rejection_code::unsupported_version);
  CHECK(f.submit(move_group{group_id{9}, {}, ids({1})}) == rejection_code::unknown_group);
  CHECK(f.submit(enable_placement{4}) == rejection_code::invalid_argument);
}

TEST_CASE("a repair needs a lost node, and more than half of the nodes up") {
  fixture f("aaaaaa");
  const auto shard = f.add_shards(ids({1, 2, 3}));
  const auto repair = f.move(shard, ids({1, 2, 4}), move_reason::node_lost);
  f.given(set_down{node_id{3}});
  CHECK(f.submit(repair) == rejection_code::nothing_to_repair);
  f.lose(3);
  CHECK(f.submit(f.move(shard, ids({1, 3, 4}), move_reason::node_lost)) ==
        rejection_code::nothing_to_repair);
  f.given(set_down{node_id{5}});
  f.given(set_down{node_id{6}});
  CHECK(f.submit(repair) == rejection_code::half_down);
  f.given(set_down{node_id{6}, false});
  CHECK(f.submit(repair) == accepted);
}

TEST_CASE("a node takes 8 repairs at once, and the lost node does not limit them") {
  fixture f("aaaaaa");
  const auto first = f.add_shards(ids({1, 2, 3}), 10);
  f.lose(3);
  const auto repair = [&](std::uint64_t shard, std::uint64_t target) {
    return f.submit(
        f.move(group_id{first.value() + shard}, ids({1, 2, target}), move_reason::node_lost));
  };
  for (std::uint64_t shard = 0; shard < 8; ++shard) REQUIRE(repair(shard, 4) == accepted);
  CHECK(repair(8, 4) == rejection_code::move_limit);
  CHECK(repair(9, 5) == accepted);
  // A group's own move does not stand in the way of replacing it.
  CHECK(f.submit(f.move(first, ids({1, 4, 6}))) == accepted);
  f.converge(first);
  CHECK(repair(8, 4) == accepted);
}

TEST_CASE("balancing is limited to 2 moves from or to a node") {
  fixture f("aaaaa");
  const auto first = f.add_shards(ids({1, 2, 3}), 3);
  const auto balance = [&](std::uint64_t shard, const node_list& voters) {
    return f.submit(f.move(group_id{first.value() + shard}, voters, move_reason::load));
  };
  CHECK(balance(0, ids({1, 2, 4})) == accepted);
  CHECK(balance(1, ids({1, 2, 4})) == accepted);
  CHECK(balance(2, ids({1, 2, 5})) == rejection_code::move_limit);
  CHECK(balance(2, ids({1, 3, 4})) == rejection_code::move_limit);
  CHECK(balance(2, ids({1, 3, 5})) == accepted);
}

TEST_CASE("balancing waits for convergence, for 30 minutes and for every node") {
  fixture f("aaaaaa");
  const auto shard = f.add_shards(ids({1, 2, 3}));
  f.given(f.move(shard, ids({1, 2, 4}), move_reason::load));
  const auto again = f.move(shard, ids({1, 2, 5}), move_reason::zone_spread);
  CHECK(f.submit(again) == rejection_code::not_converged);
  f.converge(shard);
  f.now_ms += 30 * minute_ms - 1;
  CHECK(f.submit(again) == rejection_code::cooldown);
  f.now_ms += 1;
  f.given(set_down{node_id{6}});
  CHECK(f.submit(again) == rejection_code::node_down);
  f.given(set_down{node_id{6}, false});
  CHECK(f.submit(again) == accepted);
}

TEST_CASE("while placement is paused, only an operator starts a move") {
  fixture f("aaaa");
  const auto shard = f.add_shards(ids({1, 2, 3}));
  f.lose(3);
  f.given(set_paused{});
  f.given(enable_placement{});
  CHECK(f.submit(f.move(shard, ids({1, 2, 4}), move_reason::node_lost)) ==
        rejection_code::placement_paused);
  CHECK(f.submit(f.move(shard, ids({1, 2, 4}))) == accepted);
}

TEST_CASE("for 30 minutes after a node joins, only an operator's move starts a cooldown") {
  fixture f("aaaa");
  const auto shard = f.add_shards(ids({1, 2, 3}));
  const auto moves = [&](const node_list& voters, move_reason reason) {
    const auto rejected = f.submit(f.move(shard, voters, reason));
    f.converge(shard);
    return rejected;
  };
  for (const auto node : {5, 6, 7}) f.given(registration(node));
  CHECK(moves(ids({1, 2, 4}), move_reason::load) == accepted);
  CHECK(moves(ids({1, 4, 5}), move_reason::load) == accepted);
  CHECK(moves(ids({4, 5, 6}), move_reason::requested) == accepted);
  CHECK(moves(ids({5, 6, 7}), move_reason::load) == rejection_code::cooldown);
}

TEST_CASE("a voter is dropped without a replacement only if its node is down and draining") {
  fixture f("aaa");
  const auto shard = f.add_shards(ids({1, 2, 3}));
  const auto drop = [&](const node_list& voters) {
    return f.submit(f.move(shard, voters, move_reason::node_draining));
  };
  f.given(set_draining{node_id{3}});
  CHECK(drop(ids({1, 2})) == rejection_code::wrong_voter_count);
  f.given(set_down{node_id{3}});
  CHECK(drop(ids({1, 3})) == rejection_code::wrong_voter_count);
  CHECK(drop(ids({1})) == rejection_code::wrong_voter_count);
  CHECK(drop(ids({1, 2})) == accepted);
}

}  // namespace troupe::placement::testing
