// The explorer, on small apps with planted bugs of the kinds that users make.
#include "troupe/explore.hpp"

#include <catch2/catch.hpp>
#include <cstdlib>
#include <fstream>
#include <set>

#include "durable/testing/explore/plan.hpp"
#include "durable/testing/explore/timeline.hpp"
#include "tests/persistence/scratch_directory.hpp"
#include "troupe/actor.hpp"

namespace troupe::explore_test {

using namespace std::chrono_literals;
using Catch::Contains;
using testing::trial;

enum class bug : std::uint8_t { none, early_cancel, stale_timer, unpaid, static_counter, negative };
bug planted = bug::none;

// clang-format off
struct place { int count = 0; TROUPE_FIELDS(place, count) };
struct cancel { TROUPE_FIELDS(cancel) };
struct confirm { TROUPE_FIELDS(confirm) };
struct expire { TROUPE_FIELDS(expire) };
struct take { int count = 0; TROUPE_FIELDS(take, count) };
struct put_back { int count = 0; TROUPE_FIELDS(put_back, count) };
struct taken { TROUPE_FIELDS(taken) };
struct charge { std::string order; TROUPE_FIELDS(charge, order) };
struct peek { TROUPE_FIELDS(peek) };
struct beat { TROUPE_FIELDS(beat) };
// clang-format on

struct stock {
  int free = 8;
  TROUPE_FIELDS(stock, free)
  using api = list<peek>;
  using internal = list<take, put_back>;
  int on(const context& /*c*/, peek /*m*/) const { return free; }
  outcome<taken> on(context& /*c*/, take m) {
    if (free < (planted == bug::negative ? 1 : m.count)) return reject("sold out");
    free -= m.count;
    return taken{};
  }
  void on(context& /*c*/, put_back m) { free += m.count; }
};

/// Holds stock until it is confirmed and paid, cancelled, or two days old.
struct order {
  std::string phase = "new";
  int count = 0;
  int serial = 0;
  TROUPE_FIELDS(order, phase, count, serial)
  using api = list<place, cancel, confirm>;
  using internal = list<response_of<taken>, response_of<void>, expire>;

  outcome<int> on(context& c, place m) {
    static int serials = 0;
    if (phase != "new") return reject("it is " + phase);
    if (planted == bug::static_counter) serial = ++serials;
    phase = "pending";
    count = m.count;
    c.request<stock>("nut", take{count});
    return count;
  }
  void on(context& c, const response_of<taken>& r) {
    if (r && phase == "pending") {
      phase = "held";
      return c.set_timer("expiry", 48h, expire{});
    }
    if (r && planted != bug::early_cancel) c.send<stock>("nut", put_back{count});
    phase = "undone";
  }
  void on(context& c, cancel /*m*/) {
    if (phase == "pending") phase = "undone";
    if (phase == "held") undo(c);
  }
  void on(context& c, confirm /*m*/) {
    if (phase != "held") return;
    phase = "paying";
    c.effect(charge{c.key()});
  }
  void on(context& c, const response_of<void>& paid) {
    if (!paid && planted != bug::unpaid) return undo(c);
    phase = "paid";
  }
  void on(context& c, expire /*m*/) {
    if (phase == "held" || (planted == bug::stale_timer && phase == "paying")) undo(c);
  }
  void undo(context& c) {
    phase = "undone";
    c.send<stock>("nut", put_back{count});
  }
};

app shop(int shards = 1, const effect_options& of_charge = {}) {
  return app("shop").actors<order, stock>().shards(shards).effect<charge>(
      [](const charge&, const attempt&) {}, of_charge);
}

void test_shop(trial& t, bool bank_ignores_repeats) {
  std::map<std::string, int> charges;
  std::set<std::string> keys;
  t.stub<charge>([&](const charge& c, const attempt& a) {
    if (keys.insert(a.key).second || !bank_ignores_repeats) ++charges[c.order];
  });
  t.may_fail<charge>();
  const std::vector<std::string> orders{"o-1", "o 2%", "o-3"};
  t.may_call<order>(orders, [&] { return place{t.number(1, 5)}; });
  t.may_call<order>(orders, cancel{});
  t.may_call<order>(orders, confirm{});
  t.may_call<stock>({"nut"}, peek{});
  t.always<stock>("never negative", [](const stock& s) { return s.free >= 0; });
  t.run();
  int sold = 0;
  for (const auto& [key, o] : t.actors<order>()) {
    t.check("settled", o.phase == "paid" || o.phase == "undone", key);
    t.check("charged once if paid", charges[key] == (o.phase == "paid" ? 1 : 0), key);
    sold += o.phase == "paid" ? o.count : 0;
  }
  t.check("nuts add up", t.call<stock>("nut", peek{}).value() + sold == 8);
  std::set<std::string> placed;
  for (const auto& c : t.results<order, place>()) {
    if (c.result) {
      t.check("placed once", placed.insert(c.key).second && *c.result == c.message.count);
    }
  }
  t.check("all were placed", placed.size() == t.actors<order>().size());
}

void shop_test(trial& t) {
  test_shop(t, true);
}

/// Explores in a scratch directory, and restores the globals.
struct explorer_fixture {
  explorer_fixture() = default;
  explorer_fixture(const explorer_fixture&) = delete;
  explorer_fixture& operator=(const explorer_fixture&) = delete;
  ~explorer_fixture() {
    planted = bug::none;
    unsetenv("TROUPE_PLAN");
  }

  /// Empty if no run fails.
  std::string report(const app& tested, const std::function<void(trial&)>& test,
                     testing::explore_options options = {}, const std::string& name = "shop") {
    options.directory = directory.path();
    try {
      testing::explore(name, tested, test, options);
    } catch (const testing::failure& e) {
      return e.what();
    }
    return {};
  }

  void use_plan(const std::string& actions) const {
    const auto path = directory.path() + "/given.plan";
    std::ofstream(path) << "troupe-plan 1\r\nexploration shop\n# a comment\nseed 1\n" << actions;
    setenv("TROUPE_PLAN", path.c_str(), 1);
  }

  persistence::scratch_directory directory;
};

int shrunk_actions(const std::string& report) {
  return std::stoi(report.substr(report.find(" to ", report.find("shrunk from")) + 4));
}

TEST_CASE_METHOD(explorer_fixture, "the explorer finds nothing in a correct app") {
  CHECK(report(shop(), shop_test, {.seeds = 20}).empty());
  CHECK(report(shop(4), shop_test, {.seeds = 5, .nodes = 5}).empty());
  CHECK(report(shop(), shop_test, {.seeds = 5, .nodes = 1}).empty());
}

TEST_CASE_METHOD(explorer_fixture, "the explorer finds planted bugs and shrinks their plans") {
  const auto [which, broken, shown] =
      GENERATE(Catch::Generators::table<bug, std::string, std::string>({
          {bug::negative, "never negative", "failed: stock/nut {\"free\":-"},
          {bug::early_cancel, "nuts add up", "phase: \"pending\" -> \"undone\""},
          {bug::unpaid, "charged once if paid", "fails permanently"},
          {bug::stale_timer, "nuts add up", "sets timer expiry: expire in 2 d"},
          {bug::none, "charged once if paid", "starts effect charge {\"order\":"},
      }));
  planted = which;
  const auto found = report(shop(), [](trial& t) { test_shop(t, planted != bug::none); });
  REQUIRE_THAT(found, Contains("breaks \"" + broken + "\"; shrunk from") && Contains(shown));
  CHECK_THAT(found, Contains("sends take {\"count\":") && Contains("} to stock/nut"));
  CHECK(shrunk_actions(found) <= 6);
}

TEST_CASE_METHOD(explorer_fixture, "a plan file repeats its failure, and passes after the fix") {
  planted = bug::early_cancel;
  const auto found = report(shop(2), shop_test);
  REQUIRE_THAT(found, Contains("TROUPE_PLAN="));
  const auto path_at = found.find("TROUPE_PLAN=") + 12;
  const auto line_end = found.find('\n');
  setenv("TROUPE_PLAN", found.substr(path_at, line_end - path_at).c_str(), 1);
  int runs = 0;
  const auto counted = [&](trial& t) {
    ++runs;
    shop_test(t);
  };
  CHECK_THAT(report(shop(2), counted), Catch::EndsWith(found.substr(line_end)));
  planted = bug::none;
  CHECK(report(shop(2), counted).empty());
  CHECK(runs == 2);
  CHECK(report(shop(2), counted, {.seeds = 3}, "another").empty());
  CHECK(runs == 5);
}

TEST_CASE_METHOD(explorer_fixture,
                 "a bad or outdated plan file gets an error that names the cause") {
  const auto [actions, why] = GENERATE(Catch::Generators::table<std::string, std::string>({
      {"+1 explode 3", "line 5: expected an action"},
      {"+1 crash 1", "line 5: a number is missing"},
      {"+1 crash 1 5 6", "expected the end of the line"},
      {"+99999999999 outage 1", "a number from 0 to"},
      {"+1 call order o%2 cancel {}", "two hexadecimal digits"},
      {"+1 crash 4 100", "there is no node 4"},
      {"+1 stall 1 100", "there is no shard 1"},
      {"+1 upgrade 100", "may_upgrade"},
      {"+1 kill-worker 100", "no workers"},
      {"+1 effect-slow refund 100", "no effect refund"},
      {"+1 call order o-1 ship {}", "ship"},
      {"+1 call order o-1 place {\"colour\":1}", "colour"},
  }));
  use_plan(actions);
  CHECK_THAT(report(shop(), shop_test), Contains(why));
  setenv("TROUPE_PLAN", (directory.path() + "/missing.plan").c_str(), 1);
  CHECK_THAT(report(shop(), shop_test), Contains("missing.plan: No such file"));
}

TEST_CASE("every kind of action survives its text form") {
  const std::string text =
      "troupe-plan 1\nexploration my%20shop\nseed 18446744073709551615\n"
      "+0 call order a%20%25%0A place {\"a\":\"b c\"}\n+1 wait 2 3\n+1 upgrade 3\n+1 stall 2 3\n"
      "+1 crash 2 3\n+1 isolate leader-2 3\n+1 pause 2 3\n+1 outage 3\n+1 effect-late e 3\n"
      "+1 effect-slow e 3\n+1 effect-error e 3\n+1 effect-lost e 3\n+1 effect-repeat e 3\n"
      "+1 kill-worker 3\n+1 pause-worker 3\n+1 effect-reject e\n";
  const auto parsed = durable::explorer::parse_plan(text).value();
  CHECK(parsed.actions.front().key == "a %\n");
  CHECK(parsed.actions.back().kind == durable::explorer::action_kind::effect_reject);
  CHECK(to_text(parsed) == text);
  CHECK_FALSE(durable::explorer::parse_plan(""));
}

TEST_CASE_METHOD(explorer_fixture,
                 "each effect fault runs the stub as often and as late as it says") {
  struct expected {
    std::string fault;
    std::size_t runs;
    std::chrono::seconds last_run_after;
  };
  const auto wanted = GENERATE(values<expected>({{"late charge 900000", 1, 900s},
                                                 {"slow charge 900000", 1, 0s},
                                                 {"error charge 10", 1, 400s},
                                                 {"lost charge 2", 3, 1s},
                                                 {"repeat charge 900000", 2, 900s}}));
  use_plan("+0 call order a place {\"count\":1}\n+0 effect-" + wanted.fault +
           "\n+500 call order a confirm {}\n");
  std::vector<time_point> runs;
  CHECK(report(shop(), [&](trial& t) {
          t.stub<charge>(
              [&](const charge&, const attempt& a) { runs.push_back(a.deadline - 60s); });
          t.run();
          t.check("paid", t.actors<order>().at("a").phase == "paid");
        }).empty());
  REQUIRE(runs.size() == wanted.runs);
  const auto after = runs.back() - std::chrono::sys_days(std::chrono::year{2030} / 1 / 1);
  CHECK(after >= wanted.last_run_after);
  CHECK(after <= wanted.last_run_after * 4 + 10s);
}

TEST_CASE_METHOD(explorer_fixture, "no fault runs an effect twice that is at_most_once") {
  const auto [faults, wanted_runs, phase] =
      GENERATE(Catch::Generators::table<std::string, int, std::string>({
          {"+0 effect-repeat charge 900", 1, "paid"},
          {"+0 effect-lost charge 3", 1, "undone"},
          {"+0 effect-error charge 3", 0, "undone"},
      }));
  use_plan("+0 call order a place {\"count\":1}\n" + faults + "\n+500 call order a confirm {}\n");
  int runs = 0;
  std::string last_phase;
  const auto test = [&](trial& t) {
    t.stub<charge>([&](const charge&, const attempt&) { ++runs; });
    t.run();
    last_phase = t.actors<order>().at("a").phase;
  };
  CHECK(report(shop(1, {.at_most_once = true}), test, {.allow_dead_letters = true}).empty());
  CHECK(runs == wanted_runs);
  CHECK(last_phase == phase);
}

TEST_CASE_METHOD(explorer_fixture, "each set-up call has all its consequences before the next") {
  const auto test = [](trial& t) {
    t.set_up<order>("a", place{3});
    t.set_up<order>("a", confirm{});
    t.set_up<order>("b", place{5});
    t.may_call<order>({"b"}, cancel{});
    t.run();
    t.check("paid", t.actors<order>().at("a").phase == "paid");
    t.check("not generated", t.results<order, place>().empty());
    t.check("not cancelled", t.results<order, cancel>().empty());
  };
  const auto found = report(shop(), test, {.actions = 4});
  CHECK_THAT(found, Contains("breaks \"not cancelled\"") && Contains("the set-up has ended\n"));
  CHECK_THAT(found.substr(found.find("has ended")), Contains("\"held\" -> \"undone\""));
  const auto twice = [](trial& t) {
    t.set_up<order>("a", place{1});
    t.set_up<order>("a", place{1});
    t.run();
  };
  CHECK_THAT(report(shop(), twice), Contains("set_up: place on order/a failed: it is held"));
}

TEST_CASE_METHOD(explorer_fixture, "an effect that has run is not rejected in a later attempt") {
  use_plan(
      "+0 call order a place {\"count\":1}\n+0 effect-lost charge 1\n+0 effect-reject charge\n"
      "+500 call order a confirm {}\n");
  CHECK(report(shop(), shop_test).empty());
}

TEST_CASE_METHOD(explorer_fixture, "the explorer reports divergence and a plan that fails once") {
  planted = bug::static_counter;
  CHECK_THAT(report(shop(), shop_test), Contains("makes the replicas diverge") &&
                                            Contains("place on order/") && Contains(" to 1. "));
  planted = bug::none;
  int runs = 0;
  const auto flaky = [&](trial& t) {
    t.run();
    t.check("not the second run", ++runs != 2);
  };
  CHECK_THAT(report(shop(), flaky), Contains("seed 2 breaks") && Contains("not deterministic"));
}

/// What it does on a beat depends on its key.
struct pacer {
  int beats = 0;
  TROUPE_FIELDS(pacer, beats)
  using api = list<beat>;
  void on(context& c, beat /*m*/) {
    ++beats;
    if (c.key() == "loop") c.send<pacer>("loop", beat{});
    if (c.key() == "secondly") c.set_timer("next", 1s, beat{});
    if (c.key() == "weekly" && beats < 10) c.set_timer("next", std::chrono::days{7}, beat{});
    if (c.key() == "never") c.set_timer("next", std::chrono::hours::max(), beat{});
    if (c.key() == "sender") c.send<pacer>("thrower", beat{});
    if (c.key() == "thrower") throw std::runtime_error("out of step");
  }
};

std::function<void(trial&)> beats_of(const std::string& key) {
  return [key](trial& t) {
    t.may_call<pacer>({key}, beat{});
    t.run();
  };
}

TEST_CASE_METHOD(explorer_fixture, "an app drains through repeating timers and sleeps of weeks") {
  const auto test = [](trial& t) {
    t.may_call<pacer>({"secondly", "weekly", "never"}, beat{});
    t.run();
    std::map<std::string, int> calls;
    for (const auto& c : t.results<pacer, beat>()) ++calls[c.key];
    for (const auto& [key, p] : t.actors<pacer>()) {
      t.check("ran its timers", key == "never" ? p.beats == calls[key] : p.beats >= 10, key);
    }
  };
  CHECK(report(app("pace").actors<pacer>(), test, {.seeds = 10, .actions = 12}).empty());
}

TEST_CASE_METHOD(explorer_fixture,
                 "a handler that keeps throwing and endless messages fail by default") {
  const auto pace = app("pace").actors<pacer>();
  CHECK_THAT(
      report(pace, beats_of("sender")),
      Contains("leaves an actor of pacer blocked by an exception") && Contains("out of step"));
  CHECK(report(pace, beats_of("sender"), {.seeds = 2, .allow_dead_letters = true}).empty());
  CHECK_THAT(report(pace, beats_of("loop"), {.actions = 4, .handlers_max = 100}),
             Contains("never drains") && Contains("lines like those above"));
}

TEST_CASE("a timeline folds a repeating job, but no call and nothing unusual") {
  durable::explorer::timeline events;
  const auto add = [&](const std::string& name, const std::string& detail) {
    events.add([=] { return durable::explorer::timeline::line{"job/a", name, detail}; });
  };
  for (int i = 0; i < 6; ++i) add("poke", "called");
  for (int day = 1; day <= 30; ++day) {
    add("tick", "day: " + std::to_string(day));
    add("mail", day == 20 ? "fails" : "sent");
  }
  const auto text = events.text(80);
  CHECK(std::ranges::count(text, '\n') == 6 + 4 + 3 + 2);
  CHECK_THAT(text, Contains("sent\n0.000  (35 lines like those above, until 0.000)\n") &&
                       Contains("mail  fails\n") && Contains("day: 30\n"));
  CHECK_THAT(events.text(4), Contains("called\n(11 more lines)\n") && Contains("day: 30\n"));
}

namespace v1 {
struct wallet {
  int euros = 0;
  TROUPE_FIELDS(wallet, euros)
  using api = list<place>;
  void on(context& /*c*/, place m) { euros += m.count; }
};
}  // namespace v1

namespace v2 {
struct wallet {
  int euros = 0;
  int cents = 0;
  TROUPE_FIELDS(wallet, euros, cents)
  using api = list<place>;
  void migrate(context& /*c*/, int /*from*/) { cents = planted == bug::none ? euros * 100 : euros; }
  void on(context& c, place m) {
    euros += planted == bug::unpaid ? 2 * m.count : m.count;
    if (c.version() >= 2) cents += m.count * 100;
  }
};
}  // namespace v2

TEST_CASE_METHOD(explorer_fixture, "the explorer finds a wrong migration in a rolling upgrade") {
  const auto first = app("bank").actors<v1::wallet>();
  const auto test = [](trial& t) {
    t.may_upgrade(app("bank", {.version = 2}).actors<v2::wallet>());
    t.may_call<v1::wallet>({"ann", "bob"}, place{1});
    t.always<v2::wallet>("cents match", [](const std::string& /*key*/, const v2::wallet& w) {
      return w.cents == w.euros * 100;
    });
    t.run();
  };
  CHECK(report(first, test, {.seeds = 8, .actions = 20}).empty());
  planted = bug::negative;
  CHECK_THAT(report(first, test),
             Contains("breaks \"cents match\"") && Contains("version 2 is active"));
  planted = bug::unpaid;
  CHECK_THAT(report(first, test, {.actions = 8}),
             Contains("makes the replicas diverge") && Contains("while version 1 is active") &&
                 Contains("program of version 1: called {\"count\":1}; euros: 0 -> 1") &&
                 Contains("program of version 2: called {\"count\":1}; euros: 0 -> 2"));
}

/// May be used once. The bug: an order asks for it in one message, and takes it in another.
struct coupon {
  std::string phase = "new";
  int uses = 0;
  TROUPE_FIELDS(coupon, phase, uses)
  using api = list<confirm, cancel>;
  using internal = list<peek, take>;
  void on(context& /*c*/, confirm /*m*/) { phase = phase == "new" ? "valid" : phase; }
  void on(context& /*c*/, cancel /*m*/) { phase = phase == "valid" ? "revoked" : phase; }
  bool on(context& /*c*/, peek /*m*/) { return phase == "valid" && uses == 0; }
  void on(context& /*c*/, take /*m*/) { ++uses; }
};

struct basket {
  std::string phase = "new";
  std::string code;
  TROUPE_FIELDS(basket, phase, code)
  using api = list<place, confirm, cancel>;
  using internal = list<response_of<bool>>;
  void on(context& /*c*/, place m) {
    if (phase != "new") return;
    phase = "open";
    code = std::to_string(m.count);
  }
  void on(context& /*c*/, cancel /*m*/) { phase = phase == "open" ? "closed" : phase; }
  void on(context& c, confirm /*m*/) {
    if (phase != "open") return;
    phase = "closed";
    c.request<coupon>(code, peek{});
  }
  void on(context& c, const response_of<bool>& is_valid) {
    if (is_valid && *is_valid) c.send<coupon>(code, take{});
  }
};

TEST_CASE_METHOD(explorer_fixture, "the explorer finds a race of two actors after five calls") {
  const auto test = [](trial& t) {
    const std::vector<std::string> keys{"1", "2", "3"};
    t.may_call<coupon>(keys, confirm{});
    t.may_call<coupon>(keys, cancel{});
    t.may_call<basket>(keys, [&] { return place{t.number(1, 3)}; });
    t.may_call<basket>(keys, confirm{});
    t.may_call<basket>(keys, cancel{});
    t.always<coupon>("used once", [](const coupon& one) { return one.uses <= 1; });
    t.run();
  };
  const auto found = report(app("shop").actors<coupon, basket>(), test, {.nodes = 1});
  REQUIRE_THAT(found, Contains("breaks \"used once\"; shrunk from"));
  CHECK(shrunk_actions(found) <= 6);
}

TEST_CASE_METHOD(explorer_fixture, "a mistake in the test gets an error that names it") {
  const auto error_of = [&](const std::function<void(trial&)>& declare) {
    return report(shop(), [&](trial& t) {
      declare(t);
      t.run();
    });
  };
  CHECK_THAT(report(shop(), [](trial&) {}), Contains("must call trial::run()"));
  CHECK_THAT(report(shop(), shop_test, {.seeds = 0}), Contains("seeds is 0"));
  CHECK_THAT(error_of([](trial& t) { t.run(); }), Contains("only once"));
  CHECK_THAT(error_of([](trial& t) { t.may_call<stock>({"nut"}, take{}); }), Contains("take"));
  CHECK_THAT(error_of([](trial& t) { t.may_call<order>({}, cancel{}); }), Contains("one key"));
  CHECK_THAT(error_of([](trial& t) { t.may_fail<beat>(); }), Contains("no effect beat"));
  CHECK_THAT(error_of([](trial& t) { t.may_upgrade(shop()); }), Contains("a version above 1"));
  CHECK_THAT(error_of([](trial& t) { static_cast<void>(t.actors<order>()); }), Contains("after"));
  CHECK_THAT(error_of([](trial& t) { t.always<pacer>("x", [](const pacer&) { return true; }); }),
             Contains("actor type pacer"));
}

}  // namespace troupe::explore_test
