// Requests that reach a node while its replica restarts.
#include "cluster_fixture.hpp"

namespace replica_restart_test {

using namespace troupe;
using namespace troupe::testing;
using namespace std::chrono_literals;

namespace {

/// Hides the group's actor, as the registry does between the exit of one and the start of the next.
class restart_gap {
 public:
  explicit restart_gap(node& n)
      : entry_(n.inside().groups->find("counter")), actor_(entry_->actor()) {
    entry_->set_actor(std::nullopt);
  }
  void end() { entry_->set_actor(actor_); }

 private:
  groups::group_entry_ptr entry_;
  std::optional<groups::group_actor> actor_;
};

/// An exception from query_may_scan() ends the processor's actor, and so restarts the replica.
class crashing_counter : public counter {
 public:
  [[nodiscard]] bool query_may_scan(std::string_view /*request*/) const override {
    ++queries;
    throw std::runtime_error("a bug in the processor");
  }
  mutable std::atomic<int> queries = 0;
};

}  // namespace

TEST_CASE("a command and a query that arrive during a restart are served after it") {
  const auto wanted = GENERATE(consistency::linearizable, consistency::local);
  cluster c(1);
  auto counted = c.at(1).group("counter");
  REQUIRE(text_of(counted.propose("5").get()) == "5");

  restart_gap first(c.at(1));
  auto written = counted.propose("1", {patience, {}});
  first.end();
  CHECK(text_of(written.get()) == "6");

  restart_gap second(c.at(1));
  auto read = counted.query("", {patience, wanted});
  second.end();
  CHECK(text_of(read.get()) == "6");
}

TEST_CASE("a leadership transfer that arrives during a restart is served after it") {
  cluster c(3);
  const auto target = c.a_follower();
  auto& asked = *c.nodes().at(c.await_leader());
  const auto outcome = std::make_shared<std::promise<result>>();
  restart_gap gap(asked);
  asked.inside().backend->transfer("counter", to_string(target), patience,
                                   [outcome](result r) { outcome->set_value(std::move(r)); });
  gap.end();
  const auto transferred = outcome->get_future().get();
  INFO(text_of(transferred));
  CHECK(transferred);
}

TEST_CASE("a command whose deadline passes during a restart fails and is never applied") {
  cluster c(1);
  auto counted = c.at(1).group("counter");
  REQUIRE(text_of(counted.propose("5").get()) == "5");
  restart_gap gap(c.at(1));
  const auto late = counted.propose("1", {100ms, {}}).get();
  gap.end();
  REQUIRE_FALSE(late);
  CHECK(late.error().code == error_code::no_leader);
  CHECK(text_of(counted.propose("0").get()) == "5");
}

TEST_CASE("no query fails when its replica exits with the query in its mailbox") {
  cluster c(1);
  auto& n = c.at(1);
  REQUIRE(text_of(n.group("counter").propose("5").get()) == "5");
  const auto entry = n.inside().groups->find("counter");
  for (int round = 0; round < 20; ++round) {
    const auto before = entry->actor();
    REQUIRE(before);
    caf::anon_send_exit(*before, caf::exit_reason::user_shutdown);
    CHECK(text_of(n.group("counter").query("", {patience}).get()) == "5");
    REQUIRE(eventually([&] { return entry->actor() && entry->actor() != before; }));
  }
}

TEST_CASE("a query that ends its processor is not repeated") {
  cluster c(1, {});
  const auto crashing = std::make_shared<crashing_counter>();
  REQUIRE(c.at(1).add(crashing).code == error_code::ok);
  REQUIRE(c.at(1).group("counter").propose("5").get());
  CHECK_FALSE(c.at(1).group("counter").query("").get());
  CHECK(crashing->queries == 1);
}

}  // namespace replica_restart_test
