// A booking with approval and compensation, under faults and during an upgrade.
#include <catch2/catch.hpp>
#include <set>
#include <string>
#include <vector>

#include "tests/persistence/scratch_directory.hpp"
#include "troupe/explore.hpp"
#include "troupe/testing.hpp"
#include "troupe/workflow.hpp"

namespace booking_test {

using namespace std::chrono_literals;

struct trip {
  std::string guest;
  int cents = 0;
  TROUPE_FIELDS(trip, guest, cents)
};
struct approve {
  bool ok = false;
  TROUPE_FIELDS(approve, ok)
};
struct reserve {
  std::string what, trip;
  using result = std::string;
  TROUPE_FIELDS(reserve, what, trip)
};
struct release {
  std::string booking;
  TROUPE_FIELDS(release, booking)
};
struct charge {
  std::string trip;
  int cents = 0;
  TROUPE_FIELDS(charge, trip, cents)
};

struct booking {
  TROUPE_FIELDS(booking)
  using signals = troupe::list<approve>;

  static std::string run(troupe::workflow& w, const trip& t) {
    for (const char* what : {"flight", "hotel"}) {
      w.effect(reserve{what, w.key()}).undo(release{w.key() + what}).get();
    }
    if (t.cents > 100'000) {
      const auto answer = w.signal<approve>().get_for(48h);
      if (!answer || !answer->ok) throw troupe::step_failed("not approved");
    }
    w.effect(charge{w.key(), t.cents}).undo(release{w.key()}).get();
    return "booked";
  }
};

/// Takes its input by value, and has no signals and no result.
struct audit {
  TROUPE_FIELDS(audit)
  // NOLINTNEXTLINE(performance-unnecessary-value-param)
  static troupe::outcome<void> run(troupe::workflow& w, charge paid) {
    if (paid.cents == 0) return troupe::reject("nothing to audit");
    w.effect(paid).get();
    return {};
  }
};

troupe::app trips(std::uint32_t version) {
  return troupe::app("trips", {.version = version})
      .shards(2)
      .workflows<booking>()
      .effect<reserve>([](const reserve&, const troupe::attempt&) { return std::string(); })
      .effect<release>([](const release&, const troupe::attempt&) {})
      .effect<charge>([](const charge&, const troupe::attempt&) {});
}

TEST_CASE("each trip is booked or fully undone, despite faults, cancellations and an upgrade") {
  troupe::testing::simulation sim(trips(1), {.seed = GENERATE(range(1, 6))});
  sim.stub<reserve>([](const reserve& r, const troupe::attempt&) { return r.trip + r.what; });
  sim.stub<charge>([](const charge& c, const troupe::attempt&) {
    if (c.cents == 13) throw troupe::permanent_error("declined");
  });
  constexpr int count = 10;
  const auto run = [&](int i) { return sim.ref<booking>(std::to_string(i)); };
  const troupe::call_options patiently{.timeout = 5min};
  for (int i = 0; i < count; ++i) {
    const int kind = i % 5;
    const int cheap = kind == 0 ? 100 : 13;
    REQUIRE(sim.call(run(i), trip{"ann", kind < 2 ? cheap : 200'000}, patiently));
    sim.random_faults(1s);
    sim.heal();
    if (kind == 2 || kind == 3) REQUIRE(sim.call(run(i), approve{kind == 2}, patiently));
    if (kind == 4) {
      const auto awaits_approval = [](const auto& status) { return status.steps > 2; };
      REQUIRE(sim.wait_until(run(i), troupe::workflow::status{}, awaits_approval, 5min));
      REQUIRE(sim.call(run(i), troupe::workflow::cancel{}, patiently));
    }
    if (i % 3 == 2) sim.upgrade(i / 3 + 1, trips(2).workflows<audit>());
  }
  std::multiset<std::string> expected;
  for (int i = 0; i < count; ++i) {
    const bool is_booked = i % 5 == 0 || i % 5 == 2;
    CHECK(sim.await(run(i).result(5min)).has_value() == is_booked);
    if (!is_booked) expected.insert({std::to_string(i) + "flight", std::to_string(i) + "hotel"});
  }
  std::multiset<std::string> released;
  for (const auto& one : sim.effects<release>()) released.insert(one.request.booking);
  // A new leader cannot know that a declined charge has had no earlier attempt.
  for (const char* declined : {"1", "6"}) released.erase(declined);
  CHECK(released == expected);
  CHECK(sim.effects<reserve>().size() == 20);
  CHECK(sim.effects<charge>().size() == 6);
  CHECK(sim.pending().dead_letters == 0);
}

TEST_CASE("the explorer finds no trip that is half booked") {
  const auto test = [](troupe::testing::trial& t) {
    const std::vector<std::string> keys{"a", "b", "c"};
    std::set<std::string> held;
    std::set<std::string> released;  // also holds for a request that it has overtaken
    t.stub<reserve>([&](const reserve& r, const troupe::attempt&) {
      held.insert(r.trip + r.what);
      return r.trip + r.what;
    });
    t.stub<release>([&](const release& r, const troupe::attempt&) { released.insert(r.booking); });
    t.stub<charge>([&](const charge& c, const troupe::attempt&) { held.insert(c.trip); });
    t.may_fail<reserve>();
    t.may_fail<charge>();
    t.may_call<booking>(keys, [&] { return trip{"ann", t.pick({100, 200'000})}; });
    t.may_call<booking>(keys, [&] { return approve{t.pick({true, false})}; });
    t.may_call<booking>(keys, troupe::workflow::cancel{});
    t.may_upgrade(trips(2));
    t.run();
    for (const auto& one : released) held.erase(one);
    for (const auto& key : keys) {
      const auto status = t.call<booking>(key, troupe::workflow::status{}).value();
      const auto made = held.count(key + "flight") + held.count(key + "hotel") + held.count(key);
      t.check("ended", status.ended_ms || status.phase.empty(), key);
      t.check("all or nothing", made == (status.result == "booked" ? 3 : 0), key);
    }
  };
  // A run that is deleted after seven days could be started again.
  troupe::testing::explore("trips", trips(1), test, {.seeds = 20, .horizon = 72h});
}

TEST_CASE("a timeline shows a thrown cancellation once, and a run's result") {
  // A long guest's name moves the start of the journal into a row.
  const std::string guest(GENERATE(1, 3000), 'a');
  const auto test = [&](troupe::testing::trial& t) {
    t.stub<reserve>([](const reserve& r, const troupe::attempt&) { return r.what; });
    t.set_up<booking>("a", trip{guest, 200'000});
    t.set_up<booking>("a", troupe::workflow::cancel{});
    t.set_up<booking>("b", trip{guest, 100});
    t.run();
    t.check("shown", false);
  };
  const troupe::persistence::scratch_directory directory;
  std::string report;
  try {
    troupe::testing::explore("trips", trips(1), test,
                             {.actions = 1, .nodes = 1, .directory = directory.path()});
  } catch (const troupe::testing::failure& found) {
    report = found.what();
  }
  CHECK_THAT(report, Catch::Contains("called; the function gets its cancellation;") &&
                         Catch::Contains(R"("completed"; result: "booked")"));
  CHECK(report.find("its cancellation") == report.rfind("its cancellation"));
}

TEST_CASE("a workflow may have no result, and may fail by a rejection") {
  troupe::testing::simulation sim(trips(1).workflows<audit>());
  for (const int cents : {0, 5}) {
    const auto run = sim.ref<audit>(std::to_string(cents));
    REQUIRE(sim.call(run, charge{"t", cents}));
    CHECK(sim.await(run.result(1min)).has_value() == (cents != 0));
  }
}

}  // namespace booking_test
