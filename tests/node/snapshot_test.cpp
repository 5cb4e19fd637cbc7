// Nodes that were away longer than the log reaches back, and logs that are cut.
#include "cluster_fixture.hpp"
#include "codec/session_codec.hpp"
#include "troupe/session.hpp"

namespace snapshot_test {

using namespace troupe;
using namespace troupe::testing;
using namespace std::chrono_literals;

namespace {

void keep_short_logs(node_options& o) {
  o.log_entries_max = 100;
  o.log_entries_kept = 10;
}

void add_ones(node& n, int count) {
  std::vector<std::future<result>> answers;
  for (int i = 0; i < count; ++i) answers.push_back(n.group("counter").propose("1"));
  for (auto& a : answers) REQUIRE(a.get());
}

/// Entries of 64 KiB.
void add_large(node& n, const std::string& group, int count) {
  const auto one = "1" + std::string(64U << 10U, ' ');
  for (int i = 0; i < count; ++i) REQUIRE(n.group(group).propose(one).get());
}

std::uint64_t log_bytes(node& n, const std::string& group) {
  return n.inside().log->bytes(codec::group_id_of(group));
}

}  // namespace

TEST_CASE("a log is cut while it is used, and the node starts again from what is left") {
  cluster c(1, {"counter"}, keep_short_logs);
  c.await_leader();
  for (int i = 0; i < 5; ++i) add_ones(c.at(1), 200);
  REQUIRE(eventually([&] { return cluster::group_of(c.at(1)).core.first.value() > 500; }));
  c.stop(raft::node_id{1});
  c.start(raft::node_id{1});
  c.await_leader();
  CHECK(text_of(c.at(1).group("counter").query("sum").get()) == "1000");
}

TEST_CASE("a log of few large entries is cut at the group's limit in bytes") {
  cluster c(1, {"counter"}, [](node_options& o) { o.log_bytes_max = 1U << 20U; });
  c.await_leader();
  add_large(c.at(1), "counter", 40);
  CHECK(eventually([&] { return log_bytes(c.at(1), "counter") <= 1U << 20U; }));
}

TEST_CASE("the log of an idle group is cut when all logs together exceed the node's limit") {
  cluster c(1, {"idle", "busy"}, [](node_options& o) { o.node_log_bytes_max = 2U << 20U; });
  c.await_leader("idle");
  add_large(c.at(1), "idle", 28);
  REQUIRE(log_bytes(c.at(1), "idle") > 1U << 20U);
  add_large(c.at(1), "busy", 6);
  CHECK(eventually([&] { return log_bytes(c.at(1), "idle") <= 1U << 19U; }));
}

TEST_CASE("a snapshot that an operator asks for cuts the log, and all that was applied stays") {
  cluster c(1, {"counter"}, [](node_options&) {});
  c.await_leader();
  add_ones(c.at(1), 300);
  const auto ask = [&](const std::string& group) {
    auto answered = std::make_shared<std::promise<error>>();
    c.at(1).snapshot(group, [answered](const error& e) { answered->set_value(e); });
    return answered->get_future().get().code;
  };
  CHECK(ask("counter") == error_code::ok);
  CHECK(cluster::group_of(c.at(1)).core.first.value() > 250);
  CHECK(ask("counter") == error_code::ok);  // also when there is nothing to cut
  CHECK(ask("nobody") == error_code::unknown_group);
  c.stop(raft::node_id{1});
  c.start(raft::node_id{1});
  c.await_leader();
  CHECK(text_of(c.at(1).group("counter").query("sum").get()) == "300");
}

TEST_CASE("a follower that was away longer than the log reaches back gets a snapshot") {
  cluster c(3, {"counter"}, [](node_options& o) {
    keep_short_logs(o);
    keep_leaders(o);
    o.node_log_bytes_max = 1U << 10U;  // overrides what the follower needs
  });
  c.await_leader();
  add_ones(c.at(1), 20);
  const auto away = c.a_follower();
  const raft::node_id other{away.value() == 1 ? 2U : 1U};
  c.stop(away);
  for (int i = 0; i < 5; ++i) add_ones(c.at(other.value()), 200);
  REQUIRE(eventually(
      [&] { return cluster::group_of(c.at(c.await_leader().value())).core.first.value() > 500; }));
  c.start(away);
  REQUIRE(
      eventually([&] { return cluster::same_content(c.at(away.value()), c.at(other.value())); }));
  // The state is there a moment before the member that begins with it.
  REQUIRE(eventually([&] {
    return cluster::group_of(c.at(away.value())).core.first.value() > 500 &&
           text_of(c.at(away.value()).group("counter").query("sum").get()) == "1020";
  }));

  SECTION("and starts again with it") {
    c.stop(away);
    c.start(away);
    REQUIRE(
        eventually([&] { return cluster::same_content(c.at(away.value()), c.at(other.value())); }));
  }
}

TEST_CASE("the leader and the other follower keep the entries that an absent follower is missing") {
  cluster c(3, {"counter"}, [](node_options& o) {
    keep_short_logs(o);
    o.election_timeout = std::chrono::seconds(2);  // the election below waits for one or two
  });
  const auto leader = c.await_leader();
  add_ones(c.at(leader.value()), 20);
  const auto away = c.a_follower();
  const raft::node_id other{6 - leader.value() - away.value()};
  const auto core_of = [&](raft::node_id n) { return cluster::group_of(c.at(n.value())).core; };
  c.stop(away);
  const auto& links = *c.at(other.value()).inside().link_changes;
  REQUIRE(eventually([&] { return !links.current().links[away].is_connected; }));
  for (int i = 0; i < 5; ++i) add_ones(c.at(leader.value()), 200);
  // The entry limit still flushes the state.
  for (const auto n : {leader, other}) {
    const auto& states = *c.at(n.value()).inside().states;
    REQUIRE(eventually(
        [&] { return states.durable_applied(codec::group_id_of("counter")).value() > 800; }));
    CHECK(core_of(n).first.value() < 30);
  }

  c.stop(leader);
  c.start(away);
  REQUIRE(eventually([&] { return core_of(away).applied.value() > 1020; }));
  CHECK(text_of(c.at(away.value()).group("counter").query("sum").get()) == "1020");
  // The new leader has sent all entries, so nothing holds its log any more.
  c.start(leader);
  CHECK(eventually([&] { return core_of(c.await_leader()).first.value() > 500; }));
}

TEST_CASE("no replica keeps entries for a member that has missed more than the state's size") {
  constexpr std::uint64_t limit = 256U << 10U;
  cluster c(3, {"counter"}, [](node_options& o) {
    keep_leaders(o);
    o.log_bytes_max = limit;
  });
  auto& leader = c.at(c.await_leader().value());
  c.stop(c.a_follower());
  add_large(leader, "counter", 20);
  // Nor do they start to keep entries again, which would be of no use to it.
  for (int round = 0; round < 4; ++round) {
    add_large(leader, "counter", 3);
    for (const auto& running : c.nodes()) {
      CHECK(eventually([&] { return log_bytes(*running.second, "counter") <= limit; }));
    }
  }
}

TEST_CASE("a session survives a snapshot: what was applied is not applied again", "[trap-34]") {
  cluster c(1, {"counter"}, keep_short_logs);
  c.await_leader();
  auto opened = session::open(c.at(1).group("counter")).get();
  REQUIRE(opened);
  codec::session_header h;
  h.client = opened->id();
  h.sequence = 1;
  h.acked = 1;
  propose_options in_session;
  in_session.in_session = true;
  const auto command = codec::encode_session(h, "5");
  const auto first = c.at(1).group("counter").propose(command, in_session).get();
  REQUIRE(text_of(first) == "5");
  add_ones(c.at(1), 300);

  const auto joins = c.start_another();
  codec::membership_request add;
  add.changes = {{raft::change_kind::add_learner, joins, c.members().at(joins)}};
  auto changed = std::make_shared<std::promise<error>>();
  c.at(1).change_members("counter", add, [changed](error e) { changed->set_value(std::move(e)); });
  REQUIRE(changed->get_future().get().code == error_code::ok);
  REQUIRE(eventually([&] { return cluster::same_content(c.at(1), c.at(joins.value())); }));

  const auto again = c.at(1).group("counter").propose(command, in_session).get();
  CHECK(text_of(again) == "5");
  CHECK(again->index == first->index);
  CHECK(text_of(c.at(1).group("counter").query("sum").get()) == "305");
}

}  // namespace snapshot_test
