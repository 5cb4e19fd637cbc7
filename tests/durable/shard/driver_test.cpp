// Effects, and the driver that proposes a shard's pending work.
#include "durable/shard/driver.hpp"

#include <catch2/catch.hpp>
#include <set>

#include "tests/durable/shard/test_shard.hpp"
#include "troupe/app.hpp"

namespace troupe::durable::shard_test {
namespace {

/// A driver whose requests go straight to the shard.
struct driven {
  explicit driven(test_shard& target, driver_options options = {.origin = 7})
      : s(target), logic(probe_app(), options) {}

  /// Until the driver has nothing to send. Returns the number of requests.
  std::size_t settle() {
    std::size_t sent = 0;
    for (int round = 0; round < 1000; ++round) {
      logic.observe(s.summary.status);
      auto out = logic.take_output(s.stamp.time_ms);
      started.insert(started.end(), out.attempts.begin(), out.attempts.end());
      wake_ms = out.wake_ms;
      if (out.requests.empty()) return sent;
      for (const auto& request : out.requests) serve(request);
      sent += out.requests.size();
    }
    throw std::runtime_error("the driver does not settle");
  }

  void serve(const driver_request& request) {
    auto r = request.is_query ? s.processor->query(request.bytes, *s.state.view())
                              : s.apply_bytes(request.bytes);
    if (losses > 0) {
      --losses;
      logic.completed(request.id, raft::unexpected(error{error_code::outcome_unknown, "", ""}));
    } else if (r.success) {
      logic.completed(request.id, response{raft::bytes(std::move(r.data)), {}, {}});
    } else {
      logic.completed(request.id, raft::unexpected(error{r.code, r.error, ""}));
    }
  }

  /// Runs the effects that have started.
  void finish() {
    for (const auto& effect : std::exchange(started, {})) {
      logic.attempt_finished(effect.id, run_attempt(*probe_app(), effect, {effect.key}));
    }
    settle();
  }

  /// Returns how long the driver slept.
  std::uint64_t wake() {
    const auto slept_ms = wake_ms - std::exchange(s.stamp.time_ms, wake_ms);
    settle();
    return slept_ms;
  }

  test_shard& s;
  driver logic;
  std::vector<effect_attempt> started;
  std::uint64_t wake_ms = never_ms;
  int losses = 0;  ///< of the next results
};

}  // namespace

TEST_CASE("a new driver reads the status and declares the schema and then rests") {
  test_shard s({}, probe_app(), false);
  driven d(s);
  const auto first = d.logic.take_output(start_ms);
  REQUIRE(first.requests.size() == 1);
  CHECK(d.logic.take_output(start_ms).requests.empty());
  d.serve(first.requests[0]);
  CHECK(d.settle() == 1);
  CHECK(s.status().schema_version == 1);
  CHECK(d.wake_ms == never_ms);
}

TEST_CASE("a driver does not declare its schema while another version is active") {
  test_shard s({}, probe_app(), false);
  driven d(s);
  d.logic.set_active_version(2);
  CHECK(d.settle() == 0);
}

TEST_CASE("a driver proposes a tick only when a timer is due") {
  test_shard s;
  driven d(s);
  s.call("a", {{verb::set_timer, "t", 900'000, {{verb::note, "fired"}}}});
  CHECK(d.settle() == 0);
  CHECK(d.wake() == 900'000);
  CHECK(s.notes("a") == "fired");
  CHECK(d.wake_ms == never_ms);
}

TEST_CASE("a driver ignores a status that is older than one it has seen") {
  test_shard s;
  const auto older = s.status();
  s.call("a", {{verb::set_timer, "t", 5}});
  driver logic(probe_app(), {.origin = 7});
  logic.observe(s.status());
  logic.observe(older);
  CHECK(logic.take_output(start_ms).wake_ms == start_ms + 5);
}

TEST_CASE("a driver drains the outbox and pauses after each lost result") {
  test_shard s({.entry_handlers_max = 1});
  driven d(s);
  s.call("a", std::vector<step>(8, {verb::send, "b", 0, {{verb::note, "m"}}}));
  d.losses = 5;
  d.settle();
  for (const std::uint64_t pause_ms : {100U, 200U, 400U, 800U, 800U}) CHECK(d.wake() == pause_ms);
  CHECK(s.notes("b") == "m m m m m m m m");
}

TEST_CASE("a driver does nothing for a restored shard until it is started") {
  test_shard s;
  s.call("a", {{verb::effect, "e"}, {verb::set_timer, "t"}});
  s.stamp.origin = 8;
  driven d(s, {.origin = 8});
  CHECK(d.settle() == 0);
  s.apply(start_command{});
  d.settle();
  CHECK(d.started.size() == 1);
}

TEST_CASE("overlapping drivers run an effect with the same key and the actor gets one result") {
  test_shard s;
  s.call("a", {{verb::effect, "paid"}});
  driven deposed(s);
  driven current(s);
  deposed.settle();
  current.settle();
  CHECK(deposed.started.at(0).key == current.started.at(0).key);
  current.losses = 1;
  current.finish();
  current.wake();
  deposed.finish();
  CHECK(current.started.empty());
  CHECK(s.notes("a") == "1=paid");
  CHECK(s.status().effects.bytes == 0);
}

TEST_CASE("effect keys differ between effects and clusters and a result needs the right key") {
  test_shard s;
  test_shard restored;
  restored.stamp.origin = 8;
  restored.apply(start_command{});
  s.apply(start_command{});
  std::set<std::string> keys;
  for (auto* each : {&s, &restored}) {
    each->call("a", {{verb::effect}, {verb::effect}});
    for (const auto& effect : each->effects()) keys.insert(effect.effect_key);
  }
  CHECK(keys.size() == 4);
  const auto foreign = s.effects().at(0);
  restored.apply(effect_done_command{foreign.id, foreign.effect_key});
  CHECK(restored.effects().size() == 2);
}

TEST_CASE("a driver runs at most 16 effects at once") {
  test_shard s;
  driven d(s);
  s.call("a", std::vector<step>(40, {verb::notify}));
  d.settle();
  for (const std::size_t running : {16U, 16U, 8U, 0U}) {
    CHECK(d.started.size() == running);
    d.finish();
  }
  CHECK(s.effects().empty());
  CHECK(s.dead_letters().empty());
}

TEST_CASE("an effect that throws is retried with backoff for 12 hours") {
  test_shard s;
  driven d(s);
  s.call("a", {{verb::effect, "throw"}});
  d.settle();
  std::vector<std::uint64_t> delays;
  for (d.finish(); d.wake_ms != never_ms && delays.size() < 200; d.finish()) {
    delays.push_back(d.wake());
    if (d.started.at(0).number != delays.size() + 1) FAIL("attempt " << d.started[0].number);
  }
  CHECK(delays.at(0) == 1000);
  CHECK(delays.at(1) == 2000);
  CHECK(delays.back() == 600'000);
  CHECK((s.stamp.time_ms - start_ms) / 600'000 == 72);
  CHECK(std::chrono::milliseconds(s.stamp.time_ms - start_ms) < app_options{}.idempotency_key_ttl);
  CHECK_THAT(s.notes("a"), Catch::StartsWith("1!") && Catch::EndsWith("down"));
  CHECK_FALSE(s.dead_letters().at(0).can_retry);
}

TEST_CASE("after an outage, an effect runs only while its receiver still has the key") {
  test_shard s;
  s.call("a", {{verb::notify, "old"}});
  s.stamp.time_ms += 1;
  s.call("a", {{verb::notify, "recent"}});
  s.stamp.time_ms = start_ms + std::uint64_t{23} * 3'600'000;
  driven d(s);
  d.settle();
  REQUIRE(d.started.size() == 1);
  CHECK(d.started[0].id == 2);
  d.finish();
  const auto letter = s.dead_letters().at(0);
  CHECK(letter.id == 1);

  s.apply(resolve_command{letter.dead_letter_id, true});
  d.settle();
  CHECK(d.started.at(0).key == letter.effect_key);
}

TEST_CASE("retries and new effects do not starve each other") {
  test_shard s;
  driven d(s, {.origin = 7, .attempts_max = 1, .backoff_ms_min = 0});
  s.call("a", {{verb::effect, "throw"}, {verb::effect, "x"}, {verb::effect, "y"}});
  d.settle();
  std::string order;
  for (int i = 0; i < 6; ++i, d.finish()) order += std::to_string(d.started.at(0).id);
  CHECK(order == "112131");
}

TEST_CASE("a driver survives a lost fetch and forgets an effect that another leader ended") {
  test_shard s;
  driven d(s);
  s.call("a", {{verb::effect, "throw"}, {verb::effect, "throw"}});
  d.losses = 1;
  d.settle();
  d.wake();
  const auto ended = d.started.at(0);
  d.finish();
  s.apply(effect_done_command{ended.id, ended.key, {}, encode_value(std::string("done"))});
  d.losses = 2;
  d.wake();
  d.wake();
  REQUIRE(d.started.size() == 1);
  CHECK(d.started[0].id == 2);
  CHECK(d.started[0].number == 2);
}

TEST_CASE("a permanent error ends an effect at once") {
  test_shard s;
  driven d(s);
  s.call("a", {{verb::effect, "deny"}});
  d.settle();
  d.finish();
  CHECK(s.notes("a") == "1!denied");
  CHECK(s.effects().empty());
}

TEST_CASE("a failed effect without a response handler can be retried with the same key") {
  test_shard s;
  driven d(s);
  s.call("a", {{verb::notify}});
  d.settle();
  d.logic.attempt_finished(1, {.failure = {error_code::refused, "no", ""}});
  d.settle();
  s.apply(resolve_command{s.dead_letters().at(0).dead_letter_id, true});
  d.settle();
  CHECK(d.started.at(1).key == d.started.at(0).key);
}

TEST_CASE("at level 2 effects above their limits reject calls and then fail other handlers") {
  shard_at_level_2 s({.effect_bytes_soft = 0, .effect_bytes_hard = 150});
  const step indirect{verb::send, "a", 0, {{verb::effect}}};
  s.call("a", {{verb::effect}});
  CHECK(s.apply(test_shard::call_of("a", {{verb::effect}})).code == error_code::overloaded);
  s.call("a", {indirect, indirect});
  CHECK(s.effects().size() == 2);
  CHECK(s.dead_letters().size() == 1);
}

}  // namespace troupe::durable::shard_test
