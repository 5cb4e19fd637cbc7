// Scripted failures, each with the outcome that durable actors promise.
#include <catch2/catch.hpp>
#include <numeric>

#include "durable/shard/storage/rows.hpp"
#include "durable/testing/simulated_disk.hpp"
#include "examples/bank/bank.hpp"
#include "examples/shop/shop.hpp"
#include "tests/durable/testing/planted_bugs.hpp"
#include "tests/durable/testing/ring_app.hpp"
#include "tests/durable/testing/small_shard.hpp"

namespace troupe::durable::scenarios {
namespace {

using troupe::testing::simulation;

struct ball {
  int copies = 1;
  TROUPE_FIELDS(ball, copies)
};

struct player {
  int hits = 0;
  TROUPE_FIELDS(player, hits)
  using api = list<ball, ring::count>;

  void on(context& c, ball m) {
    ++hits;
    for (int i = 0; i < m.copies; ++i) c.send<player>(c.key() == "a" ? "b" : "a", m);
  }
  int on(const context& /*c*/, ring::count /*m*/) const { return hits; }
};

struct charge {
  int amount = 0;
  TROUPE_FIELDS(charge, amount)
};

struct first_meter {
  int total = 0;
  TROUPE_NAMED_FIELDS(first_meter, "meter", "total", total)
  using api = list<charge>;

  int on(context& /*c*/, charge m) { return total += m.amount; }
};

/// Adds a field and a rule, from version `From` on.
template <std::uint32_t From>
struct second_meter {
  int total = 0;
  int fees = 0;
  TROUPE_NAMED_FIELDS(second_meter, "meter", "total", total, "fees", fees)
  using api = list<charge>;

  int on(context& c, charge m) {
    if (c.version() >= From) ++fees;
    total += m.amount;
    return total + fees;
  }
};

template <class Meter>
app meters(std::uint32_t version) {
  return app("meters", {.version = version}).actors<Meter>();
}

std::vector<int> one_to(int last) {
  std::vector<int> all(last);
  std::iota(all.begin(), all.end(), 1);
  return all;
}

/// Node 1 has a wrong clock. An order, which expires after 15 minutes, is placed while only nodes 1
/// and 2 are back from an outage, or while node 1 has run throughout.
template <class Shard>
violations check_timer_after_restarts(std::chrono::seconds offset, bool is_one_kept) {
  simulation sim(shop(), with_limits<Shard>(1, {}));
  sim.set_clock_offset(1, offset);
  const auto unpaid = sim.ref<order>("o-1");
  REQUIRE(sim.call(sim.ref<stock>("nut"), restock{1}));
  sim.run_for(1s);
  for (int node = is_one_kept ? 2 : 1; node <= 3; ++node) sim.kill(node);
  sim.run_for(1min);
  if (!is_one_kept) sim.restart(1);
  sim.restart(2);
  sim.run_for(5s);
  bool is_placed = false;
  unpaid.call(place{"nut", 1}, {}, [&](const auto& r) { is_placed = r.has_value(); });
  sim.run_for(2s);
  violations found;
  // Without a node that knows the time, only a clock behind the shard's is known to be wrong.
  if (is_placed != (is_one_kept || offset == -1h)) {
    found.insert(is_placed ? "time guessed" : "call delayed");
  }
  sim.restart(3);
  REQUIRE(sim.run_until([&] { return is_placed; }, 10s));
  const auto has_expired = [](const status& s) { return s.phase == "expired"; };
  sim.run_for(15min - 5s);
  if (has_expired(sim.call(unpaid, show{}).value())) found.insert("early");
  if (!sim.wait_until(unpaid, show{}, has_expired, 10s)) found.insert("late");
  return found;
}

void guess_unknown_time(stamped_command& sent, const state_view& view) {
  if (sent.stamp.time_ms == 0) sent.stamp.time_ms = load_shard(view).status.now_ms;
}

void stamp_calls_an_hour_ago(stamped_command& sent, const state_view& /*view*/) {
  if (sent.stamp.time_ms != 0 && std::holds_alternative<call_command>(sent.command)) {
    sent.stamp.time_ms -= 3'600'000;
  }
}

}  // namespace

TEST_CASE("messages are handled once and in order if the leader fails while it delivers them") {
  const bool is_killed = GENERATE(true, false);
  const int offset_ms = GENERATE(range(0, 6));
  CAPTURE(is_killed, offset_ms);
  simulation sim(ring::ring_app(), with_limits(offset_ms, small_limits()));
  sim.stub<ring::job>(&ring::run_job);
  const auto sender = sim.ref<ring::member>("a");
  REQUIRE(sim.call(sender, ring::step{"b"}));
  int acknowledged = 1;
  for (int i = 1; i < 12; ++i) {
    sender.call(ring::step{"b"}, {}, [&](const auto& r) { acknowledged += r ? 1 : 0; });
  }
  REQUIRE(sim.run_until([&] { return acknowledged == 12; }, 1s));
  REQUIRE(sim.pending().messages > 10);
  sim.run_for(1ms * offset_ms);
  // An isolated leader keeps proposing until it notices.
  is_killed ? sim.kill(sim.leader()) : sim.isolate(sim.leader());
  sim.run_for(3s);
  sim.heal();
  REQUIRE(sim.drain());
  CHECK(*sim.call(sim.ref<ring::member>("b"), ring::recall{"messages"}) == one_to(12));
  CHECK(*sim.call(sender, ring::recall{"responses"}) == one_to(12));
}

TEST_CASE("actors that message each other without end starve no others and fill no queue") {
  const int copies = GENERATE(1, 2);
  CAPTURE(copies);
  const shard_limits limits{
      .entry_handlers_max = 8, .message_bytes_soft = 2'000, .message_bytes_hard = 8'000};
  simulation sim(app("game").actors<player, stock>(), with_limits(1, limits));
  REQUIRE(sim.call(sim.ref<player>("a"), ball{copies}));
  for (int round = 1; round <= 5; ++round) {
    sim.run_for(200ms);
    REQUIRE(sim.call(sim.ref<stock>("nut"), restock{1}, {.timeout = 50ms}));
    CHECK(sim.backup()->shards[0]->keys.size() <
          2 * limits.message_bytes_hard / row_overhead_bytes);
  }
  CHECK(*sim.call(sim.ref<player>("b"), ring::count{}) > (copies > 1 ? 25 : 250));
  CHECK(sim.status_of(0).backlogs.paused(pause_reason::own_sends).count == (copies > 1 ? 2 : 0));
  CHECK(sim.pending().dead_letters == 0);
}

TEST_CASE("a timer is not early and at most 2 s late after a failover with one wrong clock") {
  const int wrong = GENERATE(1, 2, 3);
  const int hours = GENERATE(1, -1);
  CAPTURE(wrong, hours);
  simulation sim(shop());
  sim.set_clock_offset(wrong, 1h * hours);
  const auto unpaid = sim.ref<order>("o-1");
  REQUIRE(sim.call(sim.ref<stock>("nut"), restock{1}));
  const auto placed = sim.now();
  REQUIRE(sim.call(unpaid, place{"nut", 1}));
  sim.run_for(14min);
  sim.kill(sim.leader());
  const auto has_expired = [](const status& s) { return s.phase == "expired"; };
  REQUIRE(sim.wait_until(unpaid, show{}, has_expired, 2min));
  const auto late_ms = (sim.now() - placed - 15min).count();
  CHECK(late_ms >= 0);
  CHECK(late_ms <= 2000);
}

TEST_CASE("a timer keeps its duration if one clock is wrong and the nodes restart one by one") {
  const int offset_s = GENERATE(-3600, -22, 3600);
  const bool is_one_kept = GENERATE(false, true);
  CAPTURE(offset_s, is_one_kept);
  CHECK(check_timer_after_restarts<shard>(1s * offset_s, is_one_kept) == violations{});
}

TEST_CASE("the clock check finds a leader that guesses the time or follows a slow clock") {
  CHECK(check_timer_after_restarts<changes_commands<guess_unknown_time>>(-22s, false) ==
        violations{"time guessed", "early"});
  CHECK(check_timer_after_restarts<changes_commands<stamp_calls_an_hour_ago>>(-1h, false) ==
        violations{"early"});
}

TEST_CASE("a timer that came due while all nodes were down fires when they are back") {
  simulation sim(shop());
  REQUIRE(sim.call(sim.ref<stock>("nut"), restock{1}));
  REQUIRE(sim.call(sim.ref<order>("o-1"), place{"nut", 1}));
  for (int node = 1; node <= 3; ++node) sim.kill(node);
  sim.run_for(48h);
  sim.heal();
  CHECK(sim.wait_until(
      sim.ref<stock>("nut"), show{}, [](int free) { return free == 1; }, 5s));
}

TEST_CASE("an effect repeats with its key and has one result if the leader dies after running it") {
  simulation sim(ring::ring_app(), {.repeats = false});
  sim.stub<ring::job>(&ring::run_job);
  const auto owner = sim.ref<ring::member>("a");
  const int leader = sim.leader();
  owner.call(ring::step{"b"}, {}, [](const auto&) {});
  REQUIRE(sim.run_until([&] { return !sim.effects<ring::job>().empty(); }, 1s));
  sim.kill(leader);
  REQUIRE(sim.drain());
  REQUIRE(sim.effects<ring::job>().size() == 1);
  CHECK(sim.effects<ring::job>()[0].attempts == 2);
  CHECK(*sim.call(owner, ring::recall{"results"}) == one_to(1));
}

TEST_CASE("version 1 stays active if an upgrade stops halfway and is rolled back") {
  simulation sim(meters<first_meter>(1));
  int total = 0;
  const auto charge_through_faults = [&] {
    for (int i = 0; i < 3; ++i) {
      sim.random_faults(3s);
      sim.heal();
      CHECK(*sim.call(sim.ref<first_meter>("m"), charge{10}) == (total += 10));
    }
  };
  charge_through_faults();
  for (const int node : {1, 2}) sim.upgrade(node, meters<second_meter<2>>(2));
  charge_through_faults();
  for (const int node : {1, 2}) sim.upgrade(node, meters<first_meter>(1));
  charge_through_faults();

  sim.rolling_upgrade(meters<second_meter<2>>(2));
  CHECK(*sim.call(sim.ref<first_meter>("m"), charge{10}) == total + 11);
  CHECK_THROWS_WITH(sim.upgrade(1, meters<first_meter>(1)), Catch::Contains("active version, 2"));
}

TEST_CASE("the simulation finds a new rule that does not wait for its version") {
  simulation sim(meters<first_meter>(1));
  REQUIRE(sim.call(sim.ref<first_meter>("m"), charge{10}));
  sim.upgrade(1, meters<second_meter<1>>(2));
  const auto charge_everywhere = [&] {
    static_cast<void>(sim.call(sim.ref<first_meter>("m"), charge{10}));
    sim.run_for(5s);
  };
  CHECK_THROWS_WITH(charge_everywhere(), Catch::Contains("charge on meter/m"));
}

TEST_CASE("the simulation names a schema change that has no new version") {
  simulation sim(meters<first_meter>(1));
  REQUIRE(sim.call(sim.ref<first_meter>("m"), charge{10}));
  sim.upgrade(1, meters<second_meter<2>>(1));
  CHECK_THROWS_WITH(sim.run_for(5s), Catch::Contains("fees"));
}

TEST_CASE("a backup that is taken during transfers restores the exact total") {
  constexpr int accounts = 5;
  simulation sim(bank::app(), with_limits(1, {.entry_handlers_max = 1}));
  const auto account = [&](int i) { return sim.ref<bank::account>(std::to_string(i % accounts)); };
  const auto total = [&] {
    bank::cents sum = 0;
    for (int i = 0; i < accounts; ++i) sum += *sim.call(account(i), bank::show{});
    return sum;
  };
  for (int i = 0; i < accounts; ++i) REQUIRE(sim.call(account(i), bank::deposit{1000}));
  int ended = 0;
  for (int i = 0; i < 40; ++i) {
    account(i).call(bank::transfer{account(i + 1).key(), 1 + i}, {}, [&](const auto&) { ++ended; });
  }
  REQUIRE(sim.run_until([&] { return ended >= 10; }, 1s));
  const auto copy = sim.backup();
  REQUIRE(sim.run_until([&] { return ended == 40; }, 1s));
  sim.run_for(5s);

  sim.restore(copy);
  sim.run_for(1min);
  CHECK(sim.pending().messages > 0);
  CHECK(total() < bank::cents{1000} * accounts);
  const auto while_stopped = sim.call(account(0), bank::deposit{1});
  REQUIRE(!while_stopped);
  CHECK(while_stopped.error().code == error_code::refused);
  sim.start_app();
  REQUIRE(sim.drain());
  CHECK(total() == bank::cents{1000} * accounts);
}

TEST_CASE("a watch reports a cursor from the history that a restore has lost") {
  simulation sim(shop());
  REQUIRE(sim.call(sim.ref<stock>("nut"), restock{1}));
  const auto copy = sim.backup();
  const auto placed = sim.ref<order>("o-1");
  REQUIRE(sim.call(placed, place{"nut", 1}));
  const auto lost = sim.await(placed.read(show{}))->at;
  sim.restore(copy);
  sim.start_app();
  REQUIRE(sim.call(placed, place{"nut", 1}));
  REQUIRE(sim.call(placed, pay{}));

  std::vector<error_code> codes;
  const auto watching = placed.watch(lost, [&](const outcome<status>& event, const cursor&) {
    codes.push_back(event ? error_code::ok : event.error().code);
  });
  sim.run_for(10s);
  CHECK(codes == std::vector{error_code::cursor_expired});
}

}  // namespace troupe::durable::scenarios
