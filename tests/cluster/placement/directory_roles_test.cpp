// The roles that an operator assigns while every node holds every group.
#include <catch2/catch.hpp>

#include "tests/cluster/placement/fixture.hpp"

namespace troupe::placement::testing::directory_roles_test {
namespace {

using enum member_role;
using numbers = std::initializer_list<std::uint64_t>;

constexpr group_id orders{7};
constexpr group_id invoices{8};
constexpr group_id tenant{100};
constexpr group_id all{};

raft::configuration peers(numbers voters, numbers learners = {}) {
  return raft::make_configuration(ids(voters), ids(learners));
}

/// Nodes 1 to 3 run two fixed groups and a tenant, as the previous release has recorded them.
struct upgraded : fixture {
  upgraded() : fixture("", false) {
    for (const std::uint64_t id : {1U, 2U, 3U}) add_node(id);
    given(adopt_group{directory_group, "directory", peers({1, 2, 3}), {}});
    given(adopt_group{orders, "orders", peers({1, 2, 3}), {}});
    given(adopt_group{invoices, "invoices", peers({1, 2, 3}), {}});
    given(create_app{"shop", 1, {}});
    given(create_group{"shop:a", {tenant, ids({1, 2, 3})}});
  }
  void add_node(std::uint64_t id, bool has_invoices = true) {
    auto node = registration(id);
    node.description.supported["orders"] = {1, 1};
    if (has_invoices) node.description.supported["invoices"] = {1, 1};
    given(node);
  }
  void assign(group_id group, std::uint64_t node, member_role role) {
    given(assign_roles{group, {{node_id{node}, role}}});
  }
  void converge_all() {
    for (const auto id : {directory_group, orders, invoices, tenant}) converge(id);
  }
  [[nodiscard]] bool is_at_rest() const {
    return std::ranges::none_of(state.groups,
                                [this](const auto& g) { return state.is_following(g.second); });
  }
};

struct deciding : upgraded {
  deciding() { given(take_over{{{directory_group, peers({1, 2, 3})}}}); }
};

}  // namespace

TEST_CASE("taking over keeps the members that each group has, and gives no leader work") {
  upgraded f;
  if (GENERATE(false, true)) {
    f.given(set_members{peers({1, 2, 3})});
    f.converge(tenant);
  }
  CHECK(f.submit(assign_roles{all, {{node_id{3}, none}}}) == rejection_code::placement_running);
  f.given(take_over{{{directory_group, peers({1, 2, 3})},
                     {orders, peers({1, 2}, {3})},
                     {invoices, peers({1, 2})}}});
  CHECK(f.state.decides_members());
  CHECK(f.is_at_rest());
  CHECK(f.group(orders).desired == peers({1, 2}, {3}));
  CHECK(f.group(invoices).desired == peers({1, 2}));
  CHECK(f.state.members == peers({1, 2, 3}));

  // Only the directory learns of a new node, and a change of one node leaves the others alone.
  f.add_node(4);
  CHECK(f.group(directory_group).desired == peers({1, 2, 3}, {4}));
  CHECK(f.group(invoices).is_converged);
  f.assign(all, 4, voter);
  CHECK(f.group(orders).desired == peers({1, 2, 4}, {3}));
  CHECK(f.group(invoices).desired == peers({1, 2, 4}));
  CHECK(f.group(tenant).desired == peers({1, 2, 3, 4}));
}

TEST_CASE("the directory takes over once, and then no record follows a group") {
  upgraded f;
  CHECK(f.submit(take_over{{{orders, peers({1})}}}) == rejection_code::invalid_argument);
  CHECK(f.submit(take_over{{{directory_group, peers({9})}}}) == rejection_code::unknown_node);
  f.given(take_over{{{directory_group, peers({1, 2, 3})}}});
  CHECK(f.submit(take_over{{{directory_group, peers({1})}}}) == rejection_code::no_change);
  CHECK(f.submit(set_members{peers({1})}) == rejection_code::placement_running);
  CHECK(f.submit(adopt_group{orders, "orders", peers({1}), {}}) ==
        rejection_code::placement_running);
}

TEST_CASE("a node's record ends only when no group that runs can count on its vote") {
  deciding f;
  const remove_node removal{node_id{3}};
  f.assign(all, 3, learner);
  f.converge_all();
  CHECK(f.submit(removal) == rejection_code::node_in_use);
  f.assign(all, 3, voter);
  f.assign(all, 3, none);
  CHECK(f.group(directory_group).desired == peers({1, 2}, {3}));
  CHECK(f.group(tenant).desired == peers({1, 2}));
  for (const auto id : {directory_group, orders, tenant}) f.converge(id);
  CHECK(f.submit(removal) == rejection_code::node_in_use);

  for (const std::uint64_t id : {1U, 2U}) f.add_node(id, false);
  f.given(removal);
  CHECK(f.group(directory_group).desired == peers({1, 2}));
  CHECK(f.group(invoices).possible_voters == ids({1, 2}));
  CHECK(f.state.is_following(f.group(invoices)));  // when its processor returns
  CHECK(f.group(tenant).retiring.empty());
}

TEST_CASE("a role becomes the cluster's once every fixed group has it") {
  deciding f;
  f.assign(tenant, 3, none);
  f.assign(orders, 3, none);
  CHECK(f.state.members == peers({1, 2, 3}));
  CHECK(f.group(directory_group).is_converged);
  CHECK_FALSE(f.state.nodes.at(node_id{3}).is_draining);
  f.assign(invoices, 3, none);
  CHECK(f.state.members == peers({1, 2}));
  CHECK(f.group(directory_group).desired == peers({1, 2}, {3}));
  CHECK(f.state.nodes.at(node_id{3}).is_draining);
}

TEST_CASE("the cluster does not only shrink if the fixed groups get different new voters") {
  deciding f;
  f.add_node(4);
  f.assign(invoices, 4, voter);
  for (const auto id : {invoices, orders}) f.assign(id, 3, none);
  CHECK(f.group(tenant).desired == peers({1, 2, 4}));
  CHECK(f.group(directory_group).desired == peers({1, 2, 4}, {3}));
  CHECK(f.group(orders).desired == peers({1, 2}));
}

TEST_CASE("taking over completes a change that only the fixed groups have made") {
  upgraded f;
  f.given(take_over{{{directory_group, peers({1, 2, 3})},
                     {orders, peers({1, 2}, {3})},
                     {invoices, peers({1, 2}, {3})}}});
  for (const auto id : {directory_group, tenant}) {
    CHECK(f.group(id).desired == peers({1, 2}, {3}));
    CHECK(f.state.is_following(f.group(id)));
  }
}

TEST_CASE("a learner's record ends only when the groups have dropped it") {
  deciding f;
  f.add_node(4);
  f.assign(all, 4, learner);
  f.converge_all();
  f.assign(all, 4, none);
  CHECK(f.submit(remove_node{node_id{4}}) == rejection_code::node_in_use);
  f.converge_all();
  CHECK(f.submit(remove_node{node_id{4}}) == accepted);
}

TEST_CASE("a pin takes a fixed group out of a pending promotion") {
  deciding f;
  f.add_node(4);
  f.assign(all, 4, joining);
  f.assign(orders, 4, learner);
  CHECK(f.state.roles->promotions == std::vector<promotion>{{invoices, node_id{4}}});
}

TEST_CASE("a change of all groups ends the pins of placed groups only") {
  deciding f;
  f.assign(tenant, 3, learner);
  f.assign(orders, 3, learner);
  f.assign(all, 2, learner);
  CHECK(f.group(tenant).desired == peers({1, 3}, {2}));
  CHECK(f.group(orders).desired == peers({1}, {2, 3}));
}

TEST_CASE("a promotion is rejected once the operator has given the node another role") {
  deciding f;
  f.add_node(4);
  const auto scope = GENERATE(as<group_id>{}, all, orders);
  const assign_roles promoting{scope, {{node_id{4}, voter}}, false, true};
  f.assign(scope, 4, joining);
  CHECK(f.group(orders).desired == peers({1, 2, 3}, {4}));
  f.assign(scope, 4, learner);
  CHECK(f.submit(promoting) == rejection_code::no_change);
  f.assign(scope, 4, joining);
  f.given(promoting);
  CHECK(f.group(orders).desired == peers({1, 2, 3, 4}));
  CHECK(f.state.roles->promotions.empty());
}

TEST_CASE("a rescue drops lost nodes at once, and every group keeps a voter") {
  deciding f;
  f.given(assign_roles{orders, {{node_id{1}, learner}, {node_id{2}, learner}}});
  f.assign(all, 3, lost);
  CHECK_FALSE(f.state.nodes.contains(node_id{3}));
  for (const auto& [id, group] : f.state.groups) {
    CHECK(group.desired == peers({1, 2}));
    CHECK(group.possible_voters == ids({1, 2}));
  }
}

TEST_CASE("roles are rejected for unknown nodes and groups, and if no voter would remain") {
  deciding f;
  const role_map nobody{{node_id{1}, none}, {node_id{2}, none}, {node_id{3}, learner}};
  CHECK(f.submit(assign_roles{all, nobody}) == rejection_code::wrong_voter_count);
  CHECK(f.submit(assign_roles{tenant, nobody}) == rejection_code::wrong_voter_count);
  CHECK(f.submit(assign_roles{all, {{node_id{9}, voter}}}) == rejection_code::unknown_node);
  CHECK(f.submit(assign_roles{group_id{5}, nobody}) == rejection_code::unknown_group);
  CHECK(f.submit(assign_roles{orders, {{node_id{3}, lost}}}) == rejection_code::invalid_argument);
}

TEST_CASE("an explicit change keeps only the groups joint that the operator will release") {
  deciding f;
  f.given(assign_roles{all, {{node_id{3}, none}}, true});
  CHECK(f.state.stays_joint(f.group(orders)));
  CHECK_FALSE(f.state.stays_joint(f.group(tenant)));
  CHECK_FALSE(f.state.stays_joint(f.group(directory_group)));
  f.assign(all, 2, learner);
  CHECK_FALSE(f.state.stays_joint(f.group(orders)));
}

TEST_CASE("a fixed group that was founded before a change of the members follows it") {
  deciding f;
  f.assign(all, 3, learner);
  f.given(adopt_group{group_id{9}, "late", peers({1, 2, 3}), {}});
  CHECK(f.group(group_id{9}).desired == peers({1, 2}, {3}));
  CHECK(f.group(group_id{9}).possible_voters == ids({1, 2, 3}));
  CHECK_FALSE(f.group(group_id{9}).is_converged);
}

TEST_CASE("enabling placement ends the roles, and puts every node into each fixed group") {
  deciding f;
  f.assign(orders, 3, none);
  f.given(enable_placement{});
  CHECK_FALSE(f.state.roles);
  CHECK(f.group(orders).desired == peers({1, 2}, {3}));
  CHECK(f.group(invoices).is_converged);
}

}  // namespace troupe::placement::testing::directory_roles_test
