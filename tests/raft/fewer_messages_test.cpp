// Commit notices get no response, and appends replace heartbeats.
#include <catch2/catch.hpp>
#include <map>

#include "cluster.hpp"

namespace troupe::raft::testing::fewer_messages_test {
namespace {

constexpr std::uint32_t heartbeat_ticks = 4;
constexpr std::uint32_t timeout_ticks = 40;

/// Node 1 leads. Counts the messages that are sent from then on.
struct counted_cluster : cluster {
  explicit counted_cluster(read_policy reads = read_policy::quorum)
      : cluster(3, [reads](core_options& o) {
          o.heartbeat_ticks = heartbeat_ticks;
          o.election_timeout_ticks = timeout_ticks;
          o.reads = reads;
        }) {
    elect(1);
    tick(timeout_ticks);
    (*this)[1]->allow_commit_notices();
    loses = [this](const message& m) {
      ++sent[name_of(m)];
      return drops && drops(m);
    };
  }
  void write_each_tick(std::uint32_t ticks) {
    for (std::uint32_t i = 0; i < ticks; ++i) {
      REQUIRE_FALSE(propose(1, "x"));
      settle();
      tick();
    }
  }

  std::map<std::string, std::uint32_t> sent;
  std::function<bool(const message&)> drops;
};

template <class Body>
bool is(const message& m) {
  return std::holds_alternative<Body>(m.body);
}

TEST_CASE("a write costs each follower an append, a response and a commit notice") {
  counted_cluster c;
  REQUIRE_FALSE(c.propose(1, "x"));
  c.settle();
  CHECK(c.sent == decltype(c.sent){{"MsgApp", 2}, {"MsgAppResp", 2}, {"MsgCommitNotice", 2}});
  CHECK(c[2]->commit() == c[1]->status().last);
  CHECK(c[3]->commit() == c[1]->status().last);
}

TEST_CASE("a heartbeat makes up for a lost commit notice") {
  counted_cluster c;
  c.drops = is<commit_notice>;
  REQUIRE_FALSE(c.propose(1, "x"));
  c.settle();
  REQUIRE(c[2]->commit() < c[1]->commit());
  c.tick(heartbeat_ticks);
  CHECK(c[2]->commit() == c[1]->commit());
}

TEST_CASE("a follower ignores a commit notice unless it has that entry of the leader's term") {
  auto h = follower_with(disk_of({1, 2, 3}));
  h->step({node_id{2}, node_id{1}, term{1}, append_of(0, 0, 0, {make_entry(1, 1, "x")})});
  h->step({node_id{2}, node_id{1}, term{1}, commit_notice{log_index{2}}});
  CHECK(h->commit().is_none());
  h->step({node_id{3}, node_id{1}, term{2}, commit_notice{log_index{1}}});
  CHECK(h->commit().is_none());
  CHECK(h->soft().leader == node_id{3});
}

TEST_CASE("while appends flow, a leader sends one round of heartbeats per election timeout") {
  counted_cluster c;
  c.write_each_tick(10 * timeout_ticks);
  CHECK(c.sent["MsgHeartbeat"] >= 2 * 9);
  CHECK(c.sent["MsgHeartbeat"] <= 2 * 10);
  CHECK(c.leader() == 1);
}

TEST_CASE("the first heartbeat comes one interval after the last append, whenever that was") {
  counted_cluster c;
  c.write_each_tick(GENERATE(range(1U, 3 * heartbeat_ticks)));
  c.sent.clear();
  c.tick(heartbeat_ticks - 1);
  CHECK(c.sent["MsgHeartbeat"] == 2);
}

TEST_CASE("appends replace no heartbeat while a follower does not respond to them") {
  counted_cluster c;
  c.drops = [](const message& m) { return m.to == node_id{3} && is<append_request>(m); };
  c.write_each_tick(2 * heartbeat_ticks);
  c.sent.clear();
  c.write_each_tick(20 * heartbeat_ticks);
  CHECK(c.sent["MsgHeartbeat"] == 2 * 20);
  CHECK(c[3]->soft().leader == node_id{1});
}

TEST_CASE("appends replace no heartbeat that renews a lease") {
  counted_cluster c(read_policy::lease);
  c.write_each_tick(20 * heartbeat_ticks);
  CHECK(c.sent["MsgHeartbeat"] == 2 * 20);
}

TEST_CASE("a lost round of read heartbeats is repeated in time although appends flow") {
  counted_cluster c;
  c.write_each_tick(2 * heartbeat_ticks);
  c.drops = is<heartbeat_request>;
  REQUIRE(c[1]->read(read_id{7}));
  c.settle();
  c.drops = {};
  c.write_each_tick(heartbeat_ticks);
  CHECK(c[1].reads.size() == 1);
}

}  // namespace
}  // namespace troupe::raft::testing::fewer_messages_test
