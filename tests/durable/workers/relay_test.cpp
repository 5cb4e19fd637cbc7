// What a relay does when its node is cut off, and behind a proxy.
#include "durable/workers/relay.hpp"

#include <catch2/catch.hpp>

#include "tests/durable/workers/worker_shard.hpp"

namespace troupe::durable::worker_test {
namespace {

/// Node 1 of 2, for an app with two shards.
struct relaying_node {
  /// Sends an exchange, lets a second pass, and returns its error code.
  error_code poll(std::uint32_t shards_in_reach) {
    workers.exchange(1, {.worker = "w", .app = app, .capacity = 1, .wait_ms = 1000}, now_ms);
    auto first = workers.take_output({1, 2}, now_ms);
    now_ms += 1000;
    for (const auto& sent : first.takes) {
      raft::expected<take_reply, error> reply = take_reply{};
      if (sent.node == 2) reply = take_reply{.newest_version = 1, .shards = shards_in_reach};
      if (sent.node == 2 && shards_in_reach == 0) {
        reply = raft::unexpected(error{error_code::unreachable, "cut off", {}});
      }
      workers.taken(sent.id, reply, now_ms);
    }
    const auto second = workers.take_output({1, 2}, now_ms);
    const auto& reply = (first.replies.empty() ? second : first).replies.at(0).second;
    return reply ? error_code::ok : reply.error().code;
  }
  int rejections(int polls, std::uint32_t shards_in_reach) {
    int count = 0;
    for (int i = 0; i < polls; ++i) count += poll(shards_in_reach) == error_code::no_leader ? 1 : 0;
    return count;
  }

  registration_ptr app = registered(described_app(1, 2));
  relay workers{2};
  std::uint64_t now_ms = 10'000;
};

}  // namespace

TEST_CASE("a node that reaches no leader rejects exchanges, but not during an election") {
  relaying_node n;
  CHECK(n.rejections(10, 2) == 0);
  CHECK(n.rejections(2, 0) + n.rejections(10, 2) == 0);
  CHECK(n.rejections(14, 0) == 10);
  CHECK(n.rejections(10, 2) == 1);
}

TEST_CASE("a node that reaches only some leaders sends a worker on, and serves it if it returns") {
  relaying_node n;
  CHECK(n.rejections(23, 1) == 2);
}

TEST_CASE("a superseded worker that keeps its runs gets actors' turns again after going back") {
  relaying_node n;
  const auto exchange = [&n](const take_reply& reply) {
    n.workers.exchange(1, {.worker = "w", .app = n.app, .capacity = 1, .keeps_runs = true}, 0);
    n.workers.taken(n.workers.take_output({1}, 0).takes.at(0).id, reply, 0);
    return n.workers.take_output({1}, 0).replies.at(0).second.value();
  };
  CHECK(exchange({.newest_version = 2}).superseded_by == 2);
  const turn read{.basis = {.version = 1}, .node = 1};
  CHECK(exchange({.turns = {read}, .newest_version = 1}).turns.size() == 1);
}

TEST_CASE("an exchange ends when a take through another node replaces its own") {
  relaying_node n;
  n.workers.exchange(1, {.worker = "w", .app = n.app, .capacity = 1, .wait_ms = 5000}, 0);
  const auto is_replaced = GENERATE(false, true);
  const auto now_ms = is_replaced ? 20 : take_wait_ms;
  n.workers.taken(n.workers.take_output({1}, 0).takes.at(0).id, take_reply{}, now_ms);
  const auto out = n.workers.take_output({1}, now_ms);
  CHECK(out.replies.size() == (is_replaced ? 1 : 0));
  CHECK(out.takes.size() == (is_replaced ? 0 : 1));
}

TEST_CASE("a worker that has closed its connections is gone, unless it opens another in time") {
  relaying_node n;
  const auto returns = GENERATE(false, true);
  n.workers.exchange(1, {.worker = "w", .app = n.app}, 0);
  n.workers.disconnect("w", 0);
  CHECK(n.workers.take_output({1}, 0).wake_ms < 500);
  if (returns) n.workers.exchange(2, {.worker = "w", .app = n.app}, 260);
  const auto takes = n.workers.take_output({1}, 500).takes;
  CHECK((!takes.empty() && takes[0].request.is_gone) == !returns);
}

TEST_CASE("each worker's timers fire without an input, until the relay has forgotten all") {
  relaying_node n;
  n.workers.exchange(1, {.worker = "a", .app = n.app, .capacity = 1, .wait_ms = 900}, 0);
  n.workers.exchange(2, {.worker = "b", .app = n.app, .capacity = 1, .wait_ms = 300}, 0);
  n.workers.taken(n.workers.take_output({1}, 0).takes.at(0).id,
                  raft::unexpected(error{error_code::unreachable, "cut off", {}}), 0);
  CHECK(n.workers.take_output({1}, 0).wake_ms == 100);
  CHECK(n.workers.take_output({1}, 100).takes.at(0).request.worker == "a");
  CHECK(n.workers.take_output({1}, 101).wake_ms == 300);
  CHECK(n.workers.take_output({1}, 300).replies.at(0).first == 2);
  const auto last = n.workers.take_output({1}, 900);
  CHECK(last.replies.at(0).first == 1);
  REQUIRE(last.wake_ms != never_ms);
  CHECK(n.workers.take_output({1}, last.wake_ms).wake_ms == never_ms);
}

TEST_CASE("a waiting worker's take goes to a new node at once, as does its departure") {
  relaying_node n;
  n.workers.exchange(1, {.worker = "w", .app = n.app, .capacity = 1, .wait_ms = 900}, 0);
  CHECK(n.workers.take_output({1}, 0).takes.size() == 1);
  CHECK(n.workers.take_output({1, 2}, 1).takes.at(0).node == 2);
  const auto is_draining = GENERATE(false, true);
  is_draining ? n.workers.abandon_all() : n.workers.abandon(1, "w");
  CHECK(n.workers.take_output({1, 2}, 2).takes.at(1).request.is_gone);
}

TEST_CASE("a take has the worker's types and limit, and the SDK level that 0.6.0 routes by") {
  relaying_node n;
  n.workers.exchange(
      1,
      {.worker = "w", .app = n.app, .capacity = 1, .held_bytes_max = 4096, .served_types = "Log"},
      0);
  const auto sent = n.workers.take_output({1}, 0).takes.at(0).request;
  CHECK(sent.served_types == "Log");
  CHECK(sent.held_bytes_max == 4096);
  CHECK(sent.sdk_level == 7);
}

}  // namespace troupe::durable::worker_test
