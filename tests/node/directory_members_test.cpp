// How the directory starts, and how nodes join and leave it, on real nodes.
#include "cluster/founding/founding_file.hpp"
#include "node/node_membership.hpp"
#include "placed_cluster.hpp"
#include "troupe/recovery.hpp"

namespace directory_members_test {

using namespace troupe;
using namespace troupe::testing;
using placement::directory_group;
using raft::change_kind;
using raft::node_id;

namespace {

const std::string directory_name(codec::directory_group_name);
constexpr auto ids = placed_cluster::ids;

using operation = std::function<void(std::function<void(error)>)>;

/// Repeats `start` while that may help.
error_code outcome_of(const operation& start) {
  error last;
  eventually([&] {
    const auto done = std::make_shared<std::promise<error>>();
    start([done](error why) { done->set_value(std::move(why)); });
    last = done->get_future().get();
    return last.code != error_code::change_pending && last.code != error_code::not_caught_up &&
           last.code != error_code::outcome_unknown && !is_retriable(last.code);
  });
  UNSCOPED_INFO(last.message);
  return last.code;
}

void change(node& via, std::vector<codec::wanted_change> changes,
            const std::string& group = "counter") {
  const codec::membership_request wanted{raft::joint_transition::automatic, std::move(changes)};
  const auto code = outcome_of([&](const auto& done) { via.change_members(group, wanted, done); });
  // An attempt whose outcome was unknown may have removed the node already.
  REQUIRE((code == error_code::ok || code == error_code::unknown_peer));
}

void add_voter(cluster& c, node& via, node_id id, const std::string& group = "counter") {
  change(via, {{change_kind::add_learner, id, c.members().at(id)}}, group);
  change(via, {{change_kind::add_voter, id, {}}}, group);
}

/// Until exactly these nodes have registered, and are the voters in the records of `groups` groups.
void await_records(node& on, const placement::node_list& voters, std::size_t groups = 2) {
  REQUIRE(eventually([&] {
    const auto state = on.inside().cluster->snapshot();
    return state->nodes.size() == voters.size() && state->groups.size() == groups &&
           std::ranges::all_of(state->nodes,
                               [](const auto& each) { return each.second.has_registered(); }) &&
           std::ranges::all_of(state->groups, [&](const auto& each) {
             return each.second.desired == raft::make_configuration(voters) &&
                    !state->is_following(each.second);
           });
  }));
}

void await_ready(node& on) {
  REQUIRE(eventually([&] { return cluster::reasons_of(on).empty(); }));
}

void write_seven(node& via, const std::string& group) {
  REQUIRE(eventually([&] {
    const auto written = via.group(group).propose("7", {patience, std::nullopt}).get();
    return written || !is_retriable(written.error().code);
  }));
}

void await_sum(node& on, const std::string& sum, const std::string& group = "counter") {
  REQUIRE(eventually([&] { return text_of(on.group(group).query("sum").get()) == sum; }));
}

void restart(cluster& c, std::uint64_t id) {
  c.stop(node_id{id});
  c.start(node_id{id});
}

const groups::peer_table& table_of(node& on) {
  return *on.inside().facts->nodes;
}

placement::node_list voters_on(node& on, const std::string& group) {
  return table_of(on).configuration_of(codec::group_id_of(group)).voters;
}

void add_shop(node& on) {
  auto make_replica = [queries = on.inside().queries](std::uint32_t shard, raft::group_id id) {
    const auto name = codec::shard_group_name("shop", shard, 2);
    return groups::group_spec{name, id,
                              groups::host_maker(std::make_shared<counter>(name), queries)};
  };
  REQUIRE(on.inside().add_app({"shop", 2, {1, 1}, make_replica, nullptr}).code == error_code::ok);
}

}  // namespace

TEST_CASE("a new cluster founds a hidden directory, which records its nodes and founds groups") {
  cluster c(3, {"counter"}, [](node_options& o) { o.zone = "zone-" + to_string(o.id); });
  await_records(c.at(1), ids({1, 2, 3}));
  const auto second = c.at(1).inside().cluster->snapshot()->nodes.at(node_id{2}).description;
  CHECK(second.storage_id == c.at(2).inside().facts->birth);
  CHECK(second.zone == "zone-2");
  CHECK(second.supported.contains("counter"));
  CHECK(cluster::status_of(c.at(1)).groups.size() == 1);
  CHECK(c.at(1).add(std::make_shared<counter>(directory_name)).code ==
        error_code::invalid_argument);
  REQUIRE(eventually([&] { return table_of(c.at(1)).cluster_id().group == directory_group; }));

  c.stop(node_id{3});
  for (const auto id : {1U, 2U}) c.at(id).add(std::make_shared<counter>("later"));
  await_records(c.at(1), ids({1, 2, 3}), 3);
}

TEST_CASE("the directory keeps its quorum when all nodes are replaced and stopped at once") {
  cluster c(2);
  await_records(c.at(1), ids({1, 2}));
  const auto third = c.start_another();
  const auto fourth = c.start_another();
  for (const auto id : {third, fourth}) add_voter(c, c.at(1), id);
  change(c.at(3), {{change_kind::remove, node_id{1}, {}}, {change_kind::remove, node_id{2}, {}}});
  c.stop(node_id{1});
  c.stop(node_id{2});
  await_records(c.at(4), ids({3, 4}));
}

TEST_CASE("a change completes only when the directory and every shard have followed") {
  cluster c(2);
  for (auto& [id, each] : c.nodes()) add_shop(*each);
  write_seven(c.at(1), "shop:1");
  change(c.at(1), {{change_kind::remove, node_id{2}, {}}});
  c.stop(node_id{2});
  await_sum(c.at(1), "7", "shop:1");
  write_seven(c.at(1), "shop:0");
  await_records(c.at(1), ids({1}), 4);
}

TEST_CASE("a learner that is to vote is promoted after the node that was asked has restarted") {
  cluster c(1);
  const auto joins = c.start_another();
  c.stop(joins);
  change(c.at(1), {{change_kind::add_voter, joins, c.members().at(joins)}});
  restart(c, 1);
  write_seven(c.at(1), "counter");
  c.start(joins);
  await_records(c.at(1), ids({1, 2}));
  CHECK(eventually([&] { return voters_on(c.at(2), "counter") == ids({1, 2}); }));
}

TEST_CASE("an explicit joint configuration lasts until an empty change") {
  cluster c(3);
  const auto send = [&](const codec::membership_request& wanted) {
    return outcome_of([&](const auto& done) { c.at(1).change_members("counter", wanted, done); });
  };
  const auto is_joint = [&] { return cluster::group_of(c.at(1)).core.peers.is_joint(); };
  REQUIRE(send({raft::joint_transition::explicit_leave, {{change_kind::remove, node_id{3}, {}}}}) ==
          error_code::ok);
  write_seven(c.at(1), "counter");
  await_sum(c.at(1), "7");
  CHECK(is_joint());
  REQUIRE(send({}) == error_code::ok);
  await_records(c.at(1), ids({1, 2}));
  CHECK(eventually([&] { return !is_joint(); }));
}

TEST_CASE("a cluster that began without a node has a directory, and can exchange that node") {
  const auto never_starts = "127.0.0.1:" + std::to_string(free_port());
  const node_id skipped{9};
  cluster c(2, {"counter"}, [&](node_options& o) {
    if (o.join) return;
    o.members[skipped] = never_starts;
    o.begin_incomplete = true;
  });
  for (auto& [id, each] : c.nodes()) add_shop(*each);
  write_seven(c.at(1), "shop:1");
  const auto joins = c.start_another();
  add_shop(c.at(3));
  add_voter(c, c.at(1), joins);
  REQUIRE(c.at(1).remove_node(skipped).get().message.empty());
  await_records(c.at(1), ids({1, 2, 3}), 4);
}

TEST_CASE("while the feature level is held, only a node that is down can be removed") {
  cluster c(3, {"counter"}, [](node_options& o) { o.level_max = codec::oldest_live_level; });
  for (auto& [id, each] : c.nodes()) add_shop(*each);
  write_seven(c.at(1), "shop:1");
  const auto refusal = c.at(1).remove_node(node_id{3}).get();
  CHECK(refusal.code == error_code::refused);
  CHECK_THAT(refusal.message, Catch::Contains("finish-upgrade"));
  c.stop(node_id{3});
  REQUIRE(eventually([&] { return !table_of(c.at(1)).is_connected(node_id{3}); }));
  REQUIRE(eventually([&] { return c.at(1).remove_node(node_id{3}).get().message.empty(); }));
  await_records(c.at(1), ids({1, 2}), 4);
  await_sum(c.at(1), "7", "shop:1");
}

TEST_CASE("a removed group loses its record, and its name can be used again") {
  cluster c(1);
  c.at(1).add(std::make_shared<counter>("old"));
  await_records(c.at(1), ids({1}), 3);
  write_seven(c.at(1), "old");
  restart(c, 1);
  c.at(1).finish_adding();
  REQUIRE(outcome_of([&](const auto& done) { c.at(1).remove_group("old", done); }) ==
          error_code::ok);
  REQUIRE(eventually([&] { return c.at(1).inside().cluster->snapshot()->groups.size() == 2; }));
  c.at(1).add(std::make_shared<counter>("old"));
  await_records(c.at(1), ids({1}), 3);
}

TEST_CASE("a program that has only an app replaces a disk") {
  cluster c(3, {});
  for (auto& [id, each] : c.nodes()) add_shop(*each);
  await_ready(c.at(1));
  write_seven(c.at(1), "shop:1");
  const node_id lost{3};
  c.stop(lost);
  c.wipe(lost);
  REQUIRE(c.at(1).remove_node(lost).get().message.empty());
  for (auto& [id, each] : c.nodes()) {
    REQUIRE(eventually([&, &on = *each] { return !table_of(on).contains(lost); }));
  }
  c.start(lost);
  add_shop(c.at(3));
  REQUIRE(c.at(1).add_node(lost, c.members().at(lost)).get().message.empty());
  // Not on node 3, which first replays the records from before its removal.
  await_records(c.at(1), ids({1, 2, 3}), 3);
  c.stop(node_id{1});
  await_sum(c.at(3), "7", "shop:1");
}

TEST_CASE("a program that has only a kind grows from one node to three, and shrinks again") {
  cluster c(1, {});
  const auto add_kind = [&](std::uint64_t id) {
    const auto make = [](const std::string& group) { return std::make_shared<counter>(group); };
    REQUIRE(c.at(id).add_kind("tenant", make).code == error_code::ok);
    c.at(id).finish_adding();
  };
  add_kind(1);
  REQUIRE(c.at(1).create_group("tenant:a").get().message.empty());
  write_seven(c.at(1), "tenant:a");
  for (const std::uint64_t id : {2U, 3U}) {
    const auto joins = c.start_another();
    add_kind(id);
    REQUIRE(c.at(1).add_node(joins, c.members().at(joins)).get().message.empty());
  }
  await_records(c.at(1), ids({1, 2, 3}));
  REQUIRE(c.at(2).create_group("tenant:b").get().message.empty());
  write_seven(c.at(2), "tenant:b");
  // The first node removes itself.
  for (const auto& [via, gone] : {std::pair{1U, 1U}, std::pair{3U, 2U}}) {
    REQUIRE(eventually([&] { return cluster::reasons_of(c.at(gone)).empty(); }));
    REQUIRE(c.at(via).remove_node(node_id{gone}).get().message.empty());
    REQUIRE(eventually([&] { return !cluster::reasons_of(c.at(gone)).empty(); }));
    c.stop(node_id{gone});
  }
  for (const auto* group : {"tenant:a", "tenant:b"}) await_sum(c.at(3), "7", group);
  await_records(c.at(3), ids({3}), 3);
}

TEST_CASE("a rescue removes a lost node from the healthy shards of a program with only an app") {
  cluster c(3, {});
  for (auto& [id, each] : c.nodes()) {
    add_shop(*each);
    REQUIRE(enable_recovery(*each).code == error_code::ok);
  }
  await_ready(c.at(1));
  // Node 1 becomes the only voter of one shard, as during a restore.
  for (const auto id : ids({2, 3})) change(c.at(1), {{change_kind::add_learner, id, {}}}, "shop:1");
  write_seven(c.at(1), "shop:1");
  await_sum(c.at(2), "7", "shop:1");
  await_sum(c.at(3), "7", "shop:1");
  const node_id lost{1};
  const auto voters_of = [&](const std::string& shard) {
    const auto shown = cluster::status_of(c.at(2)).groups;
    const auto found = std::ranges::find(shown, shard, &group_status::name);
    return found != shown.end() ? found->core.peers.voters : placement::node_list{};
  };
  REQUIRE(voters_of("shop:1") == ids({1}));
  c.stop(lost);
  REQUIRE(rescue_cluster(c.at(2), {lost}).message.empty());
  REQUIRE(eventually([&] { return voters_of("shop:0") == ids({2, 3}); }));
  await_sum(c.at(3), "7", "shop:1");
}

TEST_CASE("a program that changes each shard itself gets no error for what the cluster has done") {
  cluster c(3);
  for (auto& [id, each] : c.nodes()) add_shop(*each);
  write_seven(c.at(1), "shop:1");
  const codec::wanted_change removal{change_kind::remove, node_id{3}, {}};
  change(c.at(1), {removal});
  await_records(c.at(1), ids({1, 2}), 4);
  const codec::wanted_change demotion{change_kind::add_learner, node_id{3}, {}};
  using changes = std::vector<codec::wanted_change>;
  for (const auto& wanted : {changes{demotion}, changes{removal}, changes{}}) {
    CHECK(outcome_of([&](const auto& done) {
            c.at(1).change_members("shop:1", {raft::joint_transition::automatic, wanted}, done);
          }) == error_code::ok);
  }
  CHECK(voters_on(c.at(1), "counter") == ids({1, 2}));
}

TEST_CASE("with placement enabled nodes are added, replaced and removed as a whole") {
  placed_cluster c({.nodes = 3});
  c.command(placement::set_paused{false});
  write_seven(c.at(1), placed_cluster::app);
  const auto add = [&](node_id id, const std::string& address) {
    return outcome_of([&](const auto& done) { groups::add_node(c.at(1), id, address, done); });
  };
  const auto joins = c.start_another();
  c.stop(joins);
  CHECK(add(joins, "nowhere") == error_code::invalid_argument);
  REQUIRE(add(joins, c.members().at(joins)) == error_code::ok);
  CHECK(add(joins, c.members().at(joins)) == error_code::ok);
  c.restart(joins);
  await_ready(c.at(4));

  REQUIRE(outcome_of([&](const auto& done) { groups::remove_node(c.at(1), node_id{2}, done); }) ==
          error_code::ok);
  c.stop(node_id{2});
  CHECK_FALSE(table_of(c.at(1)).contains(node_id{2}));
  c.await_placement(placed_cluster::app, ids({1, 3, 4}));

  const node_id lost{3};
  c.stop(lost);
  c.wipe(lost);
  REQUIRE(eventually([&] { return !table_of(c.at(1)).is_connected(lost); }));
  REQUIRE(outcome_of([&](const auto& done) { groups::replace_node(c.at(1), lost, {}, done); }) ==
          error_code::ok);
  c.restart(lost);
  c.await_placement(placed_cluster::app, ids({1, 3, 4}));
  await_sum(c.at(3), "7", placed_cluster::app);
}

}  // namespace directory_members_test
