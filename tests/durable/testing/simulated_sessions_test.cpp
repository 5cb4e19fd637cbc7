// Sessions in the simulation: deduplication, order and expiry, in virtual time.
#include <catch2/catch.hpp>

#include "examples/leases/lock_table.hpp"
#include "examples/shop/shop.hpp"
#include "troupe/session.hpp"
#include "troupe/testing.hpp"

namespace troupe::durable::session_scenarios {
namespace {

using namespace std::chrono_literals;
using troupe::testing::simulation;

/// Appends each command to one text, and replies with the text's length.
struct appender : processor {
  [[nodiscard]] std::string group() const override { return "appender"; }
  reply apply(const command& entry, state_batch& batch) override {
    const auto text = batch.get("text").value_or("").append(entry.data.view());
    batch.put("text", text);
    return reply::ok(std::to_string(text.size()));
  }
  [[nodiscard]] reply query(std::string_view /*request*/, const state_view& view) const override {
    return reply::ok(view.get("text").value_or(""));
  }
};

std::shared_ptr<processor> make_appender() {
  return std::make_shared<appender>();
}

std::string text_in(simulation& cluster) {
  return std::string(cluster.query("", {.timeout = 1min}).value().data.view());
}

session open_session(simulation& cluster, std::chrono::milliseconds time_to_live = 1h) {
  return cluster.await(session::open(cluster.group(), {time_to_live, 1min})).value();
}

using sender = std::function<void(const shared_bytes&, const completion&)>;

/// Sends "x" during a minute of faults, one command at a time, and repeats it until it succeeds.
/// Returns the replies.
std::vector<std::string> append_through_faults(simulation& cluster, const sender& send) {
  std::vector<std::string> replies;
  bool has_faults = true;
  bool is_done = false;
  completion done = [&](result r) {
    if (r) replies.emplace_back(r->data.view());
    is_done = r && !has_faults;
    if (!is_done) send(shared_bytes("x"), done);
  };
  send(shared_bytes("x"), done);
  cluster.random_faults(1min);
  cluster.heal();
  has_faults = false;
  REQUIRE(cluster.run_until([&] { return is_done; }, 5min));
  return replies;
}

/// The replies, each with its index and term, and the time at the end.
std::string trace_of(int seed) {
  simulation cluster(make_appender, {.seed = seed});
  const auto through = open_session(cluster);
  std::string trace;
  append_through_faults(cluster, [&](const shared_bytes& command, const completion& done) {
    through.propose(command, {.timeout = 5s}, [&trace, done](result r) {
      trace += r ? to_string(r->index) + '/' + to_string(r->term) : r.error().message;
      done(std::move(r));
    });
  });
  return trace + std::to_string(cluster.now().time_since_epoch().count());
}

}  // namespace

TEST_CASE("a command in a simulated session is applied once through kills and lost replies") {
  simulation cluster(make_appender, {.seed = GENERATE(1, 2, 3)});
  const auto through = open_session(cluster);
  const auto replies =
      append_through_faults(cluster, [&](const shared_bytes& command, const completion& done) {
        through.propose(command, {.timeout = 5min}, done);
      });
  REQUIRE(replies.size() > 100);
  for (std::size_t i = 0; i < replies.size(); ++i) REQUIRE(replies[i] == std::to_string(i + 1));
  CHECK(text_in(cluster).size() == replies.size());
}

TEST_CASE("the same retries without a session apply commands twice") {
  simulation cluster(make_appender, {.seed = GENERATE(1, 2, 3)});
  const auto replies =
      append_through_faults(cluster, [&](const shared_bytes& command, const completion& done) {
        cluster.group().propose(command, {.timeout = 2s}, done);
      });
  CHECK(text_in(cluster).size() > replies.size());
}

TEST_CASE("a simulated session keeps the order of commands that are in flight together") {
  const bool has_session = GENERATE(true, false);
  simulation cluster(make_appender, {.seed = GENERATE(1, 2, 3)});
  const auto through = open_session(cluster);
  std::string sent;
  for (int round = 0; round < 10; ++round) {
    std::vector<std::future<result>> replies;
    for (char letter = 'a'; letter <= 'z'; ++letter) {
      sent += letter;
      replies.push_back(has_session ? through.propose({letter}, {.timeout = 1min})
                                    : cluster.group().propose({letter}, {.timeout = 1min}));
    }
    cluster.run_for(1ms * round);
    cluster.restart(cluster.leader());
    for (auto& each : replies) {
      const auto replied = cluster.await(std::move(each));
      CHECK((replied || !has_session));
    }
  }
  CHECK((text_in(cluster) == sent) == has_session);
}

TEST_CASE("a simulated session reaches a node in a snapshot, and outlasts a restart of all") {
  simulation cluster(make_appender);
  const int behind = cluster.leader() % 3 + 1;
  cluster.kill(behind);
  const auto through = open_session(cluster);
  for (int i = 0; i < 100; ++i) REQUIRE(cluster.await(through.propose("x")));
  cluster.heal();
  cluster.run_for(5s);
  for (int node = 1; node <= 3; ++node) cluster.restart(node);
  CHECK(cluster.await(through.propose("x")).value().data.view() == "101");

  cluster.run_for(5s);
  cluster.rescue(0, behind);
  CHECK(cluster.await(through.propose("x")).value().data.view() == "102");
}

TEST_CASE("a simulated session expires in virtual time, but not because of a wrong clock") {
  simulation cluster(make_appender);
  const auto through = open_session(cluster, 1min);
  for (int node = 1; node <= 3; ++node) cluster.set_clock_offset(node, 24h);
  cluster.restart(cluster.leader());
  CHECK(cluster.await(through.propose("a")));
  cluster.run_for(50s);
  CHECK(cluster.await(through.propose("b")));
  cluster.run_for(70s);
  CHECK(cluster.await(through.propose("c")).error().code == error_code::session_expired);
  CHECK(text_in(cluster) == "ab");
}

TEST_CASE("a simulated session times out in virtual time") {
  simulation cluster(make_appender);
  const auto through = open_session(cluster);
  for (int node = 1; node <= 3; ++node) cluster.kill(node);
  const auto start = cluster.now();
  CHECK(cluster.await(through.propose("a", {.timeout = 10min})).error().code ==
        error_code::no_leader);
  CHECK(cluster.now() - start > 9min);
  CHECK(cluster.now() - start <= 10min);
}

TEST_CASE("a restored simulation knows the sessions of its backup, and no later one") {
  simulation cluster(make_appender);
  const auto early = open_session(cluster);
  const auto saved = cluster.backup();
  const auto late = open_session(cluster);
  cluster.restore(saved);
  for (int i = 0; i < 5; ++i) CHECK(open_session(cluster).id() != late.id());
  CHECK(cluster.await(late.propose("l")).error().code == error_code::session_expired);
  CHECK(cluster.await(early.propose("e")));
}

TEST_CASE("a timed processor takes commands in a simulated session") {
  simulation cluster(locks_kind(), "locks:a");
  const auto through = open_session(cluster);
  cluster.kill(cluster.leader());
  const auto token = cluster.await(through.propose("acquire door ann 60000")).value().index;
  CHECK(cluster.query("holder door").value().data.view() == "ann " + to_string(token));
  cluster.run_for(2min);
  CHECK(cluster.query("holder door").value().data.view().empty());
}

TEST_CASE("a simulated app rejects a session, as a node does") {
  simulation cluster(shop());
  CHECK(cluster.await(session::open(cluster.group())).error().code == error_code::invalid_argument);
}

TEST_CASE("the same seed gives the same run of a session") {
  CHECK(trace_of(1) == trace_of(1));
  CHECK(trace_of(1) != trace_of(2));
}

}  // namespace troupe::durable::session_scenarios
