// The replicas of an app's shards on real nodes: readiness, restarts and the removal of the app.
#include <atomic>

#include "cluster/directory/app_table.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster_fixture.hpp"
#include "groups/processing/processor_host.hpp"
#include "persistence/replica_record.hpp"
#include "placed_cluster.hpp"

namespace troupe::testing::shard_lifecycle_test {
namespace {

using processor_source = std::function<std::shared_ptr<processor>(const std::string& name)>;

std::shared_ptr<processor> plain_counter(const std::string& name) {
  return std::make_shared<counter>(name);
}

error add_shop(node& to, std::uint32_t shards = 2, const processor_source& source = plain_counter) {
  auto make_replica = [shards, source, queries = to.inside().queries](std::uint32_t shard,
                                                                      raft::group_id id) {
    const auto name = codec::shard_group_name("shop", shard, shards);
    return groups::group_spec{name, id, groups::host_maker(source(name), queries)};
  };
  return to.inside().add_app({"shop", shards, {1, 1}, make_replica, nullptr});
}

void start_shop(cluster& nodes) {
  for (auto& [id, n] : nodes.nodes()) REQUIRE(add_shop(*n).code == error_code::ok);
  for (auto& [id, n] : nodes.nodes()) {
    auto& each = *n;
    REQUIRE(eventually([&] { return each.inside().groups->find("shop:1") != nullptr; }));
    REQUIRE(eventually([&] { return cluster::reasons_of(each).empty(); }));
  }
}

std::future<result> propose_to(node& n, const std::string& group, const std::string& command) {
  const auto done = std::make_shared<std::promise<result>>();
  propose_options options;
  options.timeout = patience;
  n.group(group).propose(raft::bytes(std::string(command)), options,
                         [done](result r) { done->set_value(std::move(r)); });
  return done->get_future();
}

/// What this node's replica has applied; empty without one.
std::string sum_on(node& n, const std::string& group) {
  const auto entry = n.inside().groups->find(group);
  if (!entry) return {};
  const auto pinned = n.inside().states->pin(entry->id());
  return pinned ? pinned->records->get("dsum").value_or("0") : "";
}

std::vector<raft::group_id> stored_shards(node& n) {
  std::vector<raft::group_id> ids;
  for (const auto& [id, record] : n.inside().log->replicas()) {
    if (record->created) ids.push_back(id);
  }
  return ids;
}

bool has_reason(node& n, const std::string& prefix) {
  return std::ranges::any_of(cluster::reasons_of(n),
                             [&](const std::string& why) { return why.starts_with(prefix); });
}

/// The groups whose logs may be incomplete, because the data directory is a copy.
std::set<raft::group_id> marked_groups(node& n) {
  return n.inside().facts->nodes->copied().groups;
}

void restart(cluster& nodes, std::uint64_t id) {
  nodes.stop(raft::node_id{id});
  nodes.start(raft::node_id{id});
}

}  // namespace

TEST_CASE("shard lifecycle: a node that is ready runs the shards of the app that it has added") {
  cluster nodes(1, GENERATE(std::vector<std::string>{}, std::vector<std::string>{"counter"}));
  auto& n = nodes.at(1);
  REQUIRE(add_shop(n, 4).code == error_code::ok);
  REQUIRE(eventually([&] { return cluster::reasons_of(n).empty(); }));
  CHECK(stored_shards(n).size() == 4);
  CHECK(cluster::group_of(n, "shop:3").app == "shop");
  CHECK(add_shop(n).code == error_code::duplicate_group);
  CHECK(n.add(plain_counter("shop")).code == error_code::duplicate_group);

  REQUIRE(propose_to(n, "shop:3", "5").get());
  const auto before = n.inside().groups->find("shop:3")->actor();
  actors::kill(*n.inside().registry());
  REQUIRE(eventually([&] {
    const auto now = n.inside().groups->find("shop:3")->actor();
    return now && now->address() != before->address();
  }));
  REQUIRE(propose_to(n, "shop:3", "1").get());
  CHECK(sum_on(n, "shop:3") == "6");

  restart(nodes, 1);
  REQUIRE(add_shop(nodes.at(1), 8).code == error_code::ok);
  const std::string reason =
      "shop: was created with 4 shards, but this program has 8; allow that count";
  CHECK(eventually([&] { return has_reason(nodes.at(1), reason); }));
  CHECK_FALSE(nodes.at(1).inside().groups->find("shop:3"));
}

TEST_CASE("shard lifecycle: a node is ready while it alone has an app that cannot be created") {
  cluster nodes(3);
  REQUIRE(add_shop(nodes.at(1)).code == error_code::ok);
  for (auto& [id, n] : nodes.nodes()) n->finish_adding();
  CHECK(eventually([&] { return cluster::reasons_of(nodes.at(1)).empty(); }));
  CHECK(stored_shards(nodes.at(1)).empty());
}

TEST_CASE("shard lifecycle: stored shards start without a quorum, and do not fail readiness") {
  cluster nodes(3);
  start_shop(nodes);
  REQUIRE(propose_to(nodes.at(1), "shop:1", "5").get());
  REQUIRE(eventually([&] { return sum_on(nodes.at(1), "shop:1") == "5"; }));
  nodes.nodes().clear();

  nodes.start(raft::node_id{1});
  auto& n = nodes.at(1);
  REQUIRE(add_shop(n).code == error_code::ok);
  n.finish_adding();
  REQUIRE(eventually([&] { return sum_on(n, "shop:1") == "5"; }));
  CHECK(cluster::status_of(n).unregistered.empty());
  CHECK(cluster::status_of(n).unaccounted.empty());
  CHECK(eventually([&] { return !has_reason(n, "shop"); }));
  CHECK(has_reason(n, "counter"));
}

TEST_CASE("shard lifecycle: an old copy elects no leader with a voter that has missed the first") {
  namespace fs = std::filesystem;
  const bool is_put_back = GENERATE(false, true);
  cluster nodes(3, {"counter"}, [=](node_options& o) { o.refuses_old_copies = is_put_back; });
  const raft::node_id copied{1};
  REQUIRE(eventually([&] { return nodes.at(1).inside().cluster->snapshot()->nodes.size() == 3; }));
  const auto path = nodes.at(1).inside().options.data_directory;
  nodes.stop(copied);
  fs::copy(path, path + ".old", fs::copy_options::recursive);
  nodes.start(copied);
  nodes.stop(raft::node_id{3});
  for (auto& [id, n] : nodes.nodes()) REQUIRE(add_shop(*n, 1).code == error_code::ok);
  // Until its replica runs, node 2 would forward the proposal, perhaps to the stopped node.
  REQUIRE(eventually([&] { return nodes.at(2).inside().groups->find("shop") != nullptr; }));
  REQUIRE(propose_to(nodes.at(2), "shop", "5").get());

  nodes.stop(copied);
  nodes.wipe(copied);
  fs::rename(path + ".old", path);
  restart(nodes, 2);  // its replica does not run until the app is added
  nodes.start(raft::node_id{3});
  nodes.start(copied);
  if (nodes.at(1).inside().facts->nodes->copied().origin == raft::log_origin::own) {
    WARN("copies cannot be detected on this file system");
    return;
  }
  REQUIRE(add_shop(nodes.at(3), 1).code == error_code::ok);
  for (const bool restarts : {false, true}) {
    CAPTURE(restarts);
    if (restarts) {
      REQUIRE(eventually([&] { return marked_groups(nodes.at(1)).size() <= 1; }));
      restart(nodes, 1);
    }
    REQUIRE(add_shop(nodes.at(1), 1).code == error_code::ok);
    for (const auto id : {1, 3}) {
      auto& n = nodes.at(id);
      REQUIRE(eventually([&] { return n.inside().groups->find("shop") != nullptr; }));
      // Ready once it has a leader, or has had time to find one.
      REQUIRE(eventually([&] { return !has_reason(n, "shop"); }));
      REQUIRE(cluster::group_of(n, "shop").core.last.is_none());
    }
  }
  REQUIRE(add_shop(nodes.at(2), 1).code == error_code::ok);
  CHECK(eventually([&] { return sum_on(nodes.at(1), "shop") == "5"; }));
  CHECK(eventually([&] { return marked_groups(nodes.at(1)).empty(); }));
}

TEST_CASE("shard lifecycle: a shard that moved to a node after its copy is marked as a copy") {
  namespace fs = std::filesystem;
  placed_cluster nodes({});
  const raft::node_id copied{4};
  const auto path = nodes.at(4).inside().options.data_directory;
  nodes.stop(copied);
  fs::copy(path, path + ".old", fs::copy_options::recursive);
  nodes.restart(copied);
  nodes.move("shop", placed_cluster::ids({1, 2, 4}));
  nodes.await_placement("shop", placed_cluster::ids({1, 2, 4}));
  REQUIRE(propose_to(nodes.at(1), "shop", "5").get());
  const std::set shard{nodes.record("shop").id};

  nodes.stop(copied);
  nodes.wipe(copied);
  fs::rename(path + ".old", path);
  nodes.start(copied);  // without the app, so the replica is not created yet
  if (nodes.at(4).inside().facts->nodes->copied().origin == raft::log_origin::own) {
    WARN("copies cannot be detected on this file system");
    return;
  }
  REQUIRE(eventually([&] { return marked_groups(nodes.at(4)) == shard; }));
  restart(nodes, 4);
  CHECK(eventually([&] { return marked_groups(nodes.at(4)) == shard; }));
  nodes.add_app(copied);
  CHECK(eventually([&] { return sum_on(nodes.at(4), "shop") == "5"; }));
  CHECK(eventually([&] { return marked_groups(nodes.at(4)).empty(); }));
}

TEST_CASE("shard lifecycle: an app is created although all nodes run on copies") {
  cluster nodes(3, {"counter"}, [](node_options& o) { o.refuses_old_copies = false; });  // as moved
  std::map<raft::node_id, std::string> paths;
  for (auto& [id, n] : nodes.nodes()) {
    auto& inside = n->inside();
    REQUIRE(eventually([&] { return inside.cluster->snapshot()->nodes.size() == 3; }));
    paths[id] = inside.options.data_directory;
  }
  nodes.nodes().clear();
  for (const auto& [id, path] : paths) {
    std::filesystem::copy(path, path + ".old", std::filesystem::copy_options::recursive);
    nodes.wipe(id);
    std::filesystem::rename(path + ".old", path);
    nodes.start(id);
  }
  start_shop(nodes);
  CHECK(propose_to(nodes.at(1), "shop:1", "5").get());
}

TEST_CASE("shard lifecycle: an app is removed and created again while a node is down") {
  cluster nodes(3);
  start_shop(nodes);
  REQUIRE(propose_to(nodes.at(1), "shop:1", "5").get());
  REQUIRE(eventually([&] { return sum_on(nodes.at(3), "shop:1") == "5"; }));
  const auto removed = stored_shards(nodes.at(3));
  for (const auto id : {1, 2, 3}) {
    restart(nodes, id);
    nodes.at(id).finish_adding();
  }
  REQUIRE(cluster::status_of(nodes.at(1)).unregistered.size() == 2);
  CHECK(cluster::status_of(nodes.at(1)).unregistered.back().stored.name == "shop:1");
  const auto directory = nodes.at(1).inside().cluster;
  REQUIRE(eventually([&] {
    const auto state = directory->snapshot();
    return state->nodes.size() == 3 && std::ranges::all_of(state->nodes, [](const auto& each) {
             return each.second.description.shard_counts.empty();
           });
  }));
  nodes.stop(raft::node_id{3});
  REQUIRE(eventually([&] {
    const auto done = std::make_shared<std::promise<void>>();
    directory->propose(placement::remove_app{"shop"}, {},
                       [done](const auto&) { done->set_value(); });
    done->get_future().get();
    return directory->snapshot()->apps.empty();
  }));
  for (const auto id : {1, 2}) {
    CHECK(eventually([&] { return stored_shards(nodes.at(id)).empty(); }));
    CHECK(cluster::status_of(nodes.at(id)).unregistered.empty());
  }
  start_shop(nodes);
  REQUIRE(propose_to(nodes.at(1), "shop:1", "1").get());

  nodes.start(raft::node_id{3});
  auto& returned = nodes.at(3);
  REQUIRE(add_shop(returned).code == error_code::ok);
  CHECK(eventually([&] { return stored_shards(returned) == stored_shards(nodes.at(1)); }));
  CHECK(eventually([&] { return sum_on(returned, "shop:1") == "1"; }));
  for (const auto id : removed) {
    CHECK_FALSE(returned.inside().log->groups_with_history().contains(id));
    CHECK_FALSE(returned.inside().groups->find(id));
  }
}

TEST_CASE("shard lifecycle: a write that a stopped replica has accepted has an unknown outcome") {
  struct held_counter : counter {
    using counter::counter;
    reply apply(const command& c, persistence::state_batch& batch) override {
      is_applying = true;
      eventually([this] { return is_released.load(); });
      return counter::apply(c, batch);
    }
    std::atomic<bool> is_applying{false};
    std::atomic<bool> is_released{false};
  };
  auto held = std::make_shared<held_counter>("shop");
  cluster nodes(1);
  auto& n = nodes.at(1);
  REQUIRE(add_shop(n, 1, [held](const std::string&) { return held; }).code == error_code::ok);
  REQUIRE(eventually([&] { return cluster::reasons_of(n).empty(); }));
  const auto id = n.inside().groups->find("shop")->id();
  auto written = propose_to(n, "shop", "5");
  REQUIRE(eventually([&] { return held->is_applying.load(); }));

  std::promise<bool> stopped;
  actors::send(*n.inside().registry(),
               groups::stop_group{id, std::make_shared<actors::promise>(
                                          [&](const result& r) { stopped.set_value(bool(r)); },
                                          error{error_code::shutting_down, {}, {}})});
  CHECK(stopped.get_future().get());
  held->is_released = true;
  const auto outcome = written.get();
  REQUIRE_FALSE(outcome);
  CHECK(outcome.error().code == error_code::outcome_unknown);
  CHECK_FALSE(n.inside().groups->find("shop"));
  CHECK_FALSE(n.inside().groups->find(id));
}

}  // namespace troupe::testing::shard_lifecycle_test
