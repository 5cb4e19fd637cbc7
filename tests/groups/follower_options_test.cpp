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
};

class with_options final : public counting {
 public:
  explicit with_options(options chosen) : counting("orders"), chosen_(chosen) {}
  [[nodiscard]] bool followers_may_lag() const override { return chosen_.may_lag; }
  [[nodiscard]] bool followers_may_apply_late() const override { return chosen_.may_apply_late; }

 private:
  options chosen_;
};

kind_definition orders(options chosen, bool is_in_actor) {
  if (!is_in_actor) {
    return {"orders", [=](const group_context&) { return std::make_shared<with_options>(chosen); }};
  }
  using actor = troupe::processor_actor<>;
  return groups::actor_group<actor>("orders", [=](actor::pointer self, const troupe::replica& own) {
    return own.behavior(self, std::make_shared<with_options>(chosen));
  });
}

/// Three nodes that have just acknowledged a write.
struct written_cluster : virtual_cluster {
  explicit written_cluster(const kind_definition& defined) : virtual_cluster(3, {}) {
    start_all();
    for (const auto& [id, n] : nodes()) REQUIRE(add(id, defined).code == error_code::ok);
    const auto writer = await_leader();
    t.pass(1s);
    for (const auto* text : {"first", "second"}) {
      t.pass(100ms);
      heard.clear();
      propose(writer, text);
      t.run();
      REQUIRE(heard == std::vector{text + std::string(" ok")});
    }
    written = status(writer).core.commit;
  }

  raft::log_index written;
};

TEST_CASE("a follower learns of a commit a tick later only if the processor allows that") {
  const bool is_in_actor = GENERATE(false, true);
  const bool may_lag = GENERATE(false, true);
  CAPTURE(is_in_actor, may_lag);
  written_cluster c(orders({.may_lag = may_lag}, is_in_actor));
  const auto follower = c.follower();
  CHECK((c.status(follower).core.commit < c.written) == may_lag);
  c.t.pass(20ms);
  CHECK(c.status(follower).core.commit == c.written);
}

TEST_CASE("a follower applies late only if the processor allows that, and before a query") {
  const bool is_in_actor = GENERATE(false, true);
  const bool may_apply_late = GENERATE(false, true);
  CAPTURE(is_in_actor, may_apply_late);
  written_cluster c(orders({.may_apply_late = may_apply_late}, is_in_actor));
  const auto follower = c.follower();
  const auto core = c.status(follower).core;
  REQUIRE(core.commit == c.written);
  CHECK((core.applied < c.written) == may_apply_late);
  CHECK_THAT(c.state_of(follower), Catch::Contains("first=1 second=1"));
}

}  // namespace
}  // namespace follower_options_test
