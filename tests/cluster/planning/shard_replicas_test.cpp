// Creating and deleting the replicas of shards, on real stores and a directory that the test
// writes.
#include "cluster/planning/shard_replicas.hpp"

#include <catch2/catch.hpp>

#include "tests/persistence/fault_env.hpp"
#include "tests/persistence/snapshot_fixture.hpp"

namespace troupe::groups::shard_replicas_test {
namespace {

using persistence::voters_of;
using raft::group_id;
using raft::log_index;
using raft::term;

constexpr raft::node_id self{1};
constexpr std::uint64_t storage_id = 77;
constexpr group_id first{10};
constexpr group_id second{11};
constexpr raft::hard_state last_vote{term{5}, raft::node_id{2}};
constexpr raft::log_position removal{term{4}, log_index{30}};

placement::generation at(std::uint64_t index) {
  return {term{1}, log_index{index}};
}

struct fake_host : replica_host {
  placement::directory state;
  bool has_app = true;
  bool can_stop = true;
  std::map<std::string, group_id> running;
  std::size_t writes = 0;
  group_ids copies;
  group_ids awaited;
  std::vector<group_id> starts;

  void read_directory(const std::function<void(const placement::directory&)>& reader) override {
    reader(state);
  }
  bool supports(const persistence::replica_record&) override { return has_app; }
  persistence::status raise_level() override {
    ++writes;
    return {};
  }
  bool start(group_id id, const persistence::replica_record& shard) override {
    starts.push_back(id);
    return running.emplace(shard.name(), id).second;
  }
  group_ids take_awaited() override { return std::exchange(awaited, {}); }
  bool stop(const group_ids& ids) override {
    if (can_stop) std::erase_if(running, [&](const auto& r) { return ids.contains(r.second); });
    return can_stop;
  }
  void erased(group_id id) override { copies.erase(id); }
  bool has_unknown_shards() override { return copies.contains(unknown_shards); }
  void resolve_unknown_shards(const group_ids& ids) override { copies = ids; }
};

/// Node 1, with the app `shop` of two shards.
struct shard_node {
  persistence::fault_env disk;
  persistence::scratch_directory scratch;
  std::shared_ptr<fake_host> host = std::make_shared<fake_host>();
  placement::directory& state = host->state;
  std::shared_ptr<persistence::log_store> log;
  std::shared_ptr<persistence::state_store> states;
  std::optional<shard_replicas> replicas;

  shard_node() {
    state.nodes[self].description.storage_id = storage_id;
    create_app(first, at(1));
    restart();
  }

  void close() {
    replicas.reset();
    log.reset();
    states.reset();
    host->running.clear();
  }
  void restart() {
    close();
    auto opened_log = persistence::log_store::open({scratch.path() + "/log", 1U << 20U, &disk});
    auto opened_states =
        persistence::state_store::open({scratch.path() + "/state", 1U << 20U, 1U << 20U, &disk});
    REQUIRE((opened_log && opened_states));
    log = *std::move(opened_log);
    states = *std::move(opened_states);
    replicas.emplace(shard_replicas::parts{self, storage_id, log, states, host});
  }

  /// As the keeper does with a directory that has a quorum.
  shard_replicas::outcome settle() {
    auto next = replicas->settle(replicas->all(), {});
    return next.to_read.empty() ? next : replicas->settle(replicas->all(), next.to_read);
  }

  void create_app(group_id from, placement::generation now) {
    state.apps["shop"] = {"shop", 2, 1};
    for (std::uint32_t shard = 0; shard < 2; ++shard) {
      const group_id id{from.value() + shard};
      auto& group = state.groups[id];
      group.id = id;
      group.name = codec::shard_group_name("shop", shard, 2);
      group.app = "shop";
      group.initial_voters = {{self, storage_id}, {raft::node_id{2}, 2}};
      group.desired = voters_of({1, 2});
      group.generation = now;
      state.group_ids[group.name] = id;
    }
  }
  void forget_app() {
    state.groups.clear();
    state.group_ids.clear();
    state.apps.clear();
  }
  void remove_app(placement::generation now) {
    for (const auto& [id, group] : state.groups) state.removed[id] = now;
    forget_app();
  }
  void retire(group_id id, placement::generation now) {
    auto& group = state.groups.at(id);
    group.desired = voters_of({2, 3});
    group.generation = now;
    group.retiring[self] = {now, removal};
  }
  void place_here(group_id id, placement::generation now) {
    auto& group = state.groups.at(id);
    group.desired = voters_of({1, 2});
    group.generation = now;
    group.retiring.clear();
  }

  /// What a running replica does: it votes, appends and applies.
  void use(group_id id) {
    REQUIRE(log->load(id, log->replica(id)->initial));
    const auto write = persistence::log_fixture::write_of(1, {1}, last_vote);
    const persistence::group_write job{id, &write};
    REQUIRE(log->append({&job, 1}).ok());
    REQUIRE(persistence::state_fixture::apply(**states->open_group(id, {}), 1).ok());
    REQUIRE(states->flush().ok());
  }
  void create_and_use() {
    REQUIRE(settle().failure.ok());
    use(first);
    use(second);
  }
  [[nodiscard]] bool has_entries(group_id id) const {
    return log->groups_with_history().contains(id);
  }
  [[nodiscard]] bool has_state(group_id id) const {
    return (*states->open_group(id, {}))->view()->get("sum").has_value();
  }
  [[nodiscard]] group_ids running() const {
    group_ids ids;
    for (const auto& [name, id] : host->running) ids.insert(id);
    return ids;
  }
};

}  // namespace

TEST_CASE("shard replicas: they are created only after a linearizable read, with one write") {
  shard_node n;
  const auto next = n.replicas->settle(n.replicas->all(), {});
  CHECK(next.to_read == group_ids{first, second});
  CHECK(n.log->replicas().empty());

  REQUIRE(n.replicas->settle({}, next.to_read).failure.ok());
  CHECK(n.host->writes == 1);
  CHECK(n.host->running == std::map<std::string, group_id>{{"shop:0", first}, {"shop:1", second}});
  CHECK(n.log->replica(second)->initial == voters_of({1, 2}));
}

TEST_CASE("shard replicas: a copy marks those that count on it at its first linearizable read") {
  shard_node n;
  n.host->copies = {unknown_shards};
  n.host->has_app = false;
  const auto next = n.replicas->settle(n.replicas->all(), {});
  CHECK(n.host->copies == group_ids{unknown_shards});

  // The move may be cancelled.
  n.state.groups.at(second).desired = voters_of({2, 3});
  n.state.groups.at(second).leaving = {self};
  n.replicas->settle({}, next.to_read);
  CHECK(n.host->copies == group_ids{first, second});

  n.retire(second, at(2));
  n.settle();
  CHECK(n.host->copies == group_ids{first});

  n.host->has_app = true;
  n.place_here(second, at(3));
  n.settle();
  CHECK(n.running() == group_ids{first, second});
  CHECK(n.host->copies == group_ids{first});
}

TEST_CASE("shard replicas: none is created or started while the program lacks the app") {
  shard_node n;
  const bool is_stored = GENERATE(false, true);
  if (is_stored) n.create_and_use();
  n.host->has_app = false;
  n.restart();
  CHECK(n.replicas->settle({}, n.replicas->all()).to_read.empty());
  CHECK(n.running().empty());
  CHECK(n.log->replicas().size() == (is_stored ? 2 : 0));
}

TEST_CASE("shard replicas: they start without the directory, and only a current one reports them") {
  shard_node n;
  n.create_and_use();
  n.forget_app();
  n.restart();
  const auto next = n.replicas->settle(n.replicas->all(), {});
  CHECK(n.running() == group_ids{first, second});
  CHECK(n.replicas->unaccounted().empty());

  n.replicas->settle({}, next.to_read);
  REQUIRE(n.replicas->unaccounted().size() == 2);
  CHECK(n.replicas->unaccounted().back().name == "shop:1");
  CHECK(n.running() == group_ids{first, second});
  CHECK((n.has_entries(first) && n.has_state(first)));

  n.create_app(first, at(5));  // adopted
  n.settle();
  CHECK(n.replicas->unaccounted().empty());
}

TEST_CASE("shard replicas: an initial member without entries starts only after a current read") {
  shard_node n;
  REQUIRE(n.settle().failure.ok());
  n.use(first);
  n.restart();
  const auto next = n.replicas->settle(n.replicas->all(), {});
  CHECK(n.running() == group_ids{first});
  REQUIRE(next.to_read == group_ids{second});

  n.replicas->settle({}, next.to_read);
  CHECK(n.replicas->settle(n.replicas->all(), {}).to_read.empty());
  CHECK(n.running() == group_ids{first, second});
}

TEST_CASE("shard replicas: one that a request is waiting for starts first") {
  shard_node n;
  n.host->awaited = {second, group_id{99}};
  REQUIRE(n.settle().failure.ok());
  CHECK(n.host->starts == std::vector{second, first});
}

TEST_CASE("shard replicas: nothing is deleted until the replica has stopped") {
  shard_node n;
  n.create_and_use();
  n.retire(first, at(2));
  n.host->can_stop = false;
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto next = n.settle();
    CHECK_FALSE(next.failure.ok());
    CHECK(next.to_confirm.empty());
    CHECK(n.has_entries(first));
  }
  n.host->can_stop = true;
  const auto next = n.settle();
  REQUIRE(next.to_confirm.size() == 1);
  CHECK(next.to_confirm.front().order == at(2));
  CHECK(n.running() == group_ids{second});
  CHECK_FALSE((n.has_entries(first) || n.has_state(first)));
  CHECK((n.has_entries(second) && n.has_state(second)));
}

TEST_CASE("shard replicas: a later replica starts from the tombstone and ignores the old order") {
  shard_node n;
  n.create_and_use();
  n.retire(first, at(2));
  const auto with_order = n.state;
  n.settle();
  n.place_here(first, at(3));
  n.settle();
  CHECK(n.log->replica(first)->initial.voters.empty());
  CHECK(n.log->load(first, {})->hard == last_vote);
  n.use(first);

  n.state = with_order;  // the directory replays its log after a restart
  n.restart();
  CHECK(n.settle().to_confirm.empty());
  CHECK(n.running() == group_ids{first, second});
  CHECK((n.has_entries(first) && n.has_state(first)));
  CHECK(n.log->load(first, {})->votes_only_from == removal);
}

TEST_CASE("shard replicas: wherever power fails, the replica is whole or its deletion finishes") {
  bool has_finished = false;
  std::size_t interrupted = 0;
  for (std::uint64_t operations = 0; !has_finished; ++operations) {
    INFO("power fails after " << operations << " operations");
    REQUIRE(operations < 200);
    shard_node n;
    n.create_and_use();
    const auto without_order = n.state;
    n.retire(first, at(2));
    n.disk.freeze_after(operations);
    has_finished = !n.settle().to_confirm.empty();
    n.disk.freeze();
    n.close();
    n.disk.drop_unsynced();
    n.disk.thaw();

    n.state = without_order;  // the directory's state is not synced
    n.restart();
    const auto found = n.log->replica(first);
    interrupted += found->tombstone && found->created ? 1 : 0;
    if (has_finished) CHECK_FALSE(found->created);
    REQUIRE(n.settle().failure.ok());
    CHECK(n.running().contains(first) == !found->tombstone);
    CHECK(n.has_entries(first) == !found->tombstone);
    CHECK(n.has_state(first) == !found->tombstone);

    n.retire(first, at(2));
    CHECK(n.settle().to_confirm.size() == 1);
    CHECK(n.log->replica(first)->tombstone == placement::tombstone{at(2), last_vote, removal});
    CHECK((n.has_entries(second) && n.has_state(second)));
  }
  CHECK(interrupted > 0);
}

TEST_CASE("shard replicas: a full disk delays a creation, and stored shards still start") {
  shard_node n;
  n.state.groups.at(second).desired = voters_of({2});
  n.settle();
  n.restart();
  n.place_here(second, at(2));
  n.disk.set_space_left(0);
  CHECK(n.settle().failure.code() == persistence::status_code::no_space);
  CHECK(n.running() == group_ids{first});
  n.disk.set_space_left(std::nullopt);
  CHECK(n.settle().failure.ok());
  CHECK(n.running() == group_ids{first, second});
}

TEST_CASE("shard replicas: of an app that was created again, only removed ids are deleted") {
  shard_node n;
  n.create_and_use();
  n.restart();
  n.settle();
  const bool is_removed = GENERATE(true, false);  // false: a rescue has lost the old ids
  is_removed ? n.remove_app(at(2)) : n.forget_app();
  n.create_app(group_id{20}, at(3));
  REQUIRE(n.settle().failure.ok());
  for (int start = 0; start < 2; ++start) {
    CHECK(n.running() == group_ids{group_id{20}, group_id{21}});
    CHECK(n.has_entries(first) == !is_removed);
    CHECK(n.has_state(second) == !is_removed);
    CHECK(n.replicas->unaccounted().size() == (is_removed ? 0 : 2));
    n.restart();
    n.settle();
  }
}

TEST_CASE("shard replicas: a removed app is deleted although the program no longer has it") {
  shard_node n;
  n.create_and_use();
  n.host->has_app = false;
  n.restart();
  n.remove_app(at(2));
  n.host->writes = 0;
  REQUIRE(n.settle().failure.ok());
  CHECK(n.host->writes == 2);
  CHECK(n.log->groups_with_history().empty());
  CHECK_FALSE((n.has_state(first) || n.has_state(second)));
  CHECK(n.replicas->all().empty());
}

}  // namespace troupe::groups::shard_replicas_test
