// The key-value store with the real Raft core, driver and client, under faults in virtual time.
#include <algorithm>
#include <catch2/catch.hpp>
#include <map>

#include "durable/shard/shard.hpp"
#include "processors/kv/store.hpp"
#include "troupe/actor.hpp"
#include "troupe/kv.hpp"
#include "troupe/simulation.hpp"

namespace kv_simulation_test {

using namespace troupe;
using namespace std::chrono_literals;

struct unused {
  TROUPE_FIELDS(unused)
  using api = list<unused>;
  void on(context& /*c*/, unused /*m*/) {}
};

/// The simulation stamps and drives only shards.
class store_as_shard final : public durable::shard, private durable::store_listener {
 public:
  store_as_shard(std::shared_ptr<const durable::app_definition> app, listener on_commit)
      : shard(std::move(app)), on_commit_(std::move(on_commit)) {}

  reply apply(const command& entry, state_batch& batch) override {
    return store_.apply(entry, batch);
  }
  [[nodiscard]] reply query(std::string_view request, const state_view& view) const override {
    return store_.query(request, view);
  }
  void loaded(const state_view& view) override { store_.loaded(view); }
  void committed() override { store_.committed(); }

 private:
  /// A reload wakes every poll.
  void committed(const durable::store_commit& commit) override {
    on_commit_({.status = commit.status, .is_reloaded = true});
  }
  void leadership_changed(bool /*is_leading*/) override {}

  listener on_commit_;
  kv::store store_{*this, {.event_bytes_max = 300U << 10U}};  // a page has about three events
};

/// A simulated cluster with a watch of all keys.
struct rig {
  explicit rig(std::uint64_t seed)
      : sim(app("kv").actors<unused>(),
            {.seed = seed, .make_shard = [](auto definition, auto on_commit, auto /*index*/) {
               return std::make_shared<store_as_shard>(std::move(definition), std::move(on_commit));
             }}) {
    const auto start = sim.await(client.current_cursor());
    REQUIRE(start);
    watch = client.watch_prefix("", *start, [this](const outcome<kv::event>& e, const cursor&) {
      events.push_back(e ? *e : kv::event{});
      times.push_back(sim.now());
    });
  }

  testing::simulation sim;
  kv_client client{sim.app_client()};
  std::vector<kv::event> events;
  std::vector<time_point> times;
  subscription watch;
};

TEST_CASE("a key expires once and on time, although its leader dies and a clock is wrong") {
  const auto offset = GENERATE(1h, -1h);
  rig r(1);
  r.sim.set_clock_offset(r.sim.leader() % 3 + 1, offset);
  const auto deadline = r.sim.now() + 60s;
  REQUIRE(r.sim.await(r.client.put("lease", "me", 60s)));
  r.sim.run_for(59s);
  r.sim.kill(r.sim.leader());
  r.sim.run_for(30s);
  REQUIRE(r.events.size() == 2);
  CHECK(r.events[1].changes.at(0).kind == kv::change_kind::expire);
  CHECK((r.times[1] >= deadline && r.times[1] < deadline + 5s));
  CHECK_FALSE(r.sim.await(r.client.get("lease"))->exists());
}

TEST_CASE("under random faults, a watch sees each transaction whole, once and in order") {
  const auto seed = GENERATE(1, 2, 3);
  CAPTURE(seed);
  rig r(seed);
  std::vector<std::string> ttl_changes;  // of a second watcher, which shares the replicas' caches
  const auto start = r.sim.await(r.client.current_cursor());
  REQUIRE(start);
  const auto ttl_watch =
      r.client.watch_prefix("ttl/", *start, [&](const outcome<kv::event>& e, const cursor&) {
        if (!e) return;
        for (const auto& change : e->changes) ttl_changes.push_back(change.key);
      });
  constexpr int rounds = 12;
  for (int i = 0; i < rounds; ++i) {
    const auto n = std::to_string(i);
    // A second run would take the other branch, so the watch would see it.
    const kv::transaction next{{kv::check::absent("done/" + n)},
                               {kv::step::put("done/" + n, n), kv::step::put("ttl/" + n, n, 3s)},
                               {kv::step::put("twice", n)}};
    const call_options options{.idempotency_key = i % 2 == 0 ? n : "", .timeout = 10min};
    auto result = r.client.transact(next, options);
    r.sim.random_faults(4s);
    r.sim.heal();
    const auto first = r.sim.await(std::move(result));
    REQUIRE((first && first->succeeded));
    if (i % 2 == 0) CHECK(r.sim.await(r.client.transact(next, options))->version == first->version);
  }
  r.sim.run_for(20s);

  int next = 0;
  std::map<std::string, int> expiries;
  for (std::size_t i = 0; i < r.events.size(); ++i) {
    const auto& changes = r.events[i].changes;
    REQUIRE((i == 0 || r.events[i - 1].version < r.events[i].version));
    if (changes.at(0).kind == kv::change_kind::put) {
      CHECK((changes.size() == 2 && changes[0].key == "done/" + std::to_string(next++)));
      continue;
    }
    for (const auto& change : changes) CHECK(++expiries[change.key] == 1);
  }
  CHECK(next == rounds);
  CHECK(ttl_changes.size() == std::size_t{2} * rounds);
  CHECK(expiries.size() == rounds);
  CHECK(r.sim.await(r.client.list({.prefix = "ttl/"}))->entries.empty());
}

TEST_CASE("under random faults, a watch sees each plain put once while pages fill and go") {
  const auto seed = GENERATE(1, 2, 3);
  CAPTURE(seed);
  rig r(seed);
  const auto start = r.sim.await(r.client.current_cursor());
  REQUIRE(start);
  const auto put = [&r](std::size_t bytes) {
    const std::string value(bytes, 'v');
    return r.sim.group().propose(kv::encode(kv::put{"k", value, {}}));
  };
  std::vector<raft::log_index> acknowledged;
  for (int round = 0; round < 10; ++round) {
    std::vector<std::future<result>> sent;
    for (std::size_t bytes = 1; bytes <= 5; ++bytes) {
      sent.push_back(put(bytes));
      r.sim.random_faults(1s);
    }
    r.sim.heal();
    for (auto& one : sent) {
      if (const auto done = r.sim.await(std::move(one))) acknowledged.push_back(done->index);
    }
    r.sim.run_for(20s);
    const auto large = r.sim.await(put(50U << 10U));
    REQUIRE(large);
    acknowledged.push_back(large->index);
  }
  auto ended = error_code::ok;
  const auto late = r.client.watch_key("k", *start, [&](const auto& e, const cursor&) {
    if (!e) ended = e.error().code;
  });
  r.sim.run_for(20s);
  CHECK(ended == error_code::cursor_expired);

  std::vector<raft::log_index> seen;
  for (const auto& event : r.events) {
    REQUIRE((seen.empty() || seen.back() < event.version));
    seen.push_back(event.version);
  }
  std::ranges::sort(acknowledged);
  CHECK(std::ranges::includes(seen, acknowledged));
}

}  // namespace kv_simulation_test
