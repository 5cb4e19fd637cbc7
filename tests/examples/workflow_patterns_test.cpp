// The examples do what docs/concepts/workflows.md says.
#include "examples/cookbook/workflow_patterns.hpp"

#include <catch2/catch.hpp>
#include <chrono>
#include <string>
#include <troupe/testing.hpp>
#include <vector>

namespace workflow_patterns {
namespace {

using namespace std::chrono_literals;
using troupe::testing::simulation;

std::string track(const ship& request, const troupe::attempt& /*attempt*/) {
  return "track-" + request.item;
}

troupe::app app_with_effects() {
  return app()
      .effect<ship>(track)
      .effect<recall>([](const recall&, const troupe::attempt&) {})
      .effect<bill>([](const bill&, const troupe::attempt&) {})
      .effect<post>([](const post&, const troupe::attempt&) {});
}

}  // namespace

TEST_CASE("workflow patterns: children run in parallel, and are cancelled with their parent") {
  simulation sim(app_with_effects());
  sim.stub<ship>(track);
  const auto kept = sim.ref<order>("o1");
  const auto cancelled = sim.ref<order>("o2");
  REQUIRE(sim.await(kept.start(basket{{"lamp", "desk"}})));
  REQUIRE(sim.await(cancelled.start(basket{{"sofa"}})));
  sim.run_for(1h);
  REQUIRE(sim.await(cancelled.cancel()));
  sim.run_for(48h);
  CHECK(sim.await(kept.result(1min)).value() ==
        std::vector<std::string>{"track-lamp", "track-desk"});
  CHECK(sim.await(cancelled.status()).value().phase == "failed");
  REQUIRE(sim.effects<recall>().size() == 1);
  CHECK(sim.effects<recall>().at(0).request.item == "sofa");
}

TEST_CASE("workflow patterns: a restart empties the journal and bills each month once") {
  simulation sim(app_with_effects());
  const auto run = sim.ref<subscription>("ann");
  REQUIRE(sim.await(run.start(plan{11})));
  sim.run_for(1h);
  // A running node reads its clock every second, and a month of that takes minutes with sanitizers.
  for (const int node : {1, 2, 3}) sim.kill(node);
  sim.run_for(std::chrono::days{29});
  sim.heal();
  sim.run_for(12h);
  CHECK(sim.effects<bill>().size() == 1);
  sim.run_for(24h);
  REQUIRE(sim.effects<bill>().size() == 2);
  CHECK(sim.effects<bill>().at(1).request.month == 12);
  CHECK(sim.await(run.status()).value().steps == 2);
}

TEST_CASE("workflow patterns: a transfer is cancelled only before its shield") {
  simulation sim(app_with_effects());
  const auto early = sim.ref<transfer>("t1");
  const auto late = sim.ref<transfer>("t2");
  REQUIRE(sim.await(early.start(wire{"cy", "di", 7})));
  REQUIRE(sim.await(late.start(wire{"ann", "bo", 5})));
  REQUIRE(sim.await(early.cancel()));
  sim.run_for(2h);
  REQUIRE(sim.await(late.cancel()));
  sim.run_for(24h);
  CHECK(sim.await(early.status()).value().phase == "failed");
  CHECK(sim.await(late.result(1min)).value() == "transferred");
  REQUIRE(sim.effects<post>().size() == 2);
  CHECK(sim.effects<post>().at(1).request.account == "bo");
}

}  // namespace workflow_patterns
