// The first election of a shard, in virtual time: it waits for no timer, and only a replica that is
// known to be new takes part early.
#include <algorithm>
#include <array>
#include <ranges>

#include "groups/member/leader_preference.hpp"
#include "tests/groups/virtual_cluster.hpp"

namespace first_election_test {

using namespace troupe;
using namespace troupe::testing;

namespace {

constexpr std::array voters{raft::node_id{1}, raft::node_id{2}, raft::node_id{3}};
/// A replica's first timed campaign is at least a heartbeat interval and a tick after its start.
constexpr auto before_any_timer = 55ms;

raft::configuration all_voters() {
  return raft::make_configuration({voters[0], voters[1], voters[2]});
}

groups::replica_start as_new() {
  return {.initial = all_voters(), .may_have_lost_all = false, .joins_first_election = true};
}

raft::node_id preferred_in(const std::string& group) {
  return *std::ranges::find_if(voters, [&](raft::node_id id) {
    return groups::leading_rank(codec::group_id_of(group), all_voters(), id) == 0;
  });
}

struct shard_cluster : virtual_cluster {
  shard_cluster() : virtual_cluster(3, {}) {
    network->passes = [this](const codec::group_message& m) {
      const auto* asked = std::get_if<raft::vote_request>(&m.message.body);
      if (asked != nullptr) ++(asked->pre_vote ? pre_vote_requests : vote_requests);
      return true;
    };
  }

  /// Without an `app`, it is a fixed group.
  void add_replica(raft::node_id id, const std::string& name,
                   const groups::replica_start& start = as_new(), const std::string& app = "shop") {
    auto& n = at(id);
    groups::group_spec spec{name, codec::group_id_of(name),
                            groups::host_maker(std::make_shared<counting>(name), n.queries)};
    spec.app = app;
    n.facts->nodes->set_founding(spec.id,
                                 {.start = start, .is_founded = true, .is_shard = spec.is_shard()});
    const auto done = ask<groups::added>(t, *n.registry, groups::add_group{spec});
    REQUIRE(done);
    REQUIRE(done->why.code == error_code::ok);
  }
  /// Every replica follows the preferred voter in the first term, and has a committed entry.
  void check_first_leader(const std::string& group) {
    for (const auto id : voters) {
      CAPTURE(group, id.value());
      const auto now = status(id, group).core;
      CHECK(now.soft.leader == preferred_in(group));
      CHECK(now.soft.term == raft::term{1});
      CHECK_FALSE(now.commit.is_none());
    }
  }

  std::size_t pre_vote_requests = 0;
  std::size_t vote_requests = 0;
};

}  // namespace

TEST_CASE("a new shard elects its leader without a timer, in whichever order its voters load") {
  auto order = voters;
  do {
    CAPTURE(order[0].value(), order[1].value());
    shard_cluster c;
    c.start_all();
    for (const auto id : order) {
      c.add_replica(id, "orders");
      c.t.pass(before_any_timer / 3);
    }
    c.check_first_leader("orders");
  } while (std::ranges::next_permutation(order).found);
}

TEST_CASE("shards that are created together need one election each") {
  shard_cluster c;
  c.groups_woken_max = 8;
  c.start_all();
  std::vector<std::string> names(60);
  for (std::size_t i = 0; i < names.size(); ++i) names[i] = "shard" + std::to_string(i);
  // So the nodes give different groups the first turns.
  for (const auto& name : names) c.add_replica(voters[0], name);
  for (const auto& name : names | std::views::reverse) c.add_replica(voters[1], name);
  for (const auto& name : names) c.add_replica(voters[2], name);
  c.t.pass(2s);
  for (const auto& name : names) c.check_first_leader(name);
  CHECK(c.vote_requests == 2 * names.size());
  CHECK(c.pre_vote_requests <= voters.size() * 2 * names.size());
}

TEST_CASE("a new shard whose preferred voter is missing elects another") {
  shard_cluster c;
  c.start_all();
  for (const auto id : voters) {
    if (id != preferred_in("orders")) c.add_replica(id, "orders");
  }
  CHECK(c.t.pass_until([&] { return !c.leader().is_none(); }, 2s));
}

TEST_CASE("a replica whose group may have a leader does not campaign early") {
  shard_cluster c;
  c.start_all();
  auto start = as_new();
  std::string app = "shop";
  SECTION("its data directory is a copy") {
    start.may_have_lost_all = true;
  }
  SECTION("the directory has recorded the shard's start") {
    start.started = {raft::term{1}, raft::log_index{1}};
  }
  SECTION("it is of a fixed group") {
    app.clear();
  }
  SECTION("it has restarted") {
    for (const auto id : voters) c.add_replica(id, "orders");
    c.await_leader();
    c.t.pass(1s);
    for (const auto id : voters) c.stop(id);
    c.start_all();
    c.pre_vote_requests = 0;
  }
  for (const auto id : voters) c.add_replica(id, "orders", start, app);
  c.t.pass(before_any_timer);
  CHECK(c.pre_vote_requests == 0);
}

}  // namespace first_election_test
