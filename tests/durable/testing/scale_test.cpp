// Many actors, timers and watchers through many failovers.
#include <algorithm>
#include <catch2/catch.hpp>

#include "examples/bank/bank.hpp"
#include "raft/seed.hpp"
#include "tests/durable/testing/ring_app.hpp"
#include "troupe/testing.hpp"

namespace troupe::durable::scenarios {
namespace {

using namespace std::chrono_literals;
using troupe::testing::simulation;

constexpr int alarms_each = 10;

struct wind {
  time_point first{};
  std::chrono::milliseconds interval{};
  TROUPE_FIELDS(wind, first, interval)
};

struct alarm_clock {
  TROUPE_FIELDS(alarm_clock)
  using api = list<wind, ring::count>;
  using internal = list<ring::alarm>;
  using event = ring::alarm;

  void on(context& c, const wind& m) {
    for (int i = 0; i < alarms_each; ++i) {
      c.set_timer(std::to_string(i), m.first + i * m.interval, ring::alarm{i});
    }
  }
  void on(context& c, ring::alarm m) { c.publish(m); }
  int on(const context& /*c*/, ring::count /*m*/) const { return 0; }
};

/// Clocks with one watcher each. Their alarms start in 1 s and are spread over 10 intervals.
class watched_clocks {
 public:
  watched_clocks(simulation& sim, int count, std::chrono::milliseconds interval)
      : received_(count) {
    const auto start = sim.await(sim.ref<alarm_clock>("0").read(ring::count{}))->at;
    for (int i = 0; i < count; ++i) {
      const auto clock = sim.ref<alarm_clock>(std::to_string(i));
      // In groups, so that one tick fires many timers.
      const wind wound{sim.now() + 1s + interval * (i % 20) / 20, interval};
      clock.call(wound, {.timeout = 10min}, [](const auto&) {});
      watches_.push_back(clock.watch(start, [this, &sim, i, wound](const auto& e, const cursor&) {
        const int number = e ? e->number : -1;
        received_[i].push_back(number);
        late_ms.push_back((sim.now() - wound.first - number * wound.interval).count());
      }));
    }
  }

  /// The watchers that have received each alarm once, in order.
  [[nodiscard]] std::ptrdiff_t complete() const {
    return std::ranges::count(received_, std::vector{0, 1, 2, 3, 4, 5, 6, 7, 8, 9});
  }

  std::vector<std::int64_t> late_ms;

 private:
  std::vector<std::vector<int>> received_;
  std::vector<subscription> watches_;
};

}  // namespace

TEST_CASE("a bank with 1,000 accounts keeps every balance exact in ten minutes of faults") {
  constexpr int accounts = 1000;
  simulation sim(bank::app());
  const auto account = [&](std::uint32_t i) { return sim.ref<bank::account>(std::to_string(i)); };
  std::vector<bank::cents> expected(accounts);
  int in_flight = 0;
  for (int i = 0; i < accounts; ++i) {
    ++in_flight;
    account(i).call(bank::deposit{100}, {}, [&, i](const auto& r) {
      --in_flight;
      expected[i] += r ? 100 : 0;
    });
  }
  REQUIRE(sim.run_until([&] { return in_flight == 0; }, 10s));

  raft::chance random(1, {});
  int transfers = 0;
  for (int round = 0; round < 200; ++round) {
    for (int i = 0; i < 8; ++i) {
      const auto from = random.below(accounts);
      const auto to = random.below(accounts);
      const bank::transfer sent{std::to_string(to), 1 + random.below(100)};
      ++in_flight;
      account(from).call(sent, {.timeout = 10min}, [&, from, to, sent](const auto& r) {
        --in_flight;
        if (!r) return;
        ++transfers;
        expected[from] -= sent.amount;
        expected[to] += sent.amount;
      });
    }
    sim.run_for(1ms * (round % 8));
    sim.random_faults(3s);
  }
  sim.heal();
  REQUIRE(sim.run_until([&] { return in_flight == 0; }, 1min));
  REQUIRE(sim.drain());

  bank::cents total = 0;
  int wrong = 0;
  for (int i = 0; i < accounts; ++i) {
    const auto balance = *sim.call(account(i), bank::show{});
    total += balance;
    wrong += balance == expected[i] ? 0 : 1;
  }
  CHECK(total == bank::cents{100} * accounts);
  CHECK(wrong == 0);
  CHECK(transfers > 1000);
}

TEST_CASE("10,000 timers reach 1,000 watchers exactly once over ten failovers") {
  simulation sim(app("clocks").actors<alarm_clock>());
  const watched_clocks clocks(sim, 1000, 3s);
  sim.run_for(1s);
  for (int failover = 0; failover < 10; ++failover) {
    const int leader = sim.leader();
    sim.run_for(500ms);
    sim.kill(leader);
    sim.run_for(2500ms);
    REQUIRE(sim.leader() != leader);
    sim.heal();
  }
  sim.run_for(3s);
  CHECK(clocks.complete() == 1000);
  CHECK(std::ranges::min(clocks.late_ms) >= 0);
  CHECK(sim.pending().timers == 0);
}

TEST_CASE("without faults, a timer's event reaches its watcher within 50 virtual ms") {
  simulation sim(app("clocks").actors<alarm_clock>());
  const watched_clocks clocks(sim, 20, 1s);
  sim.run_for(12s);
  REQUIRE(clocks.complete() == 20);
  CHECK(std::ranges::max(clocks.late_ms) <= 50);
}

}  // namespace troupe::durable::scenarios
