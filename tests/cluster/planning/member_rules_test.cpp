// The steps of an operator's change of members while every node holds every group.
#include "cluster/planning/member_rules.hpp"

#include <catch2/catch.hpp>

#include "cluster/placement/directory/apply.hpp"

namespace member_rules_test {

using namespace troupe;
using placement::directory_group;
using raft::change_kind;
using raft::group_id;
using raft::node_id;

namespace {

using numbers = std::vector<std::uint64_t>;
using changes = std::vector<codec::wanted_change>;

constexpr group_id orders{7};
constexpr group_id tenant{100};

raft::configuration peers(const numbers& voters, const numbers& learners = {}) {
  return raft::make_configuration({voters.begin(), voters.end()},
                                  {learners.begin(), learners.end()});
}

codec::wanted_change change(change_kind kind, std::uint64_t id, std::string address = {}) {
  return {kind, node_id{id}, std::move(address)};
}

/// Nodes 1 to 3 with the directory, a fixed group and a tenant.
struct three_nodes {
  placement::directory state;
  placement::cluster_reports reports;
  std::uint64_t index = 0;

  explicit three_nodes(bool takes_over = true) {
    for (const std::uint64_t id : {1U, 2U, 3U}) start(id);
    apply(placement::adopt_group{directory_group, "cluster:directory", peers({1, 2, 3}), {}});
    apply(placement::adopt_group{orders, "orders", peers({1, 2, 3}), {}});
    apply(placement::create_app{"tenant", 1, {}});
    apply(placement::create_group{"tenant:a", {tenant, peers({1, 2, 3}).voters}});
    if (takes_over) apply(placement::take_over{{{directory_group, peers({1, 2, 3})}}});
    for (const auto& [id, group] : state.groups) report(id);
  }
  void apply(const placement::command& asked) {
    REQUIRE(placement::apply(state, {{raft::term{1}, raft::log_index{++index}}, 0}, asked));
  }
  void start(std::uint64_t id) {
    apply(placement::register_node{node_id{id},
                                   {id, {}, 1, {{"orders", {1, 1}}, {"tenant", {1, 1}}}}});
    reports.nodes[node_id{id}] = {};
  }
  void report(group_id id) {
    const auto& desired = state.groups.at(id).desired;
    auto up = desired.members();
    std::erase_if(up, [this](node_id node) { return !reports.nodes.contains(node); });
    reports.groups[id] = {up.front(), 0, desired, up};
  }
  void follow(group_id id) {
    apply(placement::report_converged{id, state.groups.at(id).generation, {}});
    report(id);
  }
  void follow_all() {
    for (const auto id : {directory_group, orders, tenant}) follow(id);
  }
  /// Takes the step as a node does.
  error step(const groups::member_request& asked) {
    auto next = groups::next_member_step(state, nullptr, asked);
    if (next.needs_reports) next = groups::next_member_step(state, &reports, asked);
    REQUIRE_FALSE(next.needs_reports);
    for (const auto& added : next.introduced) apply(placement::register_node{added.id, {}});
    if (next.command) apply(*next.command);
    return next.outcome;
  }
  error_code step(changes wanted, std::string group = {}) {
    return step({std::move(group), {raft::joint_transition::automatic, std::move(wanted)}}).code;
  }
  void promote() {
    for (const auto& due : groups::due_promotions(state, reports)) apply(due);
  }
};

}  // namespace

TEST_CASE("a removal completes only when every group has followed and the record is gone") {
  three_nodes c;
  const std::string group = GENERATE("", "orders");
  const changes removal{change(change_kind::remove, 3)};
  CHECK(c.step(removal, group) == error_code::change_pending);
  for (const auto id : {orders, directory_group, tenant}) {
    const auto before = c.state;
    CHECK(c.step(removal, group) == error_code::change_pending);
    CHECK(c.state == before);
    c.follow(id);
  }
  CHECK(c.step(removal, group) == error_code::change_pending);
  CHECK(c.step({change(change_kind::add_voter, 3, "h:3")}, group) == error_code::change_pending);
  c.apply(placement::remove_node{node_id{3}});
  CHECK(c.step(removal, group) == error_code::change_pending);
  CHECK(c.step({change(change_kind::add_voter, 3, "h:3")}, group) == error_code::change_pending);
  CHECK_FALSE(c.state.nodes.contains(node_id{3}));
  c.follow(directory_group);
  CHECK(c.step(removal, group) == error_code::ok);
  CHECK(c.step({"orders", {{}, removal}, true}).code == error_code::unknown_peer);
  CHECK(c.step({"tenant:a", {{}, removal}, true}).code == error_code::ok);
}

TEST_CASE("a change that leaves one group no responding majority changes none") {
  three_nodes c;
  const auto lacks_processor = GENERATE(false, true);
  if (lacks_processor) {
    c.apply(placement::register_node{node_id{2}, {2, {}, 1, {{"tenant", {1, 1}}}}});
  } else {
    c.reports.nodes.erase(node_id{2});
  }
  const auto before = c.state;
  const auto why = c.step(
      {{}, {{}, {change(change_kind::remove, 3), change(change_kind::add_learner, 4, "h")}}});
  CHECK(why.code == error_code::refused);
  CHECK_THAT(why.message, Catch::Contains("node 2"));
  CHECK(c.state == before);
  CHECK(c.step({change(change_kind::remove, 2)}) == error_code::change_pending);
  CHECK(c.state.members == peers({1, 3}));
}

TEST_CASE("the last node that runs a group is not removed, unless it is down") {
  three_nodes c;
  for (const std::uint64_t id : {1U, 2U}) {
    c.apply(placement::register_node{node_id{id}, {id, {}, 1, {{"orders", {1, 1}}}}});
  }
  CHECK(c.step({change(change_kind::remove, 3)}) == error_code::refused);
  c.reports.nodes.erase(node_id{3});
  CHECK(c.step({change(change_kind::remove, 3)}) == error_code::change_pending);
}

TEST_CASE("a new voter stays a learner until it has caught up, and holds up no other change") {
  three_nodes c;
  const changes addition{change(change_kind::add_voter, 4, "h:4")};
  CHECK(c.step(addition) == error_code::change_pending);
  c.follow_all();
  CHECK(c.step(addition) == error_code::ok);
  CHECK(c.step({change(change_kind::add_voter, 4)}) == error_code::not_caught_up);
  c.promote();
  CHECK(c.step({change(change_kind::add_learner, 3)}) == error_code::change_pending);
  c.follow_all();
  CHECK(c.state.members == peers({1, 2}, {3, 4}));

  c.start(4);
  c.report(directory_group);
  c.promote();
  CHECK(c.step({change(change_kind::add_voter, 4)}) == error_code::not_caught_up);
  c.report(orders);
  c.promote();
  CHECK(c.state.members == peers({1, 2, 4}, {3}));  // node 3 is to stay a learner
  CHECK_FALSE(groups::awaits_promotion(c.state, [](node_id) { return true; }));
}

TEST_CASE("a voter is exchanged only once its successor has caught up") {
  three_nodes c;
  const changes exchange{change(change_kind::add_voter, 4, "h:4"), change(change_kind::remove, 1)};
  CHECK(c.step(exchange) == error_code::not_caught_up);
  c.follow_all();
  CHECK(c.step(exchange) == error_code::not_caught_up);
  CHECK(c.state.members == peers({1, 2, 3}, {4}));
  c.start(4);
  c.follow_all();
  CHECK(c.step(exchange) == error_code::change_pending);
  CHECK(c.state.members == peers({2, 3, 4}));
}

TEST_CASE("a pin of a tenant waits for that group only") {
  three_nodes c;
  const changes demotion{change(change_kind::add_learner, 3)};
  c.apply(placement::assign_roles{orders, {{node_id{2}, placement::member_role::voter}}});
  CHECK(c.step(demotion, "tenant:a") == error_code::change_pending);
  c.follow(tenant);
  CHECK(c.step(demotion, "tenant:a") == error_code::ok);
  CHECK(c.state.members == peers({1, 2, 3}));
  CHECK(c.step(demotion, "tenant:b") == error_code::unknown_group);
}

TEST_CASE("a promotion repairs a group that an interrupted restore has left with one voter") {
  three_nodes c;
  const changes promotion{change(change_kind::add_voter, 2)};
  CHECK(c.step(promotion) == error_code::ok);
  c.reports.groups.at(tenant).peers = peers({1}, {2, 3});
  CHECK(c.step(promotion) == error_code::change_pending);
  CHECK(c.state.is_following(c.state.groups.at(tenant)));
}

TEST_CASE("the first change takes over the members that the leaders report") {
  three_nodes c(false);
  c.reports.groups.at(orders).peers = peers({1, 2});
  c.apply(placement::adopt_group{group_id{8}, "other", peers({1, 2, 3}), {}});
  c.apply(placement::register_node{node_id{3}, {3, {}, 1, {{"other", {1, 1}}}}});
  const changes demotion{change(change_kind::add_learner, 2)};
  CHECK(c.step(demotion) == error_code::change_pending);
  CHECK(c.state.groups.at(orders).desired == peers({1, 2}));
  CHECK(c.state.members == peers({1, 2, 3}));
}

TEST_CASE("the only voter of a restore is not taken over as the operator's choice") {
  three_nodes c(false);
  c.reports.groups.at(orders).peers = peers({1}, {2, 3});
  CHECK(c.step({change(change_kind::add_learner, 2)}) == error_code::change_pending);
  CHECK(c.state.groups.at(orders).desired == peers({1, 2, 3}));
}

TEST_CASE("an explicit change ends in the joint configuration, which an empty change leaves") {
  three_nodes c;
  const groups::member_request asked{
      {}, {raft::joint_transition::explicit_leave, {change(change_kind::remove, 3)}}};
  CHECK(c.step(asked).code == error_code::change_pending);
  for (const auto id : {directory_group, tenant}) c.follow(id);
  CHECK(c.step(asked).code == error_code::change_pending);
  auto& joint = c.reports.groups.at(orders).peers;
  joint.outgoing = std::exchange(joint.voters, peers({1, 2}).voters);
  CHECK(c.step(asked).code == error_code::ok);
  CHECK(c.step({change(change_kind::remove, 2)}) == error_code::invalid_argument);
  CHECK(groups::next_member_step(c.state, &c.reports, {}).joint ==
        std::vector<std::string>{"orders"});
}

TEST_CASE("a request that does not fit the members is rejected") {
  three_nodes c;
  CHECK(c.step({change(change_kind::add_voter, 9)}) == error_code::unknown_peer);
  CHECK(c.step({change(change_kind::add_learner, 2, "h:2")}) == error_code::invalid_argument);
  CHECK(c.step({change(change_kind::remove, 1), change(change_kind::remove, 2),
                change(change_kind::add_learner, 3)}) == error_code::invalid_argument);
}

}  // namespace member_rules_test
