// C++ actors with TROUPE_RETRY_EXCEPTIONS.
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
  test_shard s({}, retrying_probes());
  s.call("a", {step{how, "a", 0, late_note()}});
  s.drain();
  s.call("b", {step{verb::send, "a", 0, {step{verb::note, "second"}}}});
  for (std::uint64_t age_ms = 0; age_ms < 1000;) {
    s.drain();
    s.restart(retrying_probes());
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
  CHECK(s.status().timers == 0);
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
