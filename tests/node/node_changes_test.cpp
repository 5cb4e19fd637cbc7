// What a program without HTTP does through troupe::node: watch, add, remove and replace nodes.
#include <mutex>

#include "cluster/directory/cluster_directory.hpp"
#include "cluster_fixture.hpp"
#include "troupe/session.hpp"

namespace node_changes_test {

using namespace troupe;
using namespace troupe::testing;
using namespace std::chrono_literals;
using raft::node_id;

namespace {

/// What watch_nodes() has reported about each node, as "+" and "-".
class reported_changes {
 public:
  explicit reported_changes(node& watching) {
    watching.watch_nodes([shared = shared_](node_id id, bool is_reachable) {
      const std::lock_guard lock(shared->guard);
      shared->changes[id] += is_reachable ? '+' : '-';
    });
  }
  [[nodiscard]] std::string of(std::uint64_t id) const {
    const std::lock_guard lock(shared_->guard);
    return shared_->changes[node_id{id}];
  }

 private:
  struct state {
    std::mutex guard;
    std::map<node_id, std::string> changes;
  };
  std::shared_ptr<state> shared_ = std::make_shared<state>();
};

std::vector<node_id> reachable_from(node& asked) {
  std::vector<node_id> ids;
  const auto status = cluster::status_of(asked);
  // Released programs may bind both fields like this, so the struct cannot get a third.
  for (const auto& [id, address] : status.members) {
    if (std::ranges::count(status.unreachable, id) == 0) ids.push_back(id);
  }
  return ids;
}

std::vector<node_id> nodes_numbered(std::initializer_list<std::uint64_t> numbers) {
  std::vector<node_id> ids;
  for (const auto number : numbers) ids.emplace_back(number);
  return ids;
}

void add_to_sum(cluster& c, const std::string& number) {
  const auto opened = session::open(c.at(1).group("counter"), {.timeout = patience}).get();
  REQUIRE(opened);
  REQUIRE(opened->propose(number, {.timeout = patience}).get());
}

bool has_sum(node& asked, const std::string& sum) {
  return eventually([&] {
    return text_of(asked.group("counter").query("", {1s, consistency::local}).get()) == sum;
  });
}

}  // namespace

TEST_CASE("a program learns that a node has become unreachable, and that it is back") {
  cluster c(3);
  REQUIRE(eventually([&] { return reachable_from(c.at(1)) == nodes_numbered({1, 2, 3}); }));
  const reported_changes changes(c.at(1));
  REQUIRE(eventually([&] { return changes.of(3) == "+"; }));
  c.stop(node_id{3});
  REQUIRE(eventually([&] { return changes.of(3) == "+-"; }));
  CHECK(reachable_from(c.at(1)) == nodes_numbered({1, 2}));

  const reported_changes later(c.at(2));
  REQUIRE(eventually([&] { return later.of(3).ends_with('-'); }));
  c.start(node_id{3});
  REQUIRE(eventually([&] { return changes.of(3) == "+-+"; }));
  CHECK(changes.of(2) == "+");
  CHECK(changes.of(1).empty());
}

TEST_CASE("invalid options, an invalid address and the removal of the only node are rejected") {
  cluster c(1);
  auto& only = c.at(1);
  add_to_sum(c, "1");
  CHECK(only.add_node(node_id{2}, "no port").get().code == error_code::invalid_argument);
  CHECK(only.remove_node(node_id{1}).get().code == error_code::invalid_argument);
  CHECK(only.enable_placement({.replicas = 4}).get().code == error_code::invalid_argument);
  CHECK(only.enable_placement({.repair_after = -1s}).get().code == error_code::invalid_argument);
  CHECK(only.enable_placement().get().code == error_code::ok);
  CHECK(only.add_node(node_id{2}, "no port").get().code == error_code::invalid_argument);
}

TEST_CASE("a program enables placement as it starts, adds a node and removes a lost one") {
  cluster c(3);
  REQUIRE(c.at(1).enable_placement().get().code == error_code::ok);
  add_to_sum(c, "7");
  const auto added = c.start_another();
  REQUIRE(c.at(2).add_node(added, c.members().at(added)).get().code == error_code::ok);
  c.stop(node_id{3});
  const auto removed = c.at(1).remove_node(node_id{3}).get();
  INFO(removed);
  REQUIRE(removed.code == error_code::ok);
  CHECK(cluster::group_of(c.at(1)).core.peers.voters == nodes_numbered({1, 2, 4}));
  CHECK(has_sum(c.at(4), "7"));
  CHECK(c.at(1).remove_node(node_id{3}).get().code == error_code::ok);
}

TEST_CASE("a removal that no other node can make up for says so, and changes nothing") {
  cluster c(3, {"counter"}, keep_leaders);
  REQUIRE(c.at(1).enable_placement().get().code == error_code::ok);
  add_to_sum(c, "1");
  const auto why = c.at(1).remove_node(node_id{3}, 1s).get();
  CHECK(why.code == error_code::change_pending);
  CHECK_THAT(why.message, Catch::Contains("add a node"));
  CHECK_FALSE(c.at(1).inside().cluster->snapshot()->nodes.at(node_id{3}).is_draining);
}

TEST_CASE("a group that no node runs prevents a removal, unless it is abandoned") {
  std::set<std::string> abandoned;
  cluster c(3, {"counter"}, [&](node_options& o) { o.abandoned = abandoned; });
  for (auto& [id, each] : c.nodes()) {
    REQUIRE(each->add(std::make_shared<counter>("old")).code == error_code::ok);
  }
  REQUIRE(c.at(1).group("old").propose("1").get());
  REQUIRE(eventually([&] { return cluster::same_content(c.at(1), c.at(2), "old"); }));
  REQUIRE(c.at(1).enable_placement().get().code == error_code::ok);
  const auto restart = [&](node_id id) {
    c.stop(id);
    c.start(id);
    c.at(id.value()).finish_adding();
  };
  for (const auto& [id, address] : c.members()) restart(id);
  // No other node could take its replicas, so the removal does not begin in any case.
  const auto removal = [&] { return c.at(1).remove_node(node_id{3}, 1s).get(); };
  REQUIRE(eventually([&] { return removal().code == error_code::refused; }));
  CHECK_THAT(removal().message, Catch::Contains("no node runs old"));

  abandoned = {"old"};
  restart(node_id{1});
  CHECK(eventually([&] { return removal().message.find("add a node") != std::string::npos; }));
}

TEST_CASE("a program replaces a node that has lost its disk") {
  cluster c(3);
  if (GENERATE(false, true)) REQUIRE(c.at(1).enable_placement().get().code == error_code::ok);
  add_to_sum(c, "7");
  c.stop(node_id{3});
  c.wipe(node_id{3});
  const auto replaced = c.at(1).replace_node(node_id{3}).get();
  INFO(replaced);
  REQUIRE(replaced.code == error_code::ok);
  c.start(node_id{3});
  CHECK(has_sum(c.at(3), "7"));
  CHECK(eventually([&] { return cluster::group_of(c.at(1)).core.peers.is_voter(node_id{3}); }));
}

TEST_CASE("a program replaces a node that has connected, but lost its disk before it registered") {
  cluster c(3);
  REQUIRE(c.at(1).enable_placement().get().code == error_code::ok);
  add_to_sum(c, "7");
  const auto added = c.start_another();
  c.stop(added);
  c.wipe(added);
  REQUIRE(c.at(1).add_node(added, c.members().at(added)).get().code == error_code::ok);
  // Only node 2 has seen the first disk, and the request goes through node 1.
  auto& peers = *c.at(2).inside().facts->nodes;
  REQUIRE(eventually([&] { return !peers.meet(added, 12345, {}); }));

  REQUIRE(c.at(1).replace_node(added).get().code == error_code::ok);
  c.start(added);
  CHECK(has_sum(c.at(4), "7"));
  CHECK(eventually([&] { return peers.is_connected(added); }));
}

TEST_CASE("a change of nodes in progress ends when its node stops") {
  cluster c(3);
  REQUIRE(c.at(1).enable_placement().get().code == error_code::ok);
  auto pending = c.at(1).remove_node(node_id{3}, 1h);
  c.stop(node_id{1});
  CHECK(pending.get().code == error_code::shutting_down);
}

TEST_CASE("the first sessions of two clusters have different IDs, so a restore cannot mix them") {
  const auto first_session = [] {
    cluster c(1);
    return session::open(c.at(1).group("counter"), {.timeout = patience}).get().value().id();
  };
  const auto one = first_session();
  const auto other = first_session();
  CHECK(std::max(one, other) - std::min(one, other) > 1'000'000);
}

TEST_CASE("leaders return to the node with the highest election priority after it restarts") {
  std::vector<std::string> names;
  for (char last = 'a'; last < 'm'; ++last) names.push_back(std::string("group-") + last);
  cluster c(3, names, [](node_options& o) { o.election_priority = o.id == node_id{1} ? 4 : 3; });
  const auto led_by_first = [&] {
    return std::ranges::count_if(names, [&](auto& name) { return c.leader(name) == node_id{1}; });
  };
  for (const auto& name : names) c.await_leader(name);
  c.stop(node_id{1});
  for (const auto& name : names) c.await_leader(name);
  c.start(node_id{1});
  CHECK(eventually([&] { return led_by_first() == std::ssize(names); }));
}

}  // namespace node_changes_test
