// Many idle groups in virtual time, when a node is lost and returns.
#include "group_fixture.hpp"
#include "virtual_cluster.hpp"

namespace lost_node_test {

using namespace troupe;
using namespace troupe::testing;

namespace {

constexpr raft::node_id first{1};
constexpr raft::node_id second{2};
constexpr raft::node_id third{3};

std::vector<std::string> group_names(std::size_t count) {
  std::vector<std::string> names;
  names.reserve(count);
  for (std::size_t i = 0; i < count; ++i) names.push_back("g" + std::to_string(i));
  return names;
}

/// Three nodes whose groups have all quiesced. Each node wakes at most `woken_max` at a time.
struct idle_cluster : virtual_cluster {
  static constexpr std::size_t count = 60;
  static constexpr std::size_t woken_max = 4;

  idle_cluster() : virtual_cluster(3, group_names(count)) {
    quiesce_after_ticks = 10;
    groups_woken_max = woken_max;
    start_all();
    settle();
  }

  std::size_t awake_on(raft::node_id id) {
    return std::ranges::count_if(at(id).groups->all(),
                                 [](const auto& entry) { return !entry->is_dormant(); });
  }
  /// Passes time until no replica has been awake for longer than the wakers need to visit all.
  /// Returns the most that were awake on the first node.
  std::size_t settle() {
    std::size_t awake_max = 0;
    auto awake_at = t.now();
    const auto is_settled = [&] {
      awake_max = std::max(awake_max, awake_on(first));
      if (std::ranges::any_of(nodes(), [this](const auto& n) { return awake_on(n.first) > 0; })) {
        awake_at = t.now();
      }
      return t.now() - awake_at > 1s;
    };
    REQUIRE(t.pass_until(is_settled, 60s));
    return awake_max;
  }
  std::vector<std::string> led_by(raft::node_id id) {
    auto names = group_names(count);
    std::erase_if(names, [&](const auto& name) { return leader(name) != id; });
    return names;
  }
};

}  // namespace

TEST_CASE("after a node is lost, idle groups elect leaders a few at a time and quiesce again") {
  idle_cluster c;
  const auto orphans = c.led_by(third);
  REQUIRE(orphans.size() > 2 * idle_cluster::woken_max);
  c.stop(third);
  CHECK(c.settle() <= 2 * idle_cluster::woken_max);  // each survivor wakes its share
  CHECK(c.led_by(first).size() + c.led_by(second).size() == idle_cluster::count);

  std::size_t messages = 0;
  c.network->passes = [&](const codec::group_message&) { return ++messages > 0; };
  c.t.pass(60s);
  CHECK(messages == 0);
}

TEST_CASE("a group that gets a request does not wait for its turn to elect a leader") {
  idle_cluster c;
  const auto orphans = c.led_by(third);
  c.stop(third);
  for (const auto& name : orphans) c.propose(first, "x", 5s, name);
  // The election timeout is 300 ms.
  REQUIRE(c.t.pass_until([&] { return c.heard.size() == orphans.size(); }, 300ms));
  CHECK(std::ranges::count(c.heard, "x ok") == std::ssize(orphans));
}

TEST_CASE("a quiesced replica leaves nothing with the ticker, which would keep it forever") {
  scripted_group g;
  auto facts = std::make_shared<groups::node_facts>(*g.node.facts);
  facts->quiesce_after_ticks = 20;
  g.node.facts = std::move(facts);
  const auto latest = std::make_shared<actors::clock::time_point>();
  g.node.ticker = g.t.keep(
      g.t.system->spawn([latest, real = g.node.ticker]() -> actors::ticker_actor::behavior_type {
        return {[latest, real](const actors::wake_request& request) {
                  *latest = std::max(*latest, request.when);
                  actors::send(real, request);
                },
                [](actors::woken) {}};
      }));
  g.start();
  const auto term = g.lead();
  for (const std::uint64_t peer : {2, 3}) {
    g.from(peer, term, raft::append_response{true, raft::log_index{1}, {}, {}, {}});
  }
  REQUIRE(g.t.pass_until([&] {
    const raft::heartbeat_response response{.round = raft::read_round{1}, .quiesced = true};
    for (const std::uint64_t peer : {2, 3}) g.from(peer, term, response);
    g.sync();
    return g.status().core.quiesced;
  }));
  g.t.pass(5s);
  CHECK(*latest < g.t.now() + 1min);
}

TEST_CASE("a node that returns catches up in groups that have quiesced without it") {
  idle_cluster c;
  c.stop(third);
  for (const auto& name : group_names(idle_cluster::count)) c.propose(first, "x", 5s, name);
  c.settle();
  c.start(third);
  c.settle();
  for (const auto& name : group_names(idle_cluster::count)) {
    CHECK(c.state_of(third, name) == c.state_of(first, name));
    CHECK(c.status(third, name).core.applied == c.status(first, name).core.applied);
  }
}

TEST_CASE("the last node rests without leaders, and its groups recover when another returns") {
  idle_cluster c;
  c.stop(third);
  c.stop(second);
  c.settle();
  CHECK(c.led_by(first).empty());

  c.start(second);
  c.at(second).link_changes->set_connected(third, false);
  c.settle();
  CHECK(c.led_by(first).size() + c.led_by(second).size() == idle_cluster::count);
}

TEST_CASE("a replica that gets a request or a message does not wait for its turn to load") {
  virtual_cluster c(3, group_names(40));
  c.quiesce_after_ticks = 10;
  c.groups_woken_max = 1;
  c.start_all();
  c.propose(first, "x", 5s, "g39");
  REQUIRE(c.t.pass_until([&] { return !c.heard.empty(); }, 1s));
  CHECK(c.heard.front() == "x ok");
  CHECK(c.not_ready(first, "g38") == "g38: loading");
}

TEST_CASE("fewer replicas are woken while the node's actors are behind, but never none") {
  CHECK(groups::wakes_per_tick(0ms, 20ms) > groups::wakes_per_tick(40ms, 20ms));
  CHECK(groups::wakes_per_tick(40ms, 20ms) > groups::wakes_per_tick(1s, 20ms));
  CHECK(groups::wakes_per_tick(1h, 20ms) == 1);
}

TEST_CASE("a replica that has voted does not campaign while the winner's disk is slow") {
  virtual_cluster c(3);
  c.start_all();
  const auto gone = c.await_leader();
  const auto term = c.status(gone).core.soft.term;
  c.t.pass(1s);
  // The votes are cast, but nobody hears the outcome for most of an election timeout.
  const auto until = c.t.now() + 290ms;
  std::size_t pre_votes_for_a_later_term = 0;
  c.network->passes = [&](const codec::group_message& m) {
    const auto* vote = std::get_if<raft::vote_response>(&m.message.body);
    if (m.message.term > next(term)) ++pre_votes_for_a_later_term;
    return vote == nullptr || vote->pre_vote || c.t.now() >= until;
  };
  c.stop(gone);
  c.t.pass(280ms);
  CHECK(pre_votes_for_a_later_term == 0);
  c.await_leader();
}

}  // namespace lost_node_test
