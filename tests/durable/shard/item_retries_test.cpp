// C++ actors whose handlers throw.
#include <algorithm>
#include <catch2/catch.hpp>
#include <set>

#include "tests/durable/shard/test_shard.hpp"

namespace troupe::durable::shard_test {
namespace {

struct retrying_actor {
  TROUPE_FIELDS(retrying_actor)
  TROUPE_RETRY_EXCEPTIONS()
  using api = list<notice>;
  static void on(context& /*c*/, const notice& /*m*/) {}
};

std::shared_ptr<const app_definition> retrying_probes() {
  auto defined = std::make_shared<app_definition>(*probe_app());
  defined->schema.actors.at("probe").retries_exceptions = true;
  return defined;
}

/// Throws during the first second.
std::vector<step> late_note() {
  return {step{verb::fail_before, "", start_ms + 1000}, step{verb::note, "first"}};
}

}  // namespace

TEST_CASE("TROUPE_RETRY_EXCEPTIONS is part of the schema") {
  const auto defined = app("retries").actors<retrying_actor>().definition().value();
  CHECK(defined->schema.actors.at("retrying_actor").retries_exceptions);
  CHECK(check_compatible(probe_app()->schema, retrying_probes()->schema).code ==
        error_code::invalid_argument);
}

TEST_CASE("a message or timer whose handler throws runs again after growing pauses, in order") {
  const auto how = GENERATE(verb::send, verb::set_timer);
  const bool is_default = GENERATE(true, false);
  const auto program = is_default ? probe_app() : retrying_probes();
  test_shard s({}, program, true, 0,
               is_default ? codec::newest_group_level : codec::group_level::level_7);
  s.call("a", {step{how, "a", 0, late_note()}});
  s.drain();
  s.call("b", {step{verb::send, "a", 0, {step{verb::note, "second"}}}});
  for (std::uint64_t age_ms = 0; age_ms < 1000;) {
    s.drain();
    s.restart(program);
    CHECK(s.notes("a").empty());
    const auto pause_ms = s.status().next_tick_ms - s.stamp.time_ms;
    REQUIRE(pause_ms >= std::max<std::uint64_t>(age_ms / 2, 100));
    REQUIRE(pause_ms <= std::max<std::uint64_t>(age_ms * 3 / 2, 150));
    s.tick(pause_ms);
    age_ms += pause_ms;
  }
  s.drain();
  CHECK(s.notes("a") == "first second");
  CHECK(s.dead_letters().empty());
  CHECK(s.status().timers + s.status().backlogs.rows + s.status().messages.bytes == 0);
}

TEST_CASE("an actor whose handler keeps throwing is listed with the error until that item leaves") {
  test_shard s;
  s.call("a", {step{GENERATE(verb::send, verb::set_timer), "a", 0, late_note()}});
  s.drain();
  s.tick(500);
  s.drain();
  CHECK(s.status().backlogs.paused(pause_reason::exception).since_ms == start_ms);
  CHECK(s.read<paused_reply>(paused_query{}).actors.at(0).pause == pause_reason::exception);
  const auto pending = s.read<inspect_reply>(inspect_query{{"probe", "a"}}).pending;
  CHECK(std::ranges::count(pending, "the handler threw: too early",
                           [](const work_item& item) { return item.reason.message; }) == 1);
  CHECK(s.apply(test_shard::call_of("a", {{verb::note, "a call need not wait"}})).success);

  if (GENERATE(true, false)) {
    s.tick(5000);
  } else {
    s.apply(control_command{actor_action::purge, {"probe", "a"}});
  }
  s.drain();
  CHECK(s.status().backlogs.paused(pause_reason::exception).count == 0);
  CHECK(s.rows('v') + s.rows('b') + s.status().messages.bytes == 0);
}

TEST_CASE("the retries of a handler continue after a reset of the time") {
  test_shard s;
  s.stamp.time_ms += std::uint64_t{365} * 86'400'000;
  const auto wrong_ms = s.stamp.time_ms;
  s.call("a", {step{verb::send, "a", 0, {step{verb::fail, "down"}}}});
  s.drain();
  REQUIRE(s.status().next_tick_ms > wrong_ms);

  s.stamp.time_ms = start_ms;
  REQUIRE(s.apply(reset_time_command{}).success);
  s.drain();
  CHECK(s.status().backlogs.paused(pause_reason::exception).since_ms == start_ms);
  CHECK(s.status().next_tick_ms <= start_ms + 150);
  s.tick(10'000);
  s.drain();
  CHECK(s.status().next_tick_ms >= s.stamp.time_ms + 5000);
}

TEST_CASE("a request whose handler throws is retried only with TROUPE_RETRY_EXCEPTIONS") {
  const bool retries = GENERATE(true, false);
  test_shard s({}, retries ? retrying_probes() : probe_app());
  s.call("a", {step{verb::request, "b", 0, late_note()}});
  s.drain();
  s.tick(5000);
  s.drain();
  CHECK(s.notes("b") == (retries ? "first" : ""));
}

TEST_CASE("below level 8 a message whose handler throws is a dead letter by default") {
  test_shard s({}, probe_app(), true, 0, codec::group_level::level_7);
  s.call("a", {step{verb::send, "b", 0, late_note()}});
  s.drain();
  CHECK(s.dead_letters().size() == 1);
}

TEST_CASE("actors whose handlers throw at the same time get different pauses") {
  std::set<std::uint64_t> retries_ms;
  for (int i = 0; i < 10; ++i) {
    test_shard s({}, retrying_probes());
    s.call("a", {step{verb::send, std::to_string(i), 0, late_note()}});
    s.drain();
    retries_ms.insert(s.status().next_tick_ms);
  }
  CHECK(retries_ms.size() > 4);
}

TEST_CASE("a rejection is not retried, nor is an exception below level 5") {
  const bool is_new = GENERATE(true, false);
  test_shard s({}, retrying_probes(), true, 0,
               is_new ? codec::group_level::level_5 : codec::group_level::level_4);
  s.call("b", {step{verb::send, "a", 0, {step{is_new ? verb::reject : verb::fail, "no"}}}});
  s.drain();
  CHECK(s.dead_letters().size() == 1);
}

}  // namespace troupe::durable::shard_test
