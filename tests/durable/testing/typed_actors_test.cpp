// Typed CAF actors as processors in the simulation.
#include <catch2/catch.hpp>

#include "troupe/caf.hpp"
#include "troupe/testing.hpp"

namespace troupe::durable::typed_scenarios {
namespace {

using namespace std::chrono_literals;
using protocol = processor_protocol;
using troupe::testing::simulation;

reply count_command(const command& /*entry*/, state_batch& batch) {
  const auto count = std::to_string(std::stoi(batch.get("count").value_or("0")) + 1);
  batch.put("count", count);
  return reply::ok(count);
}

/// Replies from its memory, so a missed loaded() shows.
struct cached_counter : processor {
  void loaded(const state_view& view) override {
    count = count_at_load = std::stoi(view.get("count").value_or("0"));
  }
  reply apply(const command& /*entry*/, state_batch& batch) override {
    batch.put("count", std::to_string(++count));
    return reply::ok(std::to_string(count));
  }
  [[nodiscard]] reply query(std::string_view /*request*/,
                            const state_view& /*view*/) const override {
    return reply::ok(std::to_string(count));
  }
  int count = 0;
  int count_at_load = 0;
};

using plain_actor = processor_actor<>;
using ticking_actor = processor_actor<caf::reacts_to<caf::tick_atom>>;

/// Makes actors, and knows the processors of those that are alive.
struct counters {
  auto maker() {
    return [this](plain_actor::pointer self, const replica& own) {
      const auto served = std::make_shared<cached_counter>();
      made.emplace_back(served);
      return own.behavior(self, served);
    };
  }
  [[nodiscard]] std::vector<int> counts() const {
    std::vector<int> found;
    for (const auto& each : made) {
      if (const auto alive = each.lock()) found.push_back(alive->count);
    }
    return found;
  }
  std::vector<std::weak_ptr<cached_counter>> made;
};

int number_in(const result& r) {
  return std::stoi(std::string(r.value().data.view()));
}

int count_in(simulation& cluster) {
  return number_in(cluster.query("", {.timeout = 1min}));
}

/// Counts to 200 in a session, while nodes fail.
void count_through_faults(simulation& cluster) {
  const auto through = cluster.await(session::open(cluster.group())).value();
  for (int round = 0; round < 10; ++round) {
    std::vector<std::future<result>> replies(20);
    for (auto& each : replies) each = through.propose("", {.timeout = 5min});
    cluster.run_for(1ms * round);
    cluster.kill(cluster.leader());
    cluster.random_faults(3s);
    cluster.heal();
    int expected = round * 20;
    for (auto& each : replies) {
      const auto replied = cluster.await(std::move(each));
      REQUIRE(number_in(replied) == ++expected);
    }
  }
  cluster.run_for(5s);
  CHECK(count_in(cluster) == 200);
}

/// The long form: 30 ms after it gets a batch, it applies only the first command.
protocol::actor::behavior_type slow_counter(protocol::actor::pointer self) {
  return {
      [self](const protocol::apply_batch& batch) -> caf::result<protocol::apply_done> {
        auto promise = self->make_response_promise<protocol::apply_done>();
        self->spawn([batch, promise](caf::event_based_actor* child) -> caf::behavior {
          return {caf::after(30ms) >> [=, promise = promise]() mutable {
            const auto write = batch.data->begin();
            protocol::apply_done done;
            if (!batch.commands.empty()) {
              done.replies.push_back(
                  protocol::apply_command(batch.commands.front(), *write, count_command));
            }
            const auto change = batch.change_at(done.replies.size());
            done.applied = change.index;
            done.status = write->commit(change);
            promise.deliver(std::move(done));
            child->quit();
          }};
        });
        return promise;
      },
      [](protocol::query_job& job) {
        const shared_bytes count(job.data->view()->get("count").value_or("0"));
        for (auto& query : job.queries) query.done->answer(response{count, {}, {}});
      },
      [](const protocol::leadership& /*now*/) {},
  };
}

/// On the leader, a child sends a command through a handle every second.
struct self_counter : cached_counter {
  self_counter(plain_actor::pointer actor, troupe::group handle, std::vector<int>& seen)
      : self(actor), own(std::move(handle)), replies(seen) {}

  void leader_started(raft::term term) override {
    const auto handle = spawn_group_actor_handle(self->system(), own);
    child = self->spawn([&seen = replies, handle, term](caf::event_based_actor* ticker) {
      const auto repeat = [ticker] { ticker->delayed_send(ticker, 1s, caf::tick_atom_v); };
      repeat();
      return caf::behavior{[=, &seen](caf::tick_atom) {
        repeat();
        ticker->request(handle, caf::infinite, group_command{{}, {.expected_term = term}})
            .then([&seen](const response& r) { seen.push_back(number_in(r)); },
                  [](const caf::error& /*why*/) {});
      }};
    });
  }
  void leader_stopped() override { self->send_exit(child, caf::exit_reason::user_shutdown); }

  plain_actor::pointer self;
  troupe::group own;
  std::vector<int>& replies;
  caf::actor child;
};

kind_definition self_counting_kind(std::vector<int>& replies) {
  return actor_kind<plain_actor>(
      "counter",
      [&replies](plain_actor::pointer self, const replica& own, const group_context& made) {
        return own.behavior(self, std::make_shared<self_counter>(self, made.group, replies));
      });
}

/// Counts one more an hour after each command.
struct alarm_counter : cached_counter, timed {
  reply apply(const command& entry, state_batch& batch) override {
    batch.put("due", std::to_string((entry.time + 1h).time_since_epoch().count()));
    return reply::ok();
  }
  [[nodiscard]] std::optional<time_point> next_due(const state_view& view) const override {
    const auto due = view.get("due");
    return due ? std::optional(time_point(1ms * std::stoll(*due))) : std::nullopt;
  }
  void expire(const command& entry, state_batch& batch) override {
    batch.erase("due");
    cached_counter::apply(entry, batch);
  }
};

}  // namespace

TEST_CASE("a simulated typed actor counts each command once through kills and restarts") {
  counters all;
  simulation cluster("counter", all.maker(), {.seed = GENERATE(1, 2, 3)});
  count_through_faults(cluster);
  CHECK(all.made.size() > 13);
  CHECK(all.counts() == std::vector{200, 200, 200});
}

TEST_CASE("a group of a kind of typed actors gets its name, and survives kills and restarts") {
  counters all;
  const auto kind = actor_kind<plain_actor>(
      "counter", [&](plain_actor::pointer self, const replica& own, const group_context& made) {
        return all.maker()(self, made.name == "counter:a" ? own : throw std::runtime_error(""));
      });
  simulation cluster(kind, "counter:a", {.nodes = 5, .replicas = 3, .seed = GENERATE(1, 2)});
  count_through_faults(cluster);
  CHECK(all.counts() == std::vector{200, 200, 200});
}

TEST_CASE("a snapshot gives a simulated typed actor a successor, which loads it") {
  counters all;
  const auto kind = actor_kind<plain_actor>(
      "counter", [&](plain_actor::pointer self, const replica& own, const group_context&) {
        return all.maker()(self, own);
      });
  const auto cluster = GENERATE(true, false) ? std::make_unique<simulation>(kind, "counter:a")
                                             : std::make_unique<simulation>("one", all.maker());
  cluster->isolate(cluster->leader() % 3 + 1);
  for (int i = 0; i < 100; ++i) REQUIRE(cluster->propose(""));
  REQUIRE(all.made.size() == 3);
  cluster->heal();
  cluster->run_for(5s);
  REQUIRE(all.made.size() == 4);
  CHECK(all.made.back().lock()->count_at_load > 32);
  CHECK(all.counts() == std::vector{100, 100, 100});
}

TEST_CASE("a simulated processor actor may apply part of a batch, and reply later") {
  const auto maker = [](caf::actor_system& system, const std::shared_ptr<protocol::state>&) {
    return system.spawn(slow_counter);
  };
  simulation cluster("slow", maker, {.seed = GENERATE(1, 2, 3)});
  const auto start = cluster.now();
  count_through_faults(cluster);
  CHECK(cluster.now() - start > 200 * 30ms);
}

TEST_CASE("a simulated actor's children and timers stop and end with their node") {
  std::vector<int> replies;
  simulation cluster(self_counting_kind(replies), "counter:a", {.nodes = 1});
  cluster.run_for(10500ms);
  CHECK(replies == std::vector{1, 2, 3, 4, 5, 6, 7, 8, 9, 10});

  cluster.pause(1);
  cluster.run_for(1min);
  CHECK(replies.size() == 10);
  cluster.resume(1);
  cluster.run_for(500ms);
  CHECK(replies.size() == 11);

  cluster.kill(1);
  cluster.run_for(1min);
  cluster.heal();
  CHECK(count_in(cluster) == 11);
  cluster.run_for(10500ms);
  CHECK(replies.size() == 21);
}

TEST_CASE("the same seed gives the same run of typed actors") {
  const auto run = [](int seed) {
    std::vector<int> replies;
    simulation cluster(self_counting_kind(replies), "counter:a", {.seed = seed});
    cluster.random_faults(2min);
    cluster.heal();
    const auto last = cluster.await(session::open(cluster.group(), {.timeout = 1min})).value();
    CHECK(replies.size() > 10);
    CHECK(std::ranges::adjacent_find(replies) == replies.end());
    return std::tuple(replies, last.id(), cluster.now());
  };
  CHECK(run(1) == run(1));
  CHECK(run(1) != run(2));
}

TEST_CASE("a simulated replica restarts when its actor exits") {
  std::vector<ticking_actor> made;
  simulation cluster("counter", [&](ticking_actor::pointer self, const replica& own) {
    made.emplace_back(self);
    return own.behavior(self, std::make_shared<cached_counter>(),
                        [self](caf::tick_atom) { self->quit(); });
  });
  REQUIRE(cluster.propose(""));
  for (std::size_t exits = 0; exits < 6; ++exits) {
    cluster.run_for(10s);
    REQUIRE(made.size() == 3 + exits);
    caf::anon_send(made[exits], caf::tick_atom_v);
    cluster.run_for(10s);
    CHECK(std::cmp_equal(number_in(cluster.propose("")), exits + 2));
  }
}

TEST_CASE("a simulated typed actor may be timed") {
  simulation cluster("alarm", [](plain_actor::pointer self, const replica& own) {
    return own.behavior(self, std::make_shared<alarm_counter>());
  });
  REQUIRE(cluster.propose(""));
  cluster.restart(cluster.leader());
  cluster.run_for(59min);
  CHECK(count_in(cluster) == 0);
  cluster.run_for(2min);
  CHECK(count_in(cluster) == 1);
}

TEST_CASE("a simulation finds a typed actor that is not deterministic, and shows the command") {
  struct forgetful : cached_counter {
    void loaded(const state_view& /*view*/) override {}
  };
  simulation cluster("counter", [](plain_actor::pointer self, const replica& own) {
    return own.behavior(self, std::make_shared<forgetful>());
  });
  const auto through = cluster.await(session::open(cluster.group())).value();
  for (int i = 0; i < 40; ++i) REQUIRE(cluster.await(through.propose("add")));
  cluster.restart(1);
  CHECK_THROWS_WITH(cluster.run_for(5s),
                    Catch::Contains("the command \"add\" is not deterministic"));
}

TEST_CASE("an exception from a hook fails a simulation, in an object and in an actor") {
  struct fragile : cached_counter {
    [[nodiscard]] std::string group() const override { return "counter"; }
    void committed() override {
      if (count == 2) throw std::runtime_error("a bug");
    }
  };
  const auto in_actor = [](plain_actor::pointer self, const replica& own) {
    return own.behavior(self, std::make_shared<fragile>());
  };
  const auto cluster =
      GENERATE(true, false)
          ? std::make_unique<simulation>("counter", in_actor)
          : std::make_unique<simulation>([] { return std::make_shared<fragile>(); });
  REQUIRE(cluster->propose(""));
  CHECK_THROWS_WITH(cluster->propose(""), Catch::Contains("committed() threw an exception: a bug"));
}

TEST_CASE("a simulation rejects an actor that it cannot run") {
  const auto with_thread = [](plain_actor::pointer self, const replica& own) {
    self->spawn<caf::detached + caf::linked>([] { return caf::behavior{[](int /*unused*/) {}}; });
    return own.behavior(self, std::make_shared<cached_counter>());
  };
  CHECK_THROWS_WITH(simulation("counter", with_thread), Catch::Contains("detached"));
  const auto with_none = [](caf::actor_system&, const std::shared_ptr<protocol::state>&) {
    return protocol::actor();
  };
  CHECK_THROWS_WITH(simulation("counter", with_none), Catch::Contains("must spawn an actor"));
  counters all;
  CHECK_THROWS_WITH(simulation("counter", all.maker(), {.replicas = 3}),
                    Catch::Contains("every node"));
}

}  // namespace troupe::durable::typed_scenarios
