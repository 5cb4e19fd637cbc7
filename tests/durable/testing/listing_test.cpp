// troupe::actors_of, across shards and a failover.
#include <catch2/catch.hpp>

#include "troupe/actor.hpp"
#include "troupe/simulation.hpp"

namespace troupe::durable::scenarios {
namespace {

struct grade {
  int score = 0;
  TROUPE_FIELDS(grade, score)
};

struct pupil {
  int score = 0;
  bool has_passed = false;
  time_point graded{};
  TROUPE_FIELDS(pupil, score, has_passed, graded)
  TROUPE_INDEXED_FIELDS(has_passed, graded)
  using api = list<grade>;

  void on(context& c, grade m) { *this = {m.score, m.score % 3 != 0, c.now()}; }
};

}  // namespace

TEST_CASE("actors_of pages through the matching actors of all shards in key order") {
  troupe::testing::simulation sim(app("school").actors<pupil>().shards(GENERATE(1, 4)));
  for (int i = 10; i < 30; ++i) REQUIRE(sim.call(sim.ref<pupil>(std::to_string(i)), grade{i}));
  sim.kill(sim.leader());
  const auto pupils = sim.actors_of<pupil>();
  actors_of<pupil>::filter wanted{
      .prefix = "1", .where = {{"has_passed", true}}, .states = true, .limit = 3};
  std::string found;
  do {
    const auto page = sim.await(pupils.find(wanted)).value();
    for (std::size_t i = 0; i < page.keys.size(); ++i) {
      CHECK(std::to_string(page.states.at(i).score) == page.keys[i]);
      found += page.keys[i] + " ";
    }
    wanted.from = page.next;
  } while (!wanted.from.empty());
  CHECK(found == "10 11 13 14 16 17 19 ");

  const auto error_of = [&](const actors_of<pupil>::filter& bad) {
    return sim.await(pupils.find(bad)).error().message;
  };
  CHECK_THAT(error_of({.where = {{"score", 1}}}), Catch::Contains("'score' is not an indexed"));
  CHECK_THAT(error_of({.where = {{"has_passed", "yes"}}}), Catch::Contains("not a valid bool"));
  CHECK_THAT(error_of({.where = {{"graded", std::chrono::sys_seconds()}}}),
             Catch::Contains("unit"));
  CHECK_THAT(error_of({.limit = 1001}), Catch::Contains("limit"));
}

}  // namespace troupe::durable::scenarios
