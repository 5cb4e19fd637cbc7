// What a rescue makes of the directory and the surviving replicas.
#include "backup/rescue_plan.hpp"

#include <catch2/catch.hpp>

#include "cluster/placement/directory/apply.hpp"
#include "cluster/planning/kind_rules.hpp"

namespace troupe::groups::rescue_plan_test {
namespace {

using placement::node_list;
using raft::group_id;
using raft::node_id;

node_list nodes(std::initializer_list<std::uint64_t> ids) {
  node_list list;
  for (const auto id : ids) list.emplace_back(id);
  return list;
}

surviving_replica replica(std::uint64_t node, std::uint64_t group, const std::string& name,
                          node_list voters, std::uint64_t index = 1) {
  return {node_id{node},
          group_id{group},
          name,
          {raft::term{1}, raft::log_index{index}},
          raft::make_configuration(std::move(voters))};
}

/// Nodes 1 to 6, of which 4 to 6 are lost. Shard 0 is on 1, 2, 4, and shard 1 on 4, 5, 6.
struct rescued_directory {
  rescued_directory() {
    for (std::uint64_t id = 1; id <= 6; ++id) {
      apply(placement::register_node{node_id{id}, {id, "", 1, {{"bank", {1, 1}}}}});
    }
    apply(placement::enable_placement{});
    apply(placement::create_app{
        "bank", 1, {{group_id{10}, nodes({1, 2, 4})}, {group_id{11}, nodes({4, 5, 6})}}});
    apply(placement::reset_after_rescue{nodes({4, 5, 6})});
  }
  void apply(const placement::command& command) {
    REQUIRE(placement::apply(state, {{raft::term{1}, raft::log_index{++index}}, 0}, command));
  }
  void reset(const std::vector<surviving_replica>& replicas, const rescue_choices& chosen) {
    for (const auto& command :
         commands_after_rescue(state, find_remains(state, replicas), chosen, nodes({1, 2, 3}),
                               [] { return group_id{99}; })) {
      apply(command);
    }
  }
  [[nodiscard]] node_list voters_of(const std::string& name) const {
    return state.groups.at(state.group_ids.at(name)).desired.voters;
  }

  placement::directory state;
  std::uint64_t index = 0;
};

}  // namespace

TEST_CASE("rescue plan: the newest configuration, less the lost nodes, becomes the placement") {
  rescued_directory d;
  d.reset(
      {replica(1, 10, "bank:0", nodes({1, 2, 4})), replica(3, 10, "bank:0", nodes({2, 3, 4}), 9)},
      {nodes({4, 5, 6})});
  CHECK(d.voters_of("bank:0") == nodes({2, 3}));
}

TEST_CASE("rescue plan: a shard without survivors is recreated only on request") {
  rescued_directory d;
  // Node 1 has a replica that was never added, and node 2 one that the directory has not heard of.
  const std::vector replicas{replica(1, 11, "bank:1", {}), replica(2, 10, "bank:0", nodes({2}))};
  const auto remains = find_remains(d.state, replicas);
  CHECK(remains.without_survivors.size() == 1);
  CHECK(remains.without_survivors.at("bank:1") == nodes({4, 5, 6}));
  d.reset(replicas, {nodes({4, 5, 6})});
  CHECK(d.state.group_ids.at("bank:1") == group_id{11});
  d.reset(replicas, {nodes({4, 5, 6}), {}, {"bank:0", "bank:1"}});
  CHECK(d.state.group_ids.at("bank:0") == group_id{10});
  CHECK(d.state.group_ids.at("bank:1") == group_id{99});
  CHECK(d.voters_of("bank:1") == nodes({1, 2, 3}));
  CHECK(find_remains(d.state, {replica(1, 11, "bank:1", nodes({1}))}).unknown.empty());
}

TEST_CASE("rescue plan: a kind's group that is recreated stays the same tenant for a restore") {
  rescued_directory d;
  d.state.apps.at("bank").shard_count = 0;
  REQUIRE(d.state.is_kind("bank"));
  const auto commands =
      commands_after_rescue(d.state, find_remains(d.state, {}), {nodes({4, 5, 6}), {}, {"bank:1"}},
                            nodes({1, 2, 3}), [] { return group_id{UINT64_MAX}; });
  const auto id = std::get<placement::recreate_shard>(commands.at(0)).replacement.id;
  CHECK(id != group_id{11});
  CHECK(is_same_tenant(id, group_id{11}));
}

TEST_CASE("rescue plan: an unknown group is adopted only on request, and never under a used name") {
  rescued_directory d;
  auto shop = replica(2, 20, "shop", nodes({2, 5}));
  shop.app = {"shop", 1, 3};
  const std::vector replicas{shop, replica(3, 21, "bank:0", nodes({3}))};
  const auto remains = find_remains(d.state, replicas);
  CHECK(remains.unknown.size() == 1);
  d.reset(replicas, {nodes({4, 5, 6})});
  CHECK_FALSE(d.state.apps.contains("shop"));
  d.reset(replicas, {nodes({4, 5, 6}), {"shop", "bank:0"}});
  CHECK(d.state.apps.at("shop").active_version == 3);
  CHECK(d.voters_of("shop") == nodes({2}));
  CHECK(d.state.group_ids.at("bank:0") == group_id{10});
}

}  // namespace troupe::groups::rescue_plan_test
