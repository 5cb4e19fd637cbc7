// Nodes run out of memory in a command: they apply nothing meanwhile, report the blocked entry, and
// finally have the same state, whether it is applied or an operator skips it.
#include <atomic>

#include "cluster_fixture.hpp"
#include "groups/replicas/control.hpp"
#include "troupe/caf.hpp"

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

/// Runs out of memory in the command "1000", unless it is rich.
class greedy_counter : public counter {
 public:
  explicit greedy_counter(bool is_rich) : is_rich_(is_rich) {}

  reply apply(const command& c, persistence::state_batch& batch) override {
    auto answer = counter::apply(c, batch);
    if (!is_rich_ && c.data.view() == "1000") throw std::bad_alloc();
    return answer;
  }

 private:
  bool is_rich_;
};

std::optional<group_problem> memory_problem(node& on) {
  for (const auto& problem : cluster::group_of(on).problems) {
    if (problem.kind == problem_kind::out_of_memory) return problem;
  }
  return std::nullopt;
}

error skip(node& on, const group_problem& at, bool is_forced = false) {
  const auto done = std::make_shared<std::promise<error>>();
  control_group(on, "counter",
                {codec::control_kind::skip, at.index.value(), at.term, {}, is_forced},
                [done](error why) { done->set_value(std::move(why)); });
  return done->get_future().get();
}

/// Proposes "1" and "1000", and returns once the `poor` nodes keep failing at the latter.
group_problem overload(cluster& c, const std::vector<std::uint64_t>& poor) {
  const auto group = c.at(c.await_leader().value()).group("counter");
  REQUIRE(text_of(group.propose("1", {patience}).get()) == "1");
  static_cast<void>(group.propose("1000"));
  std::optional<group_problem> found;
  for (const auto id : poor) {
    REQUIRE(eventually([&] { return (found = memory_problem(c.at(id))).has_value(); }));
  }
  return *found;
}

void check_sum_everywhere(cluster& c, const std::string& sum) {
  for (auto& [id, n] : c.nodes()) {
    CHECK(eventually([&, &at = *n] {
      return cluster::group_of(at).problems.empty() &&
             text_of(at.group("counter").query("").get()) == sum &&
             cluster::same_content(at, *c.nodes().begin()->second);
    }));
  }
}

}  // namespace

TEST_CASE("a command that keeps running out of memory leaves the nodes ready, and can be skipped") {
  using plain_actor = troupe::processor_actor<>;
  const auto make = [](plain_actor::pointer self, const troupe::replica& own) {
    return own.behavior(self, std::make_shared<greedy_counter>(false));
  };
  const bool is_in_actor = GENERATE(false, true);
  CAPTURE(is_in_actor);
  cluster c(3, {});
  for (auto& [id, n] : c.nodes()) {
    const auto added = is_in_actor ? add_actor<plain_actor>(*n, "counter", make)
                                   : n->add(std::make_shared<greedy_counter>(false));
    REQUIRE(added.code == error_code::ok);
  }
  const auto problem = overload(c, {1, 2, 3});
  for (auto& [id, n] : c.nodes()) {
    CHECK(eventually([&at = *n] { return cluster::reasons_of(at).empty(); }));
  }
  // An actor restarts after each attempt, and its group then has no leader for a moment.
  REQUIRE(eventually([&] { return skip(c.at(1), problem).code == error_code::ok; }));
  check_sum_everywhere(c, "1");
}

TEST_CASE("a command that one node had the memory for is not skipped, even by force") {
  cluster c(3, {});
  for (auto& [id, n] : c.nodes()) {
    REQUIRE(n->add(std::make_shared<greedy_counter>(id.value() == 3)).code == error_code::ok);
  }
  const auto problem = overload(c, {1});
  REQUIRE(eventually([&] { return cluster::group_of(c.at(3)).core.applied >= problem.index; }));
  static_cast<void>(skip(c.at(1), problem, true));  // rejected if they have been repaired by now
  check_sum_everywhere(c, "1001");
}

TEST_CASE("a command that runs out of memory is skipped without a stopped node only by force") {
  cluster c(3, {});
  for (auto& [id, n] : c.nodes()) {
    REQUIRE(n->add(std::make_shared<greedy_counter>(false)).code == error_code::ok);
  }
  const auto problem = overload(c, {1, 2, 3});
  c.stop(c.a_follower());
  auto& leader = c.at(c.await_leader().value());
  CHECK(skip(leader, problem).code == error_code::refused);
  CHECK(memory_problem(leader));
  CHECK(skip(leader, problem, true).code == error_code::ok);
  check_sum_everywhere(c, "1");
}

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
  const auto expected = "counter: entry " + to_string(second->index) +
                        " waits for memory: it needs more than 25% of this node's memory";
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
  for (auto& [id, n] : c.nodes()) {
    REQUIRE(eventually([&at = *n] { return memory_problem(at).has_value(); }));
  }

  processors[rich]->has_memory = true;
  for (auto& [id, n] : c.nodes()) {
    CHECK(eventually([&at = *n] { return !memory_problem(at); }));
    CHECK(eventually([&, &at = *n] { return cluster::same_content(at, *c.nodes().at(rich)); }));
  }
  static_cast<void>(asked.get());
  CHECK(text_of(c.nodes().at(rich)->group("counter").query("").get()) == "7");
}

}  // namespace short_memory_test
