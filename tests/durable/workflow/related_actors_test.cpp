// Actors and runs whose keys have the same first part share a shard.
#include <catch2/catch.hpp>
#include <future>
#include <vector>

#include "troupe/actor.hpp"
#include "troupe/simulation.hpp"
#include "troupe/workflow.hpp"

namespace troupe::durable::related_actors {
namespace {

using namespace std::chrono_literals;

// clang-format off
struct pack   {                 TROUPE_FIELDS(pack) };
struct packed {                 TROUPE_FIELDS(packed) };
struct wrap   { int depth = 0;  TROUPE_FIELDS(wrap, depth) };
// clang-format on

struct parcel {
  int items = 0;
  TROUPE_FIELDS(parcel, items)
  TROUPE_SHARD_SEPARATOR("/")
  using api = list<pack, packed>;

  int on(context& /*c*/, pack /*m*/) { return ++items; }
  [[nodiscard]] int on(const context& /*c*/, packed /*m*/) const { return items; }
};

/// As a client without the app's header declares it.
struct foreign_parcel {
  int items = 0;
  TROUPE_NAMED_FIELDS(foreign_parcel, "parcel", "items", items)
  using api = list<pack, packed>;

  int on(context& /*c*/, pack /*m*/) { return 0; }
  [[nodiscard]] int on(const context& /*c*/, packed /*m*/) const { return 0; }
};

struct shipment {
  TROUPE_FIELDS(shipment)
  TROUPE_SHARD_SEPARATOR("/")

  static int run(workflow& w, const wrap& m) {
    if (m.depth == 0) return w.call<parcel>(w.key(), pack{}).get();
    return 1 +
           w.child<shipment>(w.key() + '/' + std::to_string(w.random()), wrap{m.depth - 1}).get();
  }
};

app post_office() {
  return app("post").actors<parcel>().workflows<shipment>().shards(4);
}

}  // namespace

TEST_CASE("a run, its children and their actors send nothing to another shard") {
  troupe::testing::simulation sim(post_office());
  std::vector<std::uint64_t> actors(4);
  for (int n = 0; n < 12; ++n) {
    const auto run = sim.ref<shipment>("o" + std::to_string(n));
    REQUIRE(sim.call(run, wrap{2}));
    CHECK(sim.await(run.result(1min)).value() == 3);
    actors.at(sim.shard_of(run)) += 4;
  }
  for (int shard = 0; shard < 4; ++shard) {
    CHECK(actors.at(shard) < 48);
    CHECK(sim.status_of(shard).actors == actors.at(shard));
    CHECK(sim.status_of(shard).outgoing_added == 0);
  }
}

TEST_CASE("a client that does not know a type's separator reaches its actors once under faults") {
  troupe::testing::simulation sim(post_office(), {.seed = GENERATE(1, 2, 3)});
  const bool starts_with_query = GENERATE(false, true);
  std::vector<std::future<outcome<int>>> results;
  for (int n = 0; n < 16; ++n) {
    const auto actor = sim.ref<foreign_parcel>(std::to_string(n) + "/1");
    const call_options patient{.timeout = 1min};
    results.push_back(starts_with_query ? actor.call(packed{}, patient)
                                        : actor.call(pack{}, patient));
  }
  sim.random_faults(5s);
  sim.heal();
  const int expected = starts_with_query ? 0 : 1;
  for (int n = 0; n < 16; ++n) {
    CHECK(sim.await(std::move(results.at(n))).value() == expected);
    CHECK(sim.call(sim.ref<parcel>(std::to_string(n) + "/1"), packed{}).value() == expected);
  }
}

}  // namespace troupe::durable::related_actors
