// Effects, and the driver that proposes a shard's pending work.
#include "durable/shard/driving/driver.hpp"

#include <catch2/catch.hpp>
#include <set>

#include "tests/durable/shard/test_shard.hpp"
#include "troupe/app.hpp"

namespace troupe::durable::shard_test {
namespace {

/// probe_app() with these options for the effect `charge`.
std::shared_ptr<const app_definition> charging(const effect_options& options) {
  auto changed = std::make_shared<app_definition>(*probe_app());
  changed->effects.at("charge").options = options;
  return changed;
}

/// Ends an effect without a driver, as a cancellation does.
void remove_row(test_shard& s, const work_item& effect) {
  s.apply(effect_done_command{effect.id, effect.effect_key, {}, encode_value(std::string())});
}

/// A driver whose requests go straight to the shard.
struct driven {
  explicit driven(test_shard& target, driver_options options = {.origin = 7},
                  const effect_options& of_charge = {})
      : s(target), logic(charging(of_charge), std::move(options)) {}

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

TEST_CASE("a pause uses up no retries, and ages only an effect that may have run") {
  const bool has_run = GENERATE(false, true);
  const auto hours = GENERATE(13U, 48U);
  test_shard s;
  driven d(s);
  const auto fail_attempt = [&] {
    const auto id = std::exchange(d.started, {}).at(0).id;
    d.logic.attempt_finished(id, {true, {error_code::refused, "down", {}}});
    d.settle();
  };
  d.settle();
  s.call("a", {{verb::effect}});
  if (has_run) {
    d.settle();
    fail_attempt();
  }
  REQUIRE(s.apply(control_command{actor_action::pause_type}).success);
  s.stamp.time_ms += hours * std::uint64_t{3'600'000};
  d.settle();
  REQUIRE(d.started.empty());
  REQUIRE(s.apply(control_command{actor_action::resume_type}).success);
  d.settle();
  const bool is_too_old = has_run && hours > 23;
  REQUIRE(d.started.empty() == is_too_old);
  if (!is_too_old) fail_attempt();
  CHECK(s.effects().empty() == is_too_old);
}

TEST_CASE("a commit has new work exactly if the driver then acts, or wakes earlier") {
  const auto [what, is_work] = GENERATE(Catch::Generators::table<step, bool>({
      {{verb::note, "n"}, false},
      {{verb::set_timer, "later", 2'000}, false},
      {{verb::cancel_timer, "t"}, false},
      {{verb::set_timer, "sooner", 500}, true},
      {{verb::effect, "e"}, true},
      {{verb::bounce, "b"}, true},
  }));
  test_shard s({.entry_handlers_max = 1});
  driven d(s);
  s.call("a", {{verb::set_timer, "t", 1'000}});
  d.settle();
  const auto before = s.summary.status;
  s.call("a", {what});
  CHECK(has_new_work(before, s.summary.status) == is_work);
  d.logic.observe(s.summary.status);
  const auto out = d.logic.take_output(s.stamp.time_ms);
  CHECK((!out.requests.empty() || out.wake_ms < d.wake_ms) == is_work);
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

TEST_CASE("by default a driver runs at most 16 effects of one type at once") {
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
  driven d(s, {.origin = 7}, {.concurrency = 1, .retry_delay_min = {}});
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

TEST_CASE("effects that never return delay neither another type nor its retries") {
  test_shard s;
  for (int i = 0; i < 3; ++i) s.call("a", std::vector<step>(page_items_max, {verb::effect}));
  s.call("a", {{verb::notify}});
  driven d(s, {.origin = 7}, {.concurrency = 2});
  CHECK(d.settle() == 7);  // four pages and three reads
  REQUIRE(d.started.size() == 3);
  REQUIRE(d.started[2].name == "notice");
  d.logic.attempt_finished(d.started[2].id, {true, {error_code::refused, "down", ""}});
  d.started.pop_back();
  d.settle();
  CHECK(d.wake() == 1000);
  REQUIRE(d.started.size() == 3);
  CHECK(d.started[2].number == 2);
}

TEST_CASE("a bounded number of small results may wait for their commit while effects go on") {
  test_shard s;
  s.call("a", std::vector<step>(100, {verb::effect}));
  driven d(s, {.origin = 7}, {.concurrency = 2});
  d.settle();
  const auto value_bytes = GENERATE(std::size_t{10}, std::size_t{5'000});
  std::size_t uncommitted = 0;
  for (int round = 0; round < 100; ++round) {
    REQUIRE(d.started.size() <= 2);
    for (const auto& effect : std::exchange(d.started, {})) {
      d.logic.attempt_finished(effect.id, {.value = encode_value(std::string(value_bytes, 'x'))});
    }
    auto out = d.logic.take_output(s.stamp.time_ms);
    d.started = std::move(out.attempts);
    for (const auto& request : out.requests) {
      if (request.is_query) d.serve(request);
      if (!request.is_query) ++uncommitted;
    }
  }
  CHECK(uncommitted == (value_bytes == 10 ? 16 : 2));
}

TEST_CASE("actors take turns for the attempts of one effect type") {
  test_shard s;
  driven d(s, {.origin = 7}, {.concurrency = 1});
  s.call("a", std::vector<step>(100, {verb::effect}));
  d.settle();
  s.call("b", std::vector<step>(2, {verb::effect}));
  s.call("c", {{verb::effect}});
  d.settle();
  std::string order;
  for (int i = 0; i < 8; ++i, d.finish()) order += d.started.at(0).actor.key;
  CHECK(order == "aabcabaa");
}

TEST_CASE("the shards of a node take turns for an effect type's slots") {
  test_shard first;
  test_shard second;
  int wakes = 0;
  const driver_options node{.origin = 7, .wake = [&] { ++wakes; }};
  driven busy(first, node, {.concurrency = 1});
  driven other(second, node, {.concurrency = 1});
  first.call("a", std::vector<step>(10, {verb::effect}));
  second.call("b", {{verb::effect, "cancelled"}, {verb::effect, "kept"}, {verb::notify}});
  busy.settle();
  other.settle();
  REQUIRE(other.started.size() == 1);
  CHECK(other.started[0].name == "notice");
  other.finish();
  remove_row(second, second.effects().at(0));

  busy.finish();
  CHECK(wakes == 1);
  CHECK(busy.started.empty());
  other.settle();  // finds the row gone, and passes the slot on
  CHECK(other.started.empty());
  busy.settle();
  REQUIRE(busy.started.size() == 1);
  busy.finish();
  other.settle();
  CHECK(decode_value<charge>(other.started.at(0).request).value().text == "kept");
}

TEST_CASE("an attempt of a deposed leader keeps its slot, and its claims do not") {
  test_shard s;
  const driver_options node{.origin = 7};
  s.call("a", {{verb::effect}});
  std::optional<driven> deposed(std::in_place, s, node, effect_options{.concurrency = 1});
  std::optional<driven> waiting(std::in_place, s, node, effect_options{.concurrency = 1});
  driven current(s, node, {.concurrency = 1});
  deposed->settle();
  waiting->settle();
  auto running = std::move(deposed->started);
  deposed.reset();
  current.settle();
  CHECK(current.started.empty());
  running.clear();
  waiting.reset();
  current.settle();
  CHECK(current.started.size() == 1);
}

TEST_CASE("effects that fail together are retried at different times") {
  test_shard s;
  driven d(s, {.origin = 7, .has_jitter = true});
  s.call("a", std::vector<step>(10, {verb::effect, "throw"}));
  d.settle();
  d.finish();
  auto waited_ms = d.wake();
  CHECK(waited_ms >= 1'000);
  CHECK(d.started.size() < 5);
  for (int i = 0; i < 10 && d.started.size() < 10; ++i) waited_ms += d.wake();
  CHECK(d.started.size() == 10);
  CHECK(waited_ms <= 1'500);
}

TEST_CASE("an effect's options set its pauses and end its retries") {
  using std::chrono::milliseconds;
  effect_options options{.timeout = milliseconds{70},
                         .retry_delay_min = milliseconds{10},
                         .retry_delay_max = milliseconds{30}};
  std::vector<std::uint64_t> expected{10, 20, 30};
  SECTION("by number") {
    options.retries = 3;
  }
  SECTION("by age") {
    options.retry_period = milliseconds{31};
  }
  SECTION("at once") {
    options.retries = 0;
    expected.clear();
  }
  test_shard s;
  driven d(s, {.origin = 7}, options);
  s.call("a", {{verb::effect, "throw"}});
  d.settle();
  CHECK(d.started.at(0).timeout_ms == 70);
  std::vector<std::uint64_t> delays;
  for (d.finish(); d.wake_ms != never_ms && delays.size() < 10; d.finish()) {
    delays.push_back(d.wake());
  }
  CHECK(delays == expected);
  CHECK(s.dead_letters().size() == 1);
}

TEST_CASE("a long retry period allows attempts after 23 hours") {
  test_shard s;
  s.call("a", {{verb::effect}});
  s.stamp.time_ms += std::uint64_t{48} * 3'600'000;
  driven d(s, {.origin = 7}, {.retry_period = std::chrono::days{3}});
  d.settle();
  CHECK(d.started.size() == 1);
}

TEST_CASE("a pending effect shows its attempts and last error, and a late success counts") {
  test_shard s;
  driven d(s);
  s.call("a", {{verb::effect, "late"}});
  const auto progress = [&] { return d.logic.effects().progress_of(1, s.stamp.time_ms); };
  CHECK(progress() == effect_progress{.id = 1});
  d.settle();
  const std::string kept(last_error_bytes_max - 1, 'x');
  d.logic.attempt_finished(1, {true, {error_code::refused, kept + "\xc3\xa9", ""}});
  d.started.clear();
  d.settle();
  CHECK(progress() == effect_progress{1, 1, false, false, start_ms + 1000, kept});
  d.wake();
  CHECK(progress() == effect_progress{1, 2, true, false, 0, kept});
  s.stamp.time_ms += 60'001;
  CHECK(d.settle() == 0);
  CHECK(progress().is_overdue);
  d.finish();
  CHECK(s.notes("a") == "1=late");
  CHECK(progress() == effect_progress{.id = 1});
}

TEST_CASE("pages of one effect list each pending effect once") {
  test_shard s;
  s.call("a", std::vector<step>(5, {verb::effect}));
  const auto all = s.effects();
  remove_row(s, all.at(2));
  std::vector<std::uint64_t> listed;
  work_reply page{.has_more = true};
  for (int pages = 0; page.has_more; ++pages) {
    REQUIRE(pages < 4);
    page = s.read<work_reply>(effects_query{page.next, 1});
    listed.push_back(page.items.at(0).id);
  }
  CHECK(listed == std::vector{all[0].id, all[1].id, all[3].id, all[4].id});
}

TEST_CASE("cancelled effects get no further attempt, and cost one read together") {
  test_shard s;
  driven d(s, {.origin = 7}, {.concurrency = 1});
  s.call("a", std::vector<step>(200, {verb::effect, "throw"}));
  d.settle();
  d.finish();
  for (const auto& effect : s.read<work_reply>(effects_query{0, 200}).items) remove_row(s, effect);
  d.logic.attempt_finished(d.started.at(0).id, {true, {error_code::refused, "down", ""}});
  d.started.clear();
  CHECK(d.settle() == 1);
  d.wake();
  CHECK(d.started.empty());
  CHECK(d.logic.effects().queued() == 0);
  CHECK(d.wake_ms == never_ms);
}

TEST_CASE("a type whose threads all hang does not collect cancelled effects") {
  test_shard s;
  driven d(s, {.origin = 7}, {.concurrency = 1});
  s.call("a", {{verb::effect, "hangs"}, {verb::effect, "waits"}});
  for (int round = 0; round < 3; ++round) {
    const auto first = s.status().next_id;
    s.call("b", std::vector<step>(700, {verb::effect}));
    d.settle();
    for (const auto& one : s.read<work_reply>(effects_query{first, 700}).items) remove_row(s, one);
  }
  d.settle();
  CHECK(d.logic.effects().queued() <= effect_schedule::ended_effects_max);
  REQUIRE(d.started.size() == 1);
  d.finish();
  CHECK(d.started.at(0).id == 2);
}

TEST_CASE("a result that the shard rejects is proposed again, and delays no other work") {
  test_shard s;
  driven d(s);
  s.call("a", {{verb::effect, "x"}});
  d.settle();
  d.logic.attempt_finished(1, run_attempt(*probe_app(), d.started.at(0), {}));
  d.started.clear();
  const auto done = d.logic.take_output(start_ms).requests.at(0);
  d.logic.completed(done.id, raft::unexpected(error{error_code::overloaded, "", ""}));
  s.call("b", {{verb::notify}, {verb::set_timer, "t", 0, {{verb::note, "fired"}}}});
  d.settle();
  CHECK(d.started.size() == 1);
  CHECK(s.notes("b") == "fired");
  CHECK(s.notes("a").empty());
  CHECK(d.wake() == 100);
  CHECK(s.notes("a") == "1=x");
}

TEST_CASE("effect options are checked, and are not part of the schema") {
  using namespace std::chrono_literals;
  const auto define = [](const effect_options& options) {
    const auto handler = [](const notice& /*m*/, const attempt& /*current*/) {};
    return app("probes").actors<probe>().effect<notice>(handler, options).definition();
  };
  const std::vector<std::pair<std::string, effect_options>> invalid{
      {"timeout", {.timeout = 0ms}},
      {"timeout", {.timeout = std::chrono::milliseconds::max()}},
      {"retries", {.retries = -1}},
      {"concurrency", {.concurrency = 0}},
      {"concurrency", {.concurrency = 1025}},
      {"retry_delay_min", {.retry_delay_min = 0ms}},
      {"retry_delay_min", {.retry_delay_min = 11min}},
      {"retry_delay_max", {.retry_delay_max = 7h}},
      {"retry_period", {.retry_period = -1ms}},
      {"retry_period", {.retry_period = 721h}}};
  for (const auto& [name, options] : invalid) {
    const auto defined = define(options);
    REQUIRE_FALSE(defined);
    CHECK_THAT(defined.error().message, Catch::Contains("'notice': " + name + " is"));
  }
  const auto extreme = define({24h, 0, 1024, 6h, 6h, 720h}).value();
  CHECK(extreme->find_effect("notice")->options.concurrency == 1024);
  CHECK(encode_schema(extreme->schema) == encode_schema(define({}).value()->schema));
}

}  // namespace troupe::durable::shard_test
