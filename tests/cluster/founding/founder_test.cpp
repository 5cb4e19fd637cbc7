#include "cluster/founding/founder.hpp"

#include <catch2/catch.hpp>

#include "cluster/founding/founding_file.hpp"
#include "cluster/founding/founding_messages.hpp"
#include "persistence/group_foundings.hpp"
#include "persistence/memory_state.hpp"
#include "persistence/wording.hpp"

namespace founder_test {

using namespace troupe;
using groups::obstacle;
using raft::group_id;
using raft::node_id;

namespace {

using ids = std::vector<std::uint64_t>;

constexpr group_id first{20};
constexpr group_id added{10};
constexpr group_id the_directory{1};

std::vector<node_id> nodes_of(const ids& numbers) {
  return {numbers.begin(), numbers.end()};
}

raft::configuration voters(const ids& numbers) {
  return raft::make_configuration(nodes_of(numbers));
}

/// Founders that exchange their states without loss, unless a test leaves one out.
class founders {
 public:
  void start(std::uint64_t id, const ids& listed, codec::founding_state stored = {}) {
    const auto storage = stored.groups.empty() ? ++last_storage_ : storage_ids_.at(node_id{id});
    storage_ids_[node_id{id}] = storage;
    nodes_.insert_or_assign(
        id, groups::founder(node_id{id}, storage, std::move(stored), the_directory));
    inputs[id] = {nodes_of(listed), false, {}, {}};
    at(id).registered(first);
  }
  void restart(std::uint64_t id, const ids& listed) {
    start(id, listed, groups::durable_part(at(id).state()));
  }
  void found_cluster(const ids& all) {
    for (const auto id : all) start(id, all);
    exchange(all);
  }
  void set_anchor(const ids& on, const ids& members, std::uint64_t index) {
    for (const auto id : on) {
      inputs[id].anchor = {
          .peers = voters(members), .index = raft::log_index{index}, .leads = id == on.front()};
    }
  }
  codec::founding_state step(std::uint64_t id) {
    inputs[id].storage_ids = storage_ids_;
    inputs[id].storage_ids.erase(node_id{id});
    return at(id).step(inputs[id]);
  }
  void send(std::uint64_t from, std::uint64_t to) {
    at(to).receive(node_id{from}, at(from).state());
  }
  void exchange(const ids& among, int rounds = 5) {
    for (int round = 0; round < rounds; ++round) {
      for (const auto id : among) at(id).committed(step(id));
      for (const auto from : among) {
        for (const auto to : among) {
          if (from != to) send(from, to);
        }
      }
    }
  }
  groups::founder& at(std::uint64_t id) { return nodes_.at(id); }
  raft::configuration initial(std::uint64_t id, group_id group = first) {
    return at(id).start_of(group).initial;
  }

  std::map<std::uint64_t, groups::founding_inputs> inputs;

 private:
  std::map<std::uint64_t, groups::founder> nodes_;
  std::map<node_id, std::uint64_t> storage_ids_;
  std::uint64_t last_storage_ = 100;
};

}  // namespace

TEST_CASE("a cluster is founded only when every listed node confirms the same list") {
  founders c;
  c.start(1, {1, 2, 3});
  c.start(2, {1, 2, 3});
  c.exchange({1, 2});
  CHECK(c.initial(1) == voters({}));
  c.start(3, {1, 2, 3, 4});
  c.exchange({1, 2, 3});
  CHECK(c.initial(1) == voters({}));
  CHECK(c.at(1).obstacles().at(node_id{3}) == obstacle::other_members);
  c.start(3, {1, 2, 3});
  c.exchange({1, 2, 3});
  for (const auto id : ids{1, 2, 3}) {
    CHECK(c.at(id).start_of(first) == groups::replica_start{voters({1, 2, 3}), false, false, true});
  }
}

TEST_CASE("a founder that restarts after confirming joins, and one with a new disk does not") {
  founders c;
  for (const auto id : ids{1, 2, 3}) c.start(id, {1, 2, 3});
  c.exchange({1, 2, 3}, 2);
  c.step(1);
  REQUIRE(c.initial(1) == voters({1, 2, 3}));
  REQUIRE(c.initial(3) == voters({}));
  c.restart(3, {});
  c.start(2, {1, 2, 3});
  c.exchange({1, 2, 3});
  CHECK(c.initial(3) == voters({1, 2, 3}));
  CHECK(c.initial(2) == voters({}));
}

TEST_CASE("empty nodes that reach a node with history do not found its groups again") {
  founders c;
  c.found_cluster({1});
  for (const auto id : ids{2, 3}) {
    c.start(id, {1, 2, 3});
    c.inputs[id].may_skip = true;
  }
  c.exchange({1, 2, 3});
  for (const auto id : ids{2, 3}) c.at(id).unreachable(node_id{1});
  c.exchange({2, 3});
  CHECK(c.initial(2) == voters({}));
  CHECK(c.initial(3) == voters({}));
}

TEST_CASE("begin_incomplete skips only a node that does not respond") {
  founders c;
  c.start(2, {1, 2, 3});
  c.start(3, {1, 2, 3});
  c.inputs[2].may_skip = true;
  SECTION("a skipped node joins by itself, and may have lost entries") {
    for (const auto id : ids{2, 3}) c.at(id).unreachable(node_id{1});
    c.exchange({2, 3});
    CHECK(c.initial(3) == voters({1, 2, 3}));
    c.start(1, {1, 2, 3});
    c.exchange({1, 2, 3});
    CHECK(c.at(1).start_of(first) == groups::replica_start{voters({1, 2, 3}), true, true, false});
  }
  SECTION("not one that rejects") {
    for (const auto id : ids{2, 3}) c.at(id).rejected(node_id{1}, false);
    c.exchange({2, 3});
    CHECK(c.initial(2) == voters({}));
  }
  SECTION("not one that once rejected with data, even after a restart") {
    for (const auto id : ids{2, 3}) {
      c.at(id).rejected(node_id{1}, true);
      c.restart(id, {1, 2, 3});
      c.inputs[id].may_skip = true;
      c.at(id).unreachable(node_id{1});
    }
    c.exchange({2, 3});
    CHECK(c.initial(2) == voters({}));
  }
  SECTION("not a majority") {
    for (const auto id : ids{1, 3}) c.at(2).unreachable(node_id{id});
    c.exchange({2});
    CHECK(c.initial(2) == voters({}));
  }
}

TEST_CASE("a node that an unlisted node with data has contacted founds no cluster") {
  founders c;
  c.start(1, {1});
  c.at(1).rejected(node_id{2}, true);
  c.exchange({1});
  CHECK(c.initial(1) == voters({}));
}

TEST_CASE("a node that lost its count of removals is not in conflict with the same lineage") {
  const codec::group_record lost{.founded = codec::founding{}, .lineage = 5, .is_held = true};
  auto kept = lost;
  kept.removals = 1;
  CHECK_FALSE(groups::are_different_foundings(lost, kept));
  kept.lineage = 0;
  CHECK(groups::are_different_foundings(lost, kept));
}

TEST_CASE("the log suggests --begin-incomplete only if every obstacle is an unreachable node") {
  const persistence::server_wording as_trouped;
  const auto suggests = [](obstacle second) {
    const auto text =
        groups::why_no_new_cluster({{node_id{1}, obstacle::unreachable}, {node_id{2}, second}}, {});
    return text.find("--begin-incomplete") != std::string::npos;
  };
  CHECK(suggests(obstacle::unreachable));
  CHECK_FALSE(suggests(GENERATE(obstacle::no_report, obstacle::rejection, obstacle::has_history,
                                obstacle::other_members)));
}

TEST_CASE("a new group gets the anchor's members once all have its processor, whatever the flags") {
  founders c;
  c.found_cluster({1});
  c.start(2, {});
  c.start(3, {1, 3});
  c.set_anchor({1, 2, 3}, {1, 2, 3}, 9);
  c.at(1).registered(added);
  c.at(2).registered(added);
  c.exchange({1, 2, 3});
  CHECK(c.initial(1, added) == voters({}));
  CHECK(c.at(1).without_processor(added) == nodes_of({3}));
  c.at(3).registered(added);
  c.exchange({1, 2, 3});
  for (const auto id : ids{1, 2, 3}) CHECK(c.initial(id, added) == voters({1, 2, 3}));
  CHECK(c.at(1).without_processor(added).empty());
  CHECK(c.at(1).anchor() == first);
}

TEST_CASE("an initial group does not count for readiness while a peer runs without it") {
  founders c;
  for (const auto id : ids{1, 2}) {
    c.start(id, {1, 2});
    c.at(id).registered(added);
  }
  c.exchange({1, 2});
  REQUIRE(c.initial(1, added) == voters({1, 2}));
  c.restart(2, {1, 2});
  c.exchange({1, 2});
  CHECK(c.at(1).without_processor(added) == nodes_of({2}));
  CHECK(c.at(1).without_processor(first).empty());
}

TEST_CASE("a founding that a removed node may have completed is carried over") {
  founders c;
  c.found_cluster({1, 2, 3});
  // Node 3 has stored a confirmation, from before the anchor's leader decided by an entry.
  auto stored = groups::durable_part(c.at(3).state());
  const auto all = stored.groups.at(first).founded.value().members;
  stored.groups[added].confirmed = codec::confirmation{
      {1, first, raft::log_index{5}, false, groups::initial_members_of(voters({1, 2, 3}))},
      {all, 1, true}};
  c.start(3, {1, 2, 3}, stored);
  for (const auto id : ids{2, 3}) c.at(id).registered(added);
  c.set_anchor({2, 3}, {2, 3}, 8);
  c.exchange({2, 3});
  CHECK(c.initial(3, added) == voters({1, 2, 3}));
}

TEST_CASE("the anchor's leader founds a group while a minority is down") {
  founders c;
  c.found_cluster({1, 2, 3});
  c.set_anchor({1, 2}, {1, 2, 3}, 5);
  for (const auto id : ids{1, 2}) c.at(id).registered(added);
  c.exchange({1, 2});
  CHECK(c.step(1).groups.empty());
  for (const auto id : ids{1, 2}) c.at(id).unreachable(node_id{3});
  CHECK(c.step(2).groups.empty());
  const auto entry = c.step(1);
  CHECK(c.initial(1, added) == voters({}));
  c.at(1).committed(entry);
  CHECK(c.initial(1, added) == voters({1, 2, 3}));
}

TEST_CASE("of two founding entries for one group the first counts, until the group is removed") {
  const auto entry = [](std::uint32_t removals, const ids& members) {
    codec::founding_state state;
    state.groups[added] = {removals, codec::founding{groups::initial_members_of(voters(members))}};
    return state;
  };
  persistence::memory_state state(voters({1}));
  const auto batch = state.begin();
  const auto apply = [&](const codec::founding_state& e) {
    persistence::record_foundings(batch->own(), codec::encode_founding_state(e));
    return persistence::foundings_in(batch->own());
  };
  CHECK(apply(entry(0, {1})) == entry(0, {1}));
  CHECK(apply(entry(0, {1, 2})) == entry(0, {1}));
  CHECK(apply(entry(1, {1, 2})) == entry(1, {1, 2}));
}

TEST_CASE("a group that has founded the directory ignores later founding entries") {
  persistence::memory_state state(voters({1}));
  const auto batch = state.begin();
  for (const auto group : {the_directory, added}) {
    codec::founding_state entry;
    entry.groups[group].founded = codec::founding{groups::initial_members_of(voters({1}))};
    persistence::record_foundings(batch->own(), codec::encode_founding_state(entry));
  }
  const auto recorded = persistence::foundings_in(batch->own()).groups;
  CHECK(recorded.contains(the_directory));
  CHECK_FALSE(recorded.contains(added));
}

TEST_CASE("a new cluster founds the directory with its first groups, also if a node is skipped") {
  const bool is_skipped = GENERATE(false, true);
  const auto running = is_skipped ? ids{1, 2} : ids{1, 2, 3};
  founders c;
  for (const auto id : running) {
    c.start(id, {1, 2, 3});
    c.at(id).registered(the_directory);
    c.at(id).unreachable(node_id{3});
    c.inputs[id].may_skip = is_skipped;
  }
  c.exchange(running);
  CHECK(c.initial(1) == voters({1, 2, 3}));
  CHECK(c.initial(1, the_directory) == voters({1, 2, 3}));
  CHECK(c.at(1).state().is_complete);  // so later groups do not wait for node 3
}

TEST_CASE("an existing cluster founds the directory by an entry, and makes it the anchor") {
  founders c;
  c.found_cluster({1, 2, 3});
  for (const auto id : ids{1, 2, 3}) c.at(id).registered(the_directory);
  c.exchange({1, 2, 3});
  CHECK_FALSE(groups::durable_part(c.at(1).state()).groups.contains(the_directory));

  c.set_anchor({1, 2}, {1, 2, 3}, 5);
  c.at(1).unreachable(node_id{3});
  c.exchange({1, 2});
  CHECK(c.initial(1, the_directory) == voters({1, 2, 3}));
  CHECK(c.at(1).anchor() == the_directory);
}

TEST_CASE("a removed group is founded again with the current members") {
  founders c;
  c.found_cluster({1, 2});
  c.set_anchor({1, 2}, {1, 2}, 5);
  for (const auto id : ids{1, 2}) c.at(id).registered(added);
  c.exchange({1, 2});
  c.at(1).removed(added);
  c.exchange({1, 2});
  CHECK(c.at(1).conflicts_with(node_id{2}).empty());
  c.at(2).removed(added);
  c.set_anchor({1}, {1}, 9);
  c.at(1).registered(added);
  c.exchange({1, 2});
  CHECK(c.initial(1, added) == voters({1}));
}

TEST_CASE("without any registered older group, the known nodes found a new one") {
  founders c;
  c.found_cluster({1, 2});
  for (const auto id : ids{1, 2}) {
    c.at(id) = groups::founder(node_id{id}, 100 + id, c.at(id).state());
    c.inputs[id].listed = nodes_of({id});
    c.at(id).registered(added);
  }
  c.exchange({1, 2});
  CHECK(c.initial(1, added) == voters({1, 2}));
}

TEST_CASE("replicas that were founded separately are in conflict, and keep their foundings") {
  founders c;
  c.found_cluster({1});
  c.found_cluster({2});
  c.exchange({1, 2});
  CHECK(c.at(1).conflicts_with(node_id{2}) == std::set{first});
  CHECK(c.initial(2) == voters({2}));
}

TEST_CASE("replicas of an earlier release differ only if their lineages do") {
  codec::group_record a{.founded = codec::founding{groups::initial_members_of(voters({1}))},
                        .is_held = true};
  auto b = a;
  b.founded = codec::founding{groups::initial_members_of(voters({1, 2}))};
  a.lineage = 5;
  CHECK_FALSE(groups::are_different_foundings(a, b));
  b.lineage = 6;
  CHECK(groups::are_different_foundings(a, b));
}

}  // namespace founder_test
