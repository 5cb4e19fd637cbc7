// Rates, and pauses of a type, in a C++ app.
#include <catch2/catch.hpp>
#include <string>

#include "tests/durable/workflow/scripted_app.hpp"

namespace troupe::workflow_test {
namespace {

std::string rated_echo(workflow& w, const job& input) {
  return w.effect(echo{input.text}, {.name = "mail", .max = 2, .per = 30s}).get();
}

void start_echo(scripted_cluster& c, const std::string& text) {
  REQUIRE(c.sim.call(c.sim.ref<scripted>(text), job{text}));
  c.sim.run_for(300ms);
}

}  // namespace

TEST_CASE("a rate holds across shards and a failover") {
  scripted_cluster c(rated_echo, scripted_app().actors<step_limits>().shards(4), at_level(5));
  for (const char* text : {"a", "b", "c", "d", "e"}) start_echo(c, text);
  c.sim.kill(c.sim.leader());
  c.sim.run_for(20s);
  CHECK(c.echoes() == "a b ");
  c.sim.run_for(20s);
  CHECK(c.echoes() == "a b c d ");
  CHECK(c.end("e") == "completed: e");
}

TEST_CASE("the retries of a C++ effect wait for its rate, outside their retry period") {
  const auto shards = GENERATE(1, 4);
  scripted_cluster c(rated_echo, scripted_app().actors<step_limits>().shards(shards), at_level(5));
  c.down = {"a"};
  start_echo(c, "a");
  c.sim.run_for(20s);
  CHECK(c.sim.effects<echo>().at(0).attempts == 2);
  c.sim.run_for(20s);
  CHECK(c.sim.effects<echo>().at(0).attempts == 4);
  c.down.clear();
  c.sim.kill(c.sim.leader());
  c.sim.run_for(10s);
  CHECK(c.sim.effects<echo>().at(0).attempts == 4);
  CHECK(c.end("a") == "completed: a");
}

TEST_CASE("an effect that ends while its retry waits for a rate uses no further permit") {
  scripted_cluster c(rated_echo, scripted_app().actors<step_limits>(), at_level(5));
  c.down = {"a"};
  start_echo(c, "a");
  c.sim.run_for(2s);
  REQUIRE(c.control(durable::actor_action::terminate_run, "a").empty());
  for (const char* text : {"b", "c"}) start_echo(c, text);
  c.sim.run_for(35s);
  CHECK(c.echoes() == "a b c ");
  CHECK(c.sim.effects<echo>().at(0).attempts == 2);
}

TEST_CASE("a run with a rate is stuck below level 5") {
  scripted_cluster c(rated_echo, scripted_app().actors<step_limits>(), at_level(4));
  CHECK_THAT(c.start_and_end(), Contains("stuck") && Contains("level 5"));
}

TEST_CASE("the effects, timers and messages of a paused type wait, also after a failover") {
  const script body = [](workflow& w, const job& input) {
    if (input.text == "sleeps") w.sleep(2s).get();
    return w.effect(echo{input.text}).get();
  };
  scripted_cluster c(body, scripted_app(), at_level(5));
  c.down = {"retries"};
  for (const char* text : {"retries", "sleeps"}) start_echo(c, text);
  REQUIRE(c.control(durable::actor_action::pause_type, "").empty());
  c.sim.run_for(1s);
  const auto attempts = c.sim.effects<echo>().at(0).attempts;
  c.down.clear();
  REQUIRE(c.sim.call(c.sim.ref<tally>("sent"), launch{}));
  CHECK_THAT(c.rejection_of(job{}), Contains("paused"));
  c.sim.kill(c.sim.leader());
  c.sim.run_for(5s);
  CHECK(c.echoes() == "retries ");
  CHECK(c.sim.effects<echo>().at(0).attempts == attempts);
  CHECK(c.status("sent").phase.empty());

  REQUIRE(c.control(durable::actor_action::resume_type, "").empty());
  CHECK(c.end("retries") == "completed: retries");
  CHECK(c.end("sleeps") == "completed: sleeps");
  CHECK_FALSE(c.status("sent").phase.empty());
}

}  // namespace troupe::workflow_test
