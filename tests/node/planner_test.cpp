// The planner, the node reports and the directory's gate, on real nodes in one process.
#include <atomic>

#include "cluster/directory/app_table.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/placement/format/entries.hpp"
#include "cluster/planning/node_reports.hpp"
#include "cluster_fixture.hpp"
#include "groups/processing/processor_host.hpp"
#include "troupe/client.hpp"

namespace planner_test {

using namespace troupe;
using namespace troupe::testing;

namespace {

void add_shop(node& n, std::uint32_t last_version = 1) {
  auto make_replica = [queries = n.inside().queries](std::uint32_t shard, raft::group_id id) {
    const auto name = codec::shard_group_name("shop", shard, 2);
    return groups::group_spec{name, id,
                              groups::host_maker(std::make_shared<counter>(name), queries)};
  };
  REQUIRE(n.inside().add_app({"shop", 2, {1, last_version}, make_replica, nullptr}).code ==
          error_code::ok);
}

placement::directory directory_on(node& n) {
  return *n.inside().cluster->snapshot();
}

void await_directory(cluster& c) {
  for (auto& [id, n] : c.nodes()) {
    REQUIRE(eventually([&on = *n] {
      const auto state = directory_on(on);
      return state.group_ids.contains("counter") &&
             state.groups.contains(placement::directory_group);
    }));
  }
}

raft::node_id await_planner(cluster& c) {
  raft::node_id found;
  REQUIRE(eventually([&] {
    for (auto& [id, n] : c.nodes()) {
      if (n->inside().cluster->leading_term()) found = id;
    }
    return !found.is_none();
  }));
  return found;
}

placement::cluster_reports reports_at(node& n) {
  const auto done = std::make_shared<std::promise<placement::cluster_reports>>();
  groups::collect_reports(n.inside(), *n.inside().others,
                          [done](auto reports) { done->set_value(std::move(reports)); });
  return done->get_future().get();
}

bool shop_serves(node& n) {
  return eventually([&] { return n.group("shop:1").propose("1").get().has_value(); });
}

}  // namespace

TEST_CASE("an app is created without the planner's node, which can use it after it returns") {
  cluster c(3);
  await_directory(c);
  const auto away = await_planner(c);
  c.stop(away);
  for (auto& [id, n] : c.nodes()) add_shop(*n);
  auto& other = *c.nodes().begin()->second;
  CHECK(shop_serves(other));

  c.start(away);
  add_shop(*c.nodes().at(away));
  c.stop(c.nodes().begin()->first == away ? c.nodes().rbegin()->first : c.nodes().begin()->first);
  CHECK(shop_serves(*c.nodes().at(away)));
}

TEST_CASE("the planner activates a version that all nodes have") {
  cluster c(3);
  await_directory(c);
  for (auto& [id, n] : c.nodes()) add_shop(*n, id.value() == 3 ? 1 : 2);
  REQUIRE(eventually([&] { return directory_on(c.at(1)).apps.contains("shop"); }));
  c.stop(raft::node_id{3});
  c.start(raft::node_id{3});
  add_shop(c.at(3), 2);
  CHECK(eventually([&] { return directory_on(c.at(1)).apps.at("shop").active_version == 2; }));
}

TEST_CASE("the planner asks for reports of groups only once placement is enabled") {
  const auto requests = std::make_shared<std::atomic<int>>(0);
  cluster c(3);
  for (auto& [id, n] : c.nodes()) {
    n->inside().others->serve("#report", [requests](const raft::bytes& asked, const auto& done) {
      // With this letter, it asks only which leaders a node wants.
      if (!asked.view().contains('b')) ++*requests;
      done(response{});
    });
    add_shop(*n);
  }
  REQUIRE(shop_serves(c.at(1)));
  CHECK(*requests == 0);
  CHECK(eventually([&] {
    const auto done = std::make_shared<std::promise<void>>();
    c.at(1).inside().cluster->propose(placement::enable_placement{}, std::nullopt,
                                      [done](const auto&) { done->set_value(); });
    done->get_future().get();
    return *requests > 0;
  }));
}

TEST_CASE("reports leave an idle group quiescent, and show a stopped node as unreachable") {
  cluster c(3, {"counter"}, [](node_options& o) { o.quiesce_after = std::chrono::seconds{1}; });
  await_directory(c);
  const auto id = codec::group_id_of("counter");
  const auto is_quiescent = [&] {
    return cluster::group_of(*c.nodes().at(c.await_leader())).core.quiesced;
  };
  REQUIRE(eventually([&] { return c.at(1).group("counter").propose("1").get().has_value(); }));
  // If reports woke the group, it would never be idle for a second.
  CHECK(eventually([&] {
    auto reports = reports_at(c.at(1));
    return is_quiescent() && reports.groups[id].caught_up.size() == 3 && reports.nodes.size() == 3;
  }));

  const raft::node_id stopped{3};
  c.stop(stopped);
  CHECK(eventually([&] {
    auto reports = reports_at(c.at(1));
    const auto& second = reports.nodes[raft::node_id{2}];
    return second.unreachable == std::vector{stopped} && second.free_bytes > 0 &&
           reports.groups[id].caught_up == std::vector{raft::node_id{1}, raft::node_id{2}};
  }));
}

TEST_CASE("a native client can neither change nor read the directory, nor ask for a report") {
  cluster c(3);
  await_directory(c);
  client_options options;
  for (const auto& [id, address] : c.members()) options.endpoints.push_back(address);
  const auto connected = client::connect(options);
  REQUIRE(connected);
  const auto directory = (*connected)->group(std::string(codec::directory_group_name));
  propose_options patient;
  patient.timeout = patience;
  const auto changed =
      directory.propose(placement::encode_entry(0, placement::enable_placement{}), patient).get();
  REQUIRE_FALSE(changed);
  CHECK(changed.error().code == error_code::refused);
  CHECK_FALSE(directory.query("").get());
  CHECK_FALSE((*connected)->group("#report").query("", {patience, consistency::local}).get());
  CHECK(c.at(1).inside().cluster->mode() == placement::placement_mode::every_node);
}

}  // namespace planner_test
