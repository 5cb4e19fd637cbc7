// The options that trade the freshness of followers for speed, for a processor object and for one
// in a typed actor, in virtual time.
#include "tests/groups/virtual_cluster.hpp"
#include "troupe/caf.hpp"

namespace follower_options_test {
namespace {

using namespace troupe;
using namespace troupe::testing;

struct options {
  bool may_lag = false;
  bool may_apply_late = false;
  std::shared_ptr<int> applied = std::make_shared<int>(0);  ///< commands, by all replicas
};

class with_options final : public counting {
 public:
  explicit with_options(options chosen) : counting("orders"), chosen_(std::move(chosen)) {}
  reply apply(const command& c, state_batch& batch) override {
    ++*chosen_.applied;
    return counting::apply(c, batch);
  }
  [[nodiscard]] bool followers_may_lag() const override { return chosen_.may_lag; }
  [[nodiscard]] bool followers_may_apply_late() const override { return chosen_.may_apply_late; }

 private:
  options chosen_;
};

kind_definition orders(const options& chosen, bool is_in_actor) {
  if (!is_in_actor) {
    return {"orders", [=](const group_context&) { return std::make_shared<with_options>(chosen); }};
  }
  using actor = troupe::processor_actor<>;
  return groups::actor_group<actor>("orders", [=](actor::pointer self, const troupe::replica& own) {
    return own.behavior(self, std::make_shared<with_options>(chosen));
  });
}

struct orders_cluster : virtual_cluster {
  explicit orders_cluster(const kind_definition& defined) : virtual_cluster(3, {}) {
    start_all();
    for (const auto& [id, n] : nodes()) REQUIRE(add(id, defined).code == error_code::ok);
    writer = await_leader();
    t.pass(1s);
  }

  /// Returns the write's index, once a message that left with its response has arrived.
  raft::log_index write(const std::string& text) {
    heard.clear();
    propose(writer, text);
    REQUIRE(t.pass_until([&] { return !heard.empty(); }));
    REQUIRE(heard == std::vector{text + " ok"});
    t.pass(network->latency);
    return status(writer).core.commit;
  }

  raft::node_id writer;
};

TEST_CASE("a follower learns of a commit at the next tick only if the processor allows that") {
  const bool is_in_actor = GENERATE(false, true);
  const bool may_lag = GENERATE(false, true);
  CAPTURE(is_in_actor, may_lag);
  orders_cluster c(orders({.may_lag = may_lag}, is_in_actor));
  const auto follower = c.follower();
  int delayed = 0;
  // A round takes 23 ms, so the writes fall on every millisecond of the 10 ms tick.
  for (int round = 0; round < 10; ++round) {
    const auto written = c.write("a");
    if (c.status(follower).core.commit < written) ++delayed;
    c.t.pass(20ms);
    CHECK(c.status(follower).core.commit == written);
  }
  CAPTURE(delayed);
  CHECK((may_lag ? delayed >= 8 : delayed == 0));
}

TEST_CASE("a follower applies late only if the processor allows that, and before a query") {
  const bool is_in_actor = GENERATE(false, true);
  const bool may_apply_late = GENERATE(false, true);
  CAPTURE(is_in_actor, may_apply_late);
  const options chosen{.may_apply_late = may_apply_late};
  orders_cluster c(orders(chosen, is_in_actor));
  const auto follower = c.follower();
  c.write("first");  // the first after a pause is always applied at once
  REQUIRE(*chosen.applied == 3);
  c.write("second");
  CHECK(*chosen.applied == (may_apply_late ? 4 : 6));
  CHECK_THAT(c.state_of(follower), Catch::Contains("first=1 second=1"));
}

}  // namespace
}  // namespace follower_options_test
