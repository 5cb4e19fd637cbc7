// One node of three is temporarily out of memory: it applies nothing meanwhile, reports the blocked
// entry, and finally has the same state as the others.
#include <atomic>

#include "cluster_fixture.hpp"

namespace short_memory_test {

using namespace troupe;
using namespace troupe::testing;

namespace {

/// A counter on a machine that runs out of memory and recovers.
class allocating_counter : public counter {
 public:
  std::atomic<bool> has_memory = true;

  reply apply(const command& c, persistence::state_batch& batch) override {
    auto answer = counter::apply(c, batch);
    if (!has_memory) throw std::bad_alloc();
    return answer;
  }
};

}  // namespace

TEST_CASE("a node out of memory reports the group and entry, and later converges") {
  cluster c(3, {}, keep_leaders);
  std::map<raft::node_id, std::shared_ptr<allocating_counter>> processors;
  for (auto& [id, n] : c.nodes()) {
    processors[id] = std::make_shared<allocating_counter>();
    REQUIRE(n->add(processors[id]).code == error_code::ok);
  }
  const auto leader = c.await_leader();
  auto& leading = *c.nodes().at(leader);
  REQUIRE(text_of(leading.group("counter").propose("1").get()) == "1");
  const auto poor = c.a_follower();
  auto& follower = *c.nodes().at(poor);
  REQUIRE(eventually([&] { return cluster::reasons_of(follower).empty(); }));
  REQUIRE(eventually([&] { return cluster::same_content(leading, follower); }));

  processors[poor]->has_memory = false;
  const auto second = leading.group("counter").propose("2").get();
  REQUIRE(text_of(second) == "3");
  const auto expected =
      "counter: entry " + to_string(second->index) + " waits for memory or open files";
  CHECK(eventually([&] { return cluster::reasons_of(follower) == std::vector{expected}; }));
  REQUIRE(text_of(leading.group("counter").propose("3").get()) == "6");

  processors[poor]->has_memory = true;
  CHECK(eventually([&] { return cluster::reasons_of(follower).empty(); }));
  CHECK(eventually([&] { return cluster::same_content(leading, follower); }));
}

TEST_CASE("an entry that needs more memory than most nodes have needs only one node to apply it") {
  cluster c(3, {});
  std::map<raft::node_id, std::shared_ptr<allocating_counter>> processors;
  for (auto& [id, n] : c.nodes()) {
    processors[id] = std::make_shared<allocating_counter>();
    REQUIRE(n->add(processors[id]).code == error_code::ok);
  }
  const bool leads = GENERATE(true, false);
  const auto rich = leads ? c.await_leader() : c.a_follower();
  for (auto& [id, n] : c.nodes()) {
    REQUIRE(eventually(
        [&, &at = *n] { return cluster::group_of(at).level >= codec::group_level::level_1; }));
    processors[id]->has_memory = false;
  }
  auto asked = c.nodes().at(rich)->group("counter").propose("7");
  const auto is_held = [](node& n) { return !cluster::reasons_of(n).empty(); };
  for (auto& [id, n] : c.nodes()) REQUIRE(eventually([&, &at = *n] { return is_held(at); }));

  processors[rich]->has_memory = true;
  for (auto& [id, n] : c.nodes()) {
    CHECK(eventually([&, &at = *n] { return cluster::reasons_of(at).empty(); }));
    CHECK(eventually([&, &at = *n] { return cluster::same_content(at, *c.nodes().at(rich)); }));
  }
  static_cast<void>(asked.get());
  CHECK(text_of(c.nodes().at(rich)->group("counter").query("").get()) == "7");
}

}  // namespace short_memory_test
