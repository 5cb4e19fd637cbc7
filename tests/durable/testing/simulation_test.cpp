// The simulation itself, as a user's test sees it.
#include <catch2/catch.hpp>

#include "examples/shop/shop.hpp"
#include "tests/durable/testing/ring_app.hpp"
#include "troupe/testing.hpp"

namespace troupe::durable::scenarios {
namespace {

using troupe::testing::simulation;

/// Appends each command to one row, or with `Bug` to a member that a restart loses.
template <bool Bug>
class journal : public processor {
 public:
  [[nodiscard]] std::string group() const override { return "journal"; }
  reply apply(const command& entry, state_batch& batch) override {
    if (!Bug) text_ = batch.get("text").value_or("");
    text_ += entry.data.view();
    batch.put("text", text_);
    return entry.data.view() == "!" ? reply::refused("no") : reply::ok(text_);
  }
  [[nodiscard]] reply query(std::string_view /*request*/, const state_view& view) const override {
    return reply::ok(view.get("text").value_or(""));
  }
  void leader_started(raft::term /*term*/) override { is_leading = true; }
  void leader_stopped() override { is_leading = false; }

  bool is_leading = false;

 private:
  std::string text_;
};

struct roll {
  TROUPE_FIELDS(roll)
};

struct dice {
  int last = 0;
  TROUPE_FIELDS(dice, last)
  using api = list<roll>;

  void on(context& /*c*/, roll /*m*/) {
    static int not_replicated = 0;
    last = ++not_replicated;
  }
};

struct old_quote {
  int cents = 0;
  TROUPE_NAMED_FIELDS(old_quote, "quote", "cents", cents)
};
struct new_quote {
  int cents = 0;
  int tax = 0;
  TROUPE_NAMED_FIELDS(new_quote, "quote", "cents", cents, "tax", tax)
};
struct text_quote {
  std::string cents{};
  TROUPE_NAMED_FIELDS(text_quote, "quote", "cents", cents)
};
struct spent {
  TROUPE_FIELDS(spent)
};

template <class Quote>
struct buyer {
  int cents = 0;
  TROUPE_NAMED_FIELDS(buyer, "buyer", "cents", cents)
  using api = list<roll, spent>;
  using internal = list<response_of<Quote>>;

  void on(context& c, roll m) { c.effect(m); }
  void on(context& /*c*/, const response_of<Quote>& r) { cents += r ? r->cents : -1; }
  [[nodiscard]] int on(const context& /*c*/, spent /*m*/) const { return cents; }
};

template <class Quote>
Quote price(roll /*m*/, const attempt& /*current*/) {
  return {100};
}

template <class Quote>
app market(std::uint32_t version, const effect_options& options = {}) {
  app made("market", {.version = version});
  return made.actors<buyer<Quote>>().template effect<roll>(price<Quote>, options);
}

/// A roll costs 1 cent in version 1, and 10 cents later.
template <bool KnowsVersion1>
struct toll {
  int cents = 0;
  TROUPE_NAMED_FIELDS(toll, "toll", "cents", cents)
  using api = list<roll>;

  int on(context& c, roll /*m*/) { return cents += KnowsVersion1 && c.version() < 2 ? 1 : 10; }
};

template <bool KnowsVersion1>
app tolls(std::uint32_t version, std::uint32_t oldest_version) {
  app made("tolls", {.version = version, .oldest_version = oldest_version});
  return made.actors<toll<KnowsVersion1>>();
}

}  // namespace

TEST_CASE("an unpaid order returns its stock after kills and partitions") {
  const int seed = GENERATE(1, 2, 3);
  troupe::testing::simulation sim(shop(), {.nodes = 3, .seed = seed});
  auto nuts = sim.ref<stock>("nut");
  CHECK(sim.call(nuts, restock{10}));
  CHECK(sim.call(sim.ref<order>("o-1"), place{"nut", 2}));
  sim.kill(sim.leader_of(nuts));
  sim.partition({1}, {2, 3});
  sim.random_faults(1min);
  sim.heal();
  sim.run_for(20min);
  CHECK(*sim.call(nuts, show{}) == 10);
  CHECK(sim.effects<receipt>().empty());
}

TEST_CASE("a simulation records effects, repeats some, and retries a stub that throws") {
  simulation sim(shop());
  int failures = 3;
  sim.stub<receipt>([&](const receipt& r, const attempt&) {
    if (r.order == "0" && failures-- > 0) throw std::runtime_error("the mail server is down");
  });
  REQUIRE(sim.call(sim.ref<stock>("nut"), restock{30}));
  for (int i = 0; i < 30; ++i) {
    REQUIRE(sim.call(sim.ref<order>(std::to_string(i)), place{"nut", 1}));
    REQUIRE(sim.call(sim.ref<order>(std::to_string(i)), pay{}));
    REQUIRE(sim.drain());
  }
  const auto sent = sim.effects<receipt>();
  REQUIRE(sent.size() == 30);
  CHECK(sent[0].attempts >= 4);
  CHECK(sent[29].request.order == "29");
  CHECK(std::any_of(sent.begin() + 1, sent.end(), [](const auto& e) { return e.attempts == 2; }));
}

TEST_CASE("a simulation names an effect that needs a stub, or whose stub has the wrong type") {
  simulation sim(ring::ring_app());
  if (GENERATE(false, true)) sim.stub<ring::job>([](ring::job, const attempt&) { return 1; });
  sim.ref<ring::member>("a").call(ring::step{"b"}, {}, [](const auto&) {});
  CHECK_THROWS_WITH(sim.run_for(1s), Catch::Contains("stub") && Catch::Contains("job"));
}

TEST_CASE("a stub of either version serves an effect throughout a rolling upgrade") {
  simulation sim(market<old_quote>(1));
  SECTION("the old one") {
    sim.stub<roll>(price<old_quote>);
  }
  SECTION("the new one") {
    sim.stub<roll>(price<new_quote>);
  }
  const auto ann = sim.ref<buyer<old_quote>>("ann");
  for (int node = 0; node <= 3; ++node) {
    if (node > 0) sim.upgrade(node, market<new_quote>(2));
    REQUIRE(sim.call(ann, roll{}));
    REQUIRE(sim.drain());
  }
  CHECK(*sim.call(ann, spent{}) == 400);
}

TEST_CASE("a program that has dropped a version does not run that version's entries") {
  simulation sim(tolls<true>(1, 1));
  const auto gate = sim.ref<toll<true>>("gate");
  const bool lags = GENERATE(false, true);
  if (lags) sim.isolate(3);
  CHECK(sim.call(gate, roll{}).value() == 1);
  sim.rolling_upgrade(tolls<true>(2, 1));
  CHECK(sim.call(gate, roll{}).value() == 11);
  sim.rolling_upgrade(tolls<false>(3, 2));
  CHECK(sim.call(gate, roll{}).value() == 21);
  sim.rolling_upgrade(tolls<false>(4, 3));
  sim.heal();
  sim.run_for(5s);
  sim.kill(1);
  CHECK(sim.call(gate, roll{}).value() == 31);
}

TEST_CASE("a simulation fails if a program changes a version that it claims to support") {
  simulation sim(tolls<true>(1, 1));
  REQUIRE(sim.call(sim.ref<toll<true>>("gate"), roll{}));
  CHECK_THROWS_WITH(sim.rolling_upgrade(tolls<false>(2, 1)),
                    Catch::Contains("roll on toll/gate acts differently") &&
                        Catch::Contains("versions 1 and 2 while version 1 is active"));
}

TEST_CASE("a simulation rejects a stub whose result has a field of another type") {
  simulation sim(market<old_quote>(1));
  sim.stub<roll>([](roll, const attempt&) { return text_quote{}; });
  sim.ref<buyer<old_quote>>("ann").call(roll{}, {}, [](const auto&) {});
  CHECK_THROWS_WITH(sim.run_for(1s), Catch::Contains("stub for roll"));
}

TEST_CASE("a stub is retried as the effect's options say, and not after a permanent error") {
  simulation sim(market<old_quote>(1, {.retries = 2}), {.repeats = false});
  const bool is_permanent = GENERATE(false, true);
  sim.stub<roll>([&](roll, const attempt&) -> old_quote {
    if (is_permanent) throw permanent_error("no such item");
    throw std::runtime_error("down");
  });
  const auto ann = sim.ref<buyer<old_quote>>("ann");
  REQUIRE(sim.call(ann, roll{}));
  REQUIRE(sim.drain());
  CHECK(sim.effects<roll>().at(0).attempts == (is_permanent ? 1 : 3));
  CHECK(*sim.call(ann, spent{}) == -1);
}

TEST_CASE("the shards that a simulated node leads share an effect type's concurrency") {
  simulation sim(market<old_quote>(1, {.concurrency = 1}).shards(8),
                 {.nodes = 1, .repeats = false});
  std::vector<time_point> starts;
  sim.stub<roll>([&](roll m, const attempt& current) {
    starts.push_back(sim.now());
    return price<old_quote>(m, current);
  });
  for (int i = 0; i < 100; ++i) {
    sim.ref<buyer<old_quote>>(std::to_string(i)).call(roll{}, {}, [](const auto&) {});
  }
  REQUIRE(sim.run_until([&] { return starts.size() == 100; }, 1min));
  // An attempt takes at least 2 ms.
  CHECK(std::ranges::adjacent_find(starts, [](auto a, auto b) { return b - a < 2ms; }) ==
        starts.end());
}

TEST_CASE("a simulation names the seed, actor and command that are not deterministic") {
  simulation sim(app("casino").actors<dice>(), {.seed = 7});
  sim.ref<dice>("red").call(roll{}, {}, [](const auto&) {});
  CHECK_THROWS_WITH(sim.run_for(1s),
                    Catch::StartsWith("seed 7:") && Catch::Contains("roll on dice/red"));
  CHECK_THROWS_AS(sim.run_for(1s), troupe::testing::failure);
}

TEST_CASE("a simulation runs a plain processor through a failover and a snapshot") {
  std::vector<std::shared_ptr<journal<false>>> made;
  simulation sim([&] { return made.emplace_back(std::make_shared<journal<false>>()); });
  CHECK(sim.propose("a")->data.view() == "a");
  CHECK(sim.propose("!").error().code == error_code::refused);
  CHECK(std::ranges::count_if(made, [](const auto& p) { return p->is_leading; }) == 1);
  const int first = sim.leader();
  sim.kill(first);
  for (int i = 0; i < 100; ++i) REQUIRE(sim.propose("b"));
  sim.heal();
  sim.run_for(5s);
  for (const int node : {1, 2, 3}) {
    if (node != first) sim.kill(node);
  }
  CHECK(sim.query("", {.consistency = consistency::local})->data.size() == 101);
  CHECK(!sim.query(""));
  CHECK(sim.propose("c").error().code == error_code::no_leader);
  CHECK_THROWS_WITH(sim.leader(), Catch::Contains("no leader"));
}

TEST_CASE("a simulation finds a plain processor that keeps state in its object") {
  simulation sim([] { return std::make_shared<journal<true>>(); }, {.nodes = 1});
  for (int i = 0; i < 40; ++i) REQUIRE(sim.propose("a"));
  const auto replay = [&] {
    sim.restart(1);
    sim.run_for(5s);
  };
  CHECK_THROWS_WITH(replay(), Catch::Contains("its replay") && Catch::Contains("\"a\""));
}

TEST_CASE("a simulated partition deposes the leader, and healing it lets the node follow") {
  simulation sim(shop());
  const int first = sim.leader();
  sim.run_for(1min);
  sim.isolate(first);
  sim.run_for(10s);
  const int second = sim.leader();
  CHECK(second != first);
  sim.heal();
  sim.kill(second);
  CHECK(sim.call(sim.ref<stock>("nut"), restock{1}));
}

TEST_CASE("a simulation rejects bad arguments and names them") {
  using Catch::Contains;
  CHECK_THROWS_WITH(simulation(shop(), {.nodes = 0}), Contains("nodes is 0"));
  CHECK_THROWS_WITH(simulation(app("no spaces").actors<stock>()), Contains("no spaces"));
  const auto shared = std::make_shared<journal<false>>();
  CHECK_THROWS_WITH(simulation([&] { return std::shared_ptr(shared); }), Contains("new processor"));
  simulation sim(shop());
  CHECK_THROWS_WITH(sim.kill(4), Contains("no node 4"));
  CHECK_THROWS_WITH(sim.partition({1, 2}, {2, 3}), Contains("node 2 is on both sides"));
  CHECK_THROWS_WITH(sim.upgrade(1, ring::ring_app()), Contains("ring cannot replace shop"));
  CHECK(sim.call(sim.ref<stock>("nut"), restock{1}));
}

TEST_CASE("a ref that outlives its simulation fails and does not crash") {
  auto sim = std::make_unique<simulation>(shop());
  const auto placed = sim->ref<order>("o-1");
  const auto watching = placed.watch({}, [](const auto&, const cursor&) {});
  sim->run_for(1s);
  auto abandoned = placed.call(pay{});
  sim.reset();
  CHECK_THROWS_AS(abandoned.get(), std::future_error);
  auto late = placed.call(pay{}, {.timeout = 0ms});
  CHECK(late.get().error().code == error_code::shutting_down);
}

}  // namespace troupe::durable::scenarios
