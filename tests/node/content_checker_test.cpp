// Background comparison of replicas' contents.
#include "groups/replicas/content_checker.hpp"

#include <rocksdb/db.h>

#include <atomic>

#include "cluster_fixture.hpp"
#include "codec/group_name.hpp"
#include "groups/replicas/control.hpp"
#include "persistence/database/rocks_pointer.hpp"
#include "tests/actors/actor_fixture.hpp"
#include "tests/actors/memory_disk.hpp"

namespace content_checker_test {

using namespace troupe;
using namespace troupe::testing;

namespace {

groups::replica at(std::uint64_t index, std::uint64_t hash, std::uint64_t copied_at = 0) {
  return {{raft::log_index{index}, raft::term{1}, hash}, raft::log_index{copied_at}};
}

/// What node 1 of three voters has found at entry 7, where its own hash is 1.
groups::collected_hashes with_others(const groups::replica& second, const groups::replica& third) {
  const std::vector nodes{raft::node_id{1}, raft::node_id{2}, raft::node_id{3}};
  return {
      nodes[0], at(7, 1), raft::make_configuration(nodes), {{nodes[1], second}, {nodes[2], third}}};
}

/// For node 1, in a group whose voters are nodes 1 to `voters`.
groups::verdict_on_data verdict_of(const groups::replica& own,
                                   const std::vector<groups::other_replica>& others,
                                   std::uint64_t voters, raft::log_index same_at) {
  groups::collected_hashes found{raft::node_id{1}, own, {}, others};
  for (std::uint64_t id = 1; id <= voters; ++id) found.members.voters.emplace_back(id);
  return groups::weigh(found, same_at);
}

/// A nondeterministic processor: replicas write different data.
class nondeterministic : public counter {
 public:
  std::atomic<bool> is_astray{false};

  reply apply(const command& c, persistence::state_batch& batch) override {
    batch.put("own", is_astray ? "other" : "same");
    return counter::apply(c, batch);
  }
};

/// Changes the state of the group "counter" in the data directory of a stopped node.
void add_stray_key(const std::string& data) {
  persistence::rocks_pointer opened = nullptr;
  REQUIRE(rocksdb::DB::Open({}, data + "/state", &opened).ok());
  const auto db = persistence::take_database(opened);
  const auto keys =
      persistence::state_key({codec::group_id_of("counter"), {}}, persistence::state_space::data);
  REQUIRE(db->Put({}, keys + "stray", "1").ok());
}

/// Node 1 of six. Its groups are on three of them, and its replicas have applied entry 7.
struct checker_rig {
  explicit checker_rig(std::uint64_t other_groups) {
    auto known = std::make_shared<groups::node_facts>();
    known->self = raft::node_id{1};
    known->nodes = std::make_shared<groups::peer_table>(
        std::map<raft::node_id, std::string>{{raft::node_id{1}, "node:1"},
                                             {raft::node_id{2}, "node:2"},
                                             {raft::node_id{3}, "node:3"},
                                             {raft::node_id{4}, "node:4"},
                                             {raft::node_id{5}, "node:5"},
                                             {raft::node_id{6}, "node:6"}},
        codec::known_nodes{});
    for (std::uint64_t n = 2; n <= 6; ++n) links->put(raft::node_id{n}, spawn_link(t, link));
    parts.states = disk.open_states("/states");
    add(entry);
    for (std::uint64_t id = 1; id <= other_groups; ++id) {
      add(std::make_shared<groups::group_entry>("g" + std::to_string(id), raft::group_id{id}));
    }
    parts.facts = known;
    parts.groups = directory;
    parts.links = links;
    checker.emplace(*t.system, parts, [](const auto&, const auto&, const completion& done) {
      done(raft::unexpected(error{error_code::no_leader, "there is no replica actor", {}}));
    });
  }

  void add(const groups::group_entry_ptr& group) {
    const auto members =
        raft::make_configuration({raft::node_id{1}, raft::node_id{2}, raft::node_id{3}});
    const auto state = *parts.states->open_group(group->id(), members);
    REQUIRE(state->begin()->commit({raft::log_index{7}, raft::term{1}, {}}).ok());
    opened.push_back(state);
    group->monitor()->record([&members](actors::replica_facts& f) {
      f.members = members;
      f.is_loading = false;
    });
    directory->put(group);
  }

  memory_disk disk;
  std::shared_ptr<told_link> link = std::make_shared<told_link>();
  std::shared_ptr<groups::local_groups> directory = std::make_shared<groups::local_groups>();
  std::shared_ptr<actors::peer_links> links = std::make_shared<actors::peer_links>();
  groups::group_entry_ptr entry =
      std::make_shared<groups::group_entry>("g", codec::group_id_of("g"));
  test_system t{[](caf::actor_system_config& c) { troupe::groups::register_messages(c); }};
  groups::node_parts parts;
  std::vector<std::shared_ptr<persistence::group_state>> opened;
  std::optional<groups::content_checker> checker;
};

}  // namespace

TEST_CASE("only replicas that have applied the same last entry are compared") {
  const raft::node_id two{2};
  const raft::node_id three{3};
  CHECK(groups::differing(at(7, 1), {{two, at(7, 1)}, {three, at(7, 2)}}) == std::vector{three});
  CHECK(groups::differing(at(7, 1), {{two, at(8, 2)}, {three, at(6, 2)}}).empty());
}

TEST_CASE("a replica is wrong when a majority agrees on different data") {
  const raft::node_id two{2};
  const raft::node_id three{3};
  using verdict = groups::verdict_on_data;
  const raft::log_index never;
  CHECK(verdict_of(at(7, 1), {{two, at(7, 2)}, {three, at(7, 2)}}, 3, never) == verdict::wrong);
  CHECK(verdict_of(at(7, 1), {{two, at(7, 1)}, {three, at(7, 2)}}, 3, never) == verdict::right);
  CHECK(verdict_of(at(7, 1), {{two, at(7, 1)}}, 3, never) == verdict::right);
  // One against one, or two that disagree with each other, proves nothing.
  CHECK(verdict_of(at(7, 1), {{two, at(7, 2)}}, 2, never) == verdict::open);
  CHECK(verdict_of(at(7, 1), {{two, at(7, 2)}, {three, at(7, 3)}}, 3, never) == verdict::open);
  CHECK(verdict_of(at(7, 1), {{two, at(8, 2)}, {three, at(8, 2)}}, 3, never) == verdict::open);
}

TEST_CASE("a copied replica does not count against the others until all have been equal") {
  const raft::node_id two{2};
  const raft::node_id three{3};
  using verdict = groups::verdict_on_data;
  const raft::log_index never;
  // Node 3 got its state from node 2, which may be the wrong one.
  CHECK(verdict_of(at(7, 1), {{two, at(7, 2)}, {three, at(7, 2, 5)}}, 3, never) == verdict::open);
  CHECK(verdict_of(at(7, 2), {{two, at(7, 1)}, {three, at(7, 2, 5)}}, 3, never) == verdict::open);
  CHECK(verdict_of(at(7, 2, 5), {{two, at(7, 1)}, {three, at(7, 2)}}, 3, never) == verdict::open);
  const raft::log_index later{6};
  CHECK(verdict_of(at(7, 1), {{two, at(7, 2)}, {three, at(7, 2, 5)}}, 3, later) == verdict::wrong);
}

TEST_CASE("of many groups, five are compared each second") {
  checker_rig r(98);
  r.t.pass(15s);
  const auto compared = r.link->requests.size() / 2;
  CHECK(compared >= 45);
  CHECK(compared <= 51);
}

TEST_CASE("a replica that was found wrong stays so until a majority agrees with it") {
  groups::group_entry entry("g", codec::group_id_of("g"));
  const auto after = [&](std::uint64_t index, std::uint64_t hash) {
    groups::record_verdict(entry, with_others(at(index, hash), at(index, hash)), {});
    return entry.differs();
  };
  const groups::difference found{raft::log_index{7}, true};
  CHECK(after(7, 2) == found);
  CHECK(groups::held_up(entry) == "g: data differs from the majority at entry 7");
  CHECK(after(8, 2) == found);
  CHECK_FALSE(after(7, 1));
}

TEST_CASE("a node that has lost its data receives it from a replica that is not wrong") {
  const bool is_wrong = GENERATE(false, true);
  groups::group_entry entry("g", codec::group_id_of("g"));
  if (is_wrong) groups::record_verdict(entry, with_others(at(7, 2), at(7, 2)), {});
  auto found = with_others(at(6, 1), at(6, 1));
  found.awaiting_data = found.others.back().node;
  found.others.pop_back();
  groups::record_verdict(entry, found, {});
  CHECK(entry.take_to_heal() == (is_wrong ? raft::node_id{} : found.awaiting_data));
}

TEST_CASE("a lost state is rebuilt from the log or from another node") {
  const bool is_log_cut = GENERATE(false, true);
  cluster c(3, {"counter"}, [](node_options& o) { o.log_entries_kept = 0; });
  const auto lost = c.a_follower();
  auto& other = c.at(lost == raft::node_id{1} ? 2 : 1);
  REQUIRE(eventually([&] { return cluster::group_of(other).level >= codec::oldest_live_level; }));
  for (int i = 0; i < 5; ++i) REQUIRE(other.group("counter").propose("1").get());
  REQUIRE(eventually([&] { return cluster::same_content(other, *c.nodes().at(lost)); }));
  if (is_log_cut) {
    std::promise<error> cut;
    c.nodes().at(lost)->snapshot("counter", [&](const error& e) { cut.set_value(e); });
    REQUIRE(cut.get_future().get().code == error_code::ok);
  }
  c.stop(lost);
  c.lose_state(lost);
  c.start(lost);
  auto& node = *c.nodes().at(lost);
  CHECK(eventually([&] { return cluster::same_content(node, other); }));
  CHECK(eventually([&] { return cluster::reasons_of(node).empty(); }));
  CHECK(text_of(node.group("counter").query("").get()) == "5");
}

TEST_CASE("a wrong replica is rebuilt from the others, whether or not it leads") {
  const bool leads = GENERATE(true, false);
  cluster c(3, {});
  std::map<raft::node_id, std::shared_ptr<nondeterministic>> processors;
  for (auto& [id, n] : c.nodes()) {
    processors[id] = std::make_shared<nondeterministic>();
    REQUIRE(n->add(processors[id]).code == error_code::ok);
  }
  const auto wrong = leads ? c.await_leader() : c.a_follower();
  auto& node = *c.nodes().at(wrong);
  auto& other = c.at(wrong == raft::node_id{1} ? 2 : 1);
  REQUIRE(eventually([&] { return cluster::group_of(node).level >= codec::oldest_live_level; }));
  processors[wrong]->is_astray = true;
  REQUIRE(text_of(other.group("counter").propose("1").get()) == "1");
  REQUIRE(eventually([&] {
    const auto ours = cluster::content_of(node);
    const auto theirs = cluster::content_of(other);
    return ours && theirs && ours->index == theirs->index && ours->hash != theirs->hash;
  }));
  CHECK(eventually([&] { return cluster::same_content(node, other); }));
  CHECK(eventually([&] { return cluster::reasons_of(node).empty(); }));
}

TEST_CASE("when the only two replicas differ, neither is replaced") {
  cluster c(2, {});
  std::map<raft::node_id, std::shared_ptr<nondeterministic>> processors;
  for (auto& [id, n] : c.nodes()) {
    processors[id] = std::make_shared<nondeterministic>();
    REQUIRE(n->add(processors[id]).code == error_code::ok);
  }
  c.await_leader();
  processors[raft::node_id{2}]->is_astray = true;
  REQUIRE(text_of(c.at(1).group("counter").propose("1").get()) == "1");
  const auto finds = [&](std::uint64_t id) {
    const auto differs = c.at(id).inside().groups->find("counter")->differs();
    return differs && !differs->is_ours;
  };
  REQUIRE(eventually([&] { return finds(1) && finds(2); }));
  CHECK_FALSE(cluster::same_content(c.at(1), c.at(2)));
  CHECK(cluster::reasons_of(c.at(1)).empty());
  CHECK(cluster::reasons_of(c.at(2)).empty());
}

TEST_CASE("a value that changes outside apply is found and repaired under steady writes") {
  std::string data;
  cluster c(3, {"counter"}, [&](node_options& o) { data = o.data_directory; });
  const raft::node_id wrong{3};
  REQUIRE(eventually([&] {
    return c.at(1).group("counter").propose("1").get() &&
           cluster::group_of(c.at(3)).level >= codec::oldest_live_level;
  }));
  c.stop(wrong);
  add_stray_key(data);
  const std::jthread writer([group = c.at(1).group("counter")](const std::stop_token& stop) {
    while (!stop.stop_requested()) group.propose("1").wait();
  });
  c.start(wrong);
  const auto replica = c.at(3).inside().groups->find("counter");
  REQUIRE(eventually([&] { return !replica->monitor()->facts().rebuilt_at.is_none(); }));
  CHECK(eventually([&] {
    const auto found = std::make_shared<std::promise<bool>>();
    auto is_equal = found->get_future();
    c.at(2).inside().checker().compare("counter", [found](const groups::comparison_result& r) {
      found->set_value(r && r->are_all_equal());
    });
    return is_equal.get();
  }));
}

TEST_CASE("two replicas that differ stop until the third returns or an operator keeps one") {
  const bool is_kept = GENERATE(false, true);
  std::string data;
  cluster c(3, {"counter"}, [&](node_options& o) { data = o.data_directory; });
  const raft::node_id absent{2};
  const raft::node_id wrong{3};
  REQUIRE(eventually([&] {
    return c.at(1).group("counter").propose("1").get() &&
           cluster::group_of(c.at(3)).level >= codec::oldest_live_level;
  }));
  c.stop(wrong);
  add_stray_key(data);
  c.stop(absent);
  c.start(wrong);
  const auto replica = [&](std::uint64_t id) { return c.at(id).inside().groups->find("counter"); };
  const auto has_stopped = [&](std::uint64_t id) {
    return replica(id)->monitor()->state() == codec::replica_state::no_majority;
  };
  const auto reads = [&](std::uint64_t id) {
    return c.at(id).group("counter").query("").get().has_value();
  };
  REQUIRE(eventually([&] { return has_stopped(1) && has_stopped(3); }));
  CHECK_FALSE(reads(1));
  CHECK_FALSE(reads(3));

  if (is_kept) {
    std::promise<bool> kept;
    c.at(1).inside().backend->control("counter", {codec::control_kind::keep, 1},
                                      [&kept](const result& r) { kept.set_value(r.has_value()); });
    REQUIRE(kept.get_future().get());
  } else {
    c.start(absent);
  }
  REQUIRE(eventually([&] { return !replica(3)->monitor()->facts().rebuilt_at.is_none(); }));
  CHECK(eventually([&] { return reads(1) && reads(3); }));
  CHECK(eventually([&] { return cluster::same_content(c.at(1), c.at(3)); }));
}

TEST_CASE("a group that has stopped polls its members during a pass over many groups") {
  checker_rig r(98);
  r.entry->set_differs(groups::difference{raft::log_index{7}, false, true});
  int polls = 0;
  for (int second = 0; second < 60; ++second) {
    r.t.pass(1s);
    for (const auto& asked : std::exchange(r.link->requests, {})) {
      if (codec::decode_hash_request(asked.request.data.view())->group == r.entry->id()) ++polls;
      asked.done->fail(error_code::no_leader, "the node is down");
    }
  }
  CHECK(polls >= 2 * 10);  // two members, every 5 s
}

}  // namespace content_checker_test
