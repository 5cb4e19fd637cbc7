// The directory's processor and view, over a state in memory.
#include <catch2/catch.hpp>
#include <new>

#include "cluster/directory/cluster_directory.hpp"
#include "cluster/directory/directory_gate.hpp"
#include "cluster/placement/format/entries.hpp"
#include "persistence/memory_state.hpp"
#include "raft/rescue.hpp"

namespace directory_processor_test {

using namespace troupe;
using raft::group_id;
using raft::node_id;

namespace {

/// Records the keys that are written, and runs out of memory after `writes_left` of them.
class watched_batch final : public state_batch {
 public:
  explicit watched_batch(const persistence::memory_space& stored) : inner(stored) {}
  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return inner.get(key);
  }
  void scan(std::string_view prefix, std::string_view from,
            const persistence::key_visitor& visit) const override {
    inner.scan(prefix, from, visit);
  }
  void put(std::string_view key, std::string_view value) override {
    if (writes_left-- == 0) throw std::bad_alloc();
    kinds += key.front();
    inner.put(key, value);
  }
  void erase(std::string_view key) override { inner.erase(key); }

  persistence::memory_batch inner;
  std::string kinds;
  std::size_t writes_left = SIZE_MAX;
};

const placement::node_list three{node_id{1}, node_id{2}, node_id{3}};

placement::register_node registration(std::uint64_t node) {
  return {node_id{node}, {100 + node, "a", 1, {{"shop", {1, 1}}}, {{"shop", 2}}}};
}

const placement::create_app shop{"shop", 1, {{group_id{10}, three}, {group_id{11}, three}}};

struct replica {
  replica() {
    machine->loaded(*stored.view());
    for (const std::uint64_t node : {1, 2, 3, 4}) commit(registration(node));
  }

  command entry(const placement::command& asked, std::uint64_t time_ms = 0) {
    return {raft::log_index{++index}, term, raft::bytes(placement::encode_entry(time_ms, asked))};
  }
  /// Returns the first letter of each key that was written.
  std::string commit(const command& next) {
    watched_batch batch(stored);
    last = machine->apply(next, batch);
    stored.apply(batch.inner.take_changes());
    machine->committed();
    return batch.kinds;
  }
  std::string commit(const placement::command& asked) { return commit(entry(asked)); }
  [[nodiscard]] placement::directory reloaded() const {
    const auto other = groups::make_cluster_directory({});
    other->make_processor()->loaded(*stored.view());
    return *other->snapshot();
  }
  [[nodiscard]] placement::move_group move_to_4() const {
    return {group_id{10},
            view->snapshot()->groups.at(group_id{10}).generation,
            {node_id{1}, node_id{2}, node_id{4}}};
  }

  persistence::memory_space stored;
  std::shared_ptr<groups::cluster_directory> view = groups::make_cluster_directory({});
  std::shared_ptr<processor> machine = view->make_processor();
  raft::term term{1};
  std::uint64_t index = 0;
  reply last;
};

}  // namespace

TEST_CASE("a directory entry writes and announces only what it changed, and survives a reload") {
  replica r;
  CHECK(r.commit(shop) == "appc");
  r.commit(placement::enable_placement{});
  std::vector<groups::directory_change> changes;
  auto subscription = r.view->subscribe([&](const auto& change) { changes.push_back(change); });

  CHECK(r.commit(registration(2)) == "c");
  CHECK(r.commit(r.move_to_4()) == "pc");
  CHECK(r.commit(shop).empty());
  CHECK(placement::decode_rejection(r.last.data)->code == placement::rejection_code::name_in_use);
  REQUIRE(changes.size() == 1);
  CHECK(changes.front().groups == std::vector{group_id{10}});
  CHECK_FALSE(changes.front().has_nodes_or_apps);
  CHECK(r.view->snapshot()->nodes.at(node_id{4}).moves.repairs == 1);
  CHECK(r.reloaded() == *r.view->snapshot());

  subscription.reset();
  r.commit(placement::set_down{node_id{1}});
  CHECK(changes.size() == 1);
  CHECK(r.view->route("shop:0")->nodes ==
        placement::node_list{node_id{2}, node_id{3}, node_id{4}, node_id{1}});
}

TEST_CASE("the directory's view shows nothing of a batch that failed") {
  replica r;
  const auto before = *r.view->snapshot();
  const auto create = r.entry(shop);
  watched_batch failed(r.stored);
  SECTION("in its commit, after which the host reloads the processor") {
    r.machine->apply(create, failed);
    CHECK(*r.view->snapshot() == before);
    r.machine->loaded(*r.stored.view());
  }
  SECTION("in a read, which the host follows with no reload") {
    r.machine->apply(create, failed);
  }
  SECTION("in the middle of a command") {
    failed.writes_left = 2;
    CHECK_THROWS_AS(r.machine->apply(create, failed), std::bad_alloc);
  }
  CHECK(*r.view->snapshot() == before);
  CHECK(r.commit(create) == "appc");
  CHECK(r.view->route("shop:1")->id == group_id{11});
  CHECK(r.reloaded() == *r.view->snapshot());
}

TEST_CASE("the directory's time never falls, whatever a proposer sends") {
  replica r;
  constexpr std::uint64_t late_ms = 1'000'000'000;
  r.commit(r.entry(registration(1), late_ms));
  r.commit(r.entry(placement::set_down{node_id{2}}, 5));
  CHECK(r.view->snapshot()->nodes.at(node_id{2}).down_since_ms == late_ms);
  CHECK(r.view->now_ms() >= late_ms);
}

TEST_CASE("the directory's leader replaces the proposer's time with its own") {
  replica r;
  constexpr std::uint64_t late_ms = 1'000'000'000;
  const auto gate = groups::make_directory_gate(r.view);
  std::vector commands{r.entry(registration(1), late_ms).data};
  CHECK(gate->stamp(commands).code == error_code::no_leader);
  r.machine->member_changed({.group = {}, .node = node_id{1}, .term = r.term, .is_leader = true});
  REQUIRE(gate->stamp(commands).code == error_code::ok);
  CHECK(placement::decode_entry(commands.front().view())->time_ms <= r.view->now_ms());
}

TEST_CASE("the first entry after a rescue of the directory finds placement paused") {
  replica r;
  r.commit(shop);
  r.commit(placement::enable_placement{});
  r.term = raft::term{2};
  r.commit(r.move_to_4());
  CHECK(r.view->mode() == placement::placement_mode::running);
  r.term = raft::term{2 + raft::rescue_term_leap};
  r.commit(shop);  // rejected
  CHECK(r.view->mode() == placement::placement_mode::paused);
  r.commit(placement::set_paused{false});
  r.commit(registration(1));
  CHECK(r.view->mode() == placement::placement_mode::running);
}

TEST_CASE("a malformed directory entry is rejected and writes nothing") {
  replica r;
  CHECK(r.commit(command{raft::log_index{++r.index}, r.term, raft::bytes("junk")}).empty());
  CHECK_FALSE(r.last.success);
}

}  // namespace directory_processor_test
