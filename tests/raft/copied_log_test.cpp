// Replicas that start on logs that are known to be copies.
#include <catch2/catch.hpp>
#include <random>

#include "cluster.hpp"

namespace copied_log_test {

using namespace troupe::raft;
using namespace troupe::raft::testing;

cluster led_group(std::uint64_t size) {
  cluster group(size, [](core_options& o) {
    o.pre_vote = o.check_quorum = o.asks_what_is_committed = true;
    o.quiesce_after_ticks = 3;
  });
  group.elect(1);
  group.tick();
  return group;
}

void start_on(host& member, disk copy, log_origin origin) {
  member.crash();
  member.durable = std::move(copy);
  member.durable.applied = {};  // as after kill -9: it does not know what is committed
  member.options.origin = origin;
  member.start();
}

bool holds(const disk& held, std::string_view data) {
  return std::any_of(held.log.begin(), held.log.end(),
                     [&](const entry_ptr& e) { return e->data.view() == data; });
}

TEST_CASE("copied log: no leader is elected while the only member with a write is down") {
  const auto origin = GENERATE(log_origin::moved, log_origin::put_back);
  const auto origin_of_second = GENERATE_COPY(log_origin::own, origin);
  auto group = led_group(3);
  const auto copy = group[3].durable;
  group.isolate(2);
  REQUIRE(!group.propose(1, "acknowledged"));
  group.tick();
  group.heal();
  group.isolate(1);
  start_on(group[1], group[1].durable, log_origin::own);
  start_on(group[2], group[2].durable, origin_of_second);
  start_on(group[3], copy, origin);
  group.tick(200);
  CHECK(group.leader() == 0);
  group.heal();
  group.tick(200);
  for (const auto& [id, member] : group.hosts()) {
    CHECK(holds(member->durable, "acknowledged"));
    CHECK(!(*member)->is_copy());
  }
}

TEST_CASE("copied log: a moved group continues, and one restored from an old copy does not") {
  const auto origin = GENERATE(log_origin::moved, log_origin::put_back);
  auto group = led_group(GENERATE(1, 2, 3));
  for (const auto& [id, member] : group.hosts()) start_on(*member, member->durable, origin);
  group.tick(200);
  CHECK((group.leader() != 0) == (origin == log_origin::moved));
}

TEST_CASE("copied log: it stays a copy until it matches its leader, even with others down") {
  auto group = led_group(5);
  const auto copy = group[3].durable;
  REQUIRE(!group.propose(1, "acknowledged"));
  group.tick();
  group.isolate(5);
  start_on(group[3], copy, log_origin::put_back);
  group.loses = [](const message& m) { return std::holds_alternative<append_request>(m.body); };
  group.tick(50);
  CHECK(group[3]->is_copy());
  group.loses = {};
  group.tick(50);
  CHECK(!group[3]->is_copy());
}

TEST_CASE("copied log: a member that was added after the copy does not vote on a partial log") {
  auto options = options_of(4);
  options.asks_what_is_committed = options.may_have_lost_all = true;
  options.check_quorum = false;
  options.origin = log_origin::put_back;
  disk held;
  if (GENERATE(false, true)) held.hard = {term{1}, node_id{1}};  // from a tombstone
  host added(options, held);
  std::uint64_t election = 2;
  const auto votes_for = [&](std::uint64_t last) {
    added.receive(2, ++election, vote_request{false, false, log_index{last}, term{2}});
    return added.take_sent<vote_response>().at(0).granted;
  };

  // It has acknowledged entry 9, which node 2 does not have.
  added.receive(1, 2, append_of(0, 0, 0, {make_entry(1, 2)}));
  REQUIRE(added.durable.last() == log_index{1});
  CHECK_FALSE(votes_for(8));
  added.crash();
  added.start();
  added->tick(options.election_timeout_ticks);
  CHECK_FALSE(votes_for(8));

  const auto peers = make_configuration(ids({1, 2}), ids({4}));
  added.receive(1, ++election, append_of(1, 2, 0, {make_configuration_entry(2, 2, peers)}));
  added.receive(1, election, log_end_response{.index = log_index{9}, .term = term{2}});
  added.receive(2, election, log_end_response{.index = log_index{8}, .term = term{2}});
  CHECK_FALSE(votes_for(8));
  CHECK(votes_for(9));
}

TEST_CASE("copied log: a write left on one disk survives, whichever nodes get old copies") {
  for (std::uint32_t seed = 1; seed <= 500; ++seed) {
    CAPTURE(seed);
    std::mt19937 chance(seed);
    const std::uint64_t size = 2 + seed % 4;
    auto group = led_group(size);
    std::map<std::uint64_t, disk> copies;
    std::vector<std::string> acknowledged;
    for (int round = 0; round < 8; ++round) {
      const auto copied = 1 + chance() % size;
      if (chance() % 2 == 0) copies[copied] = group[copied].durable;
      group.heal();
      const node_id cut{1 + chance() % size};
      group.isolate(cut.value());
      for (const auto& [id, member] : group.hosts()) (*member)->unreachable(cut);
      group.tick(chance() % 40);
      const auto leader = group.leader();
      if (leader == 0 || group.propose(leader, std::to_string(round))) continue;
      group.settle();
      if (group[leader]->commit() == group[leader].durable.last()) {
        acknowledged.push_back(std::to_string(round));
      }
    }
    std::set<std::string> left;
    for (const auto& [id, member] : group.hosts()) {
      const bool is_copy = copies.contains(id);
      start_on(*member, is_copy ? copies[id] : member->durable,
               is_copy ? log_origin::moved : log_origin::own);
      for (const auto& data : acknowledged) {
        if (holds(member->durable, data)) left.insert(data);
      }
    }
    group.loses = [&](const message&) { return chance() % 3 == 0; };
    for (int round = 0; round < 3; ++round) {
      group.heal();
      group.isolate(1 + chance() % size);
      group.tick(60);
    }
    group.heal();
    group.loses = {};
    group.tick(300);
    REQUIRE(group.leader() != 0);
    for (const auto& [id, member] : group.hosts()) {
      REQUIRE(!(*member)->is_copy());
      for (const auto& data : left) REQUIRE(holds(member->durable, data));
    }
  }
}

}  // namespace copied_log_test
