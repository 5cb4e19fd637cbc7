// The simulation compares the pages that the replicas write, so it fails if they ever differ.
#if __has_include(<catch2/catch_all.hpp>)
#include <catch2/catch_all.hpp>
#else
#define CATCH_CONFIG_MAIN
#include <catch2/catch.hpp>
#endif
#include <troupe/test_replica.hpp>
#include <troupe/testing.hpp>

#include "database.hpp"

// NOLINTBEGIN(bugprone-chained-comparison): how Catch2 takes an assertion apart
using namespace std::chrono_literals;

TEST_CASE("a command that fails or is not deterministic changes no page") {
  database tested;
  troupe::test_replica replica(tested);
  REQUIRE(replica.apply("create table t(n primary key, at default current_timestamp)").success);
  REQUIRE(replica.apply("insert into t values(1, 0) returning n").data == "1\n");
  const auto pages = replica.keys();
  for (const std::string sql :
       {"insert into t values(1, 0)", "insert into t values(random(), 0)",
        "insert into t(n) values(3)", "insert into t values(3, datetime('now'))", "commit",
        "pragma page_size=512", "attach 'other' as other",
        "with recursive r(n) as (select 1 union all select n from r) select count(*) from r"}) {
    CAPTURE(sql);
    CHECK_FALSE(replica.apply("insert into t values(2, 0); " + sql).success);
    CHECK(replica.keys() == pages);
  }
  CHECK_FALSE(replica.query("delete from t").success);
  CHECK(replica.query("select * from t").data == "1|0\n");
}

TEST_CASE("the replicas have the same pages after crashes and partitions") {
  troupe::testing::simulation cluster(make_database, "db:acme", {.nodes = 5, .replicas = 3});
  REQUIRE(cluster.propose("create table t(n primary key, text); create index i on t(text)"));
  for (int round = 0; round < 10; ++round) {
    cluster.random_faults(10s);
    cluster.heal();
    cluster.run_for(10s);
    for (int i = 0; i < 50; ++i) {
      const auto n = std::to_string((50 * round) + i);
      REQUIRE(
          cluster.propose("insert into t select n, zeroblob(n * 20) from (select " + n + " n)"));
    }
    REQUIRE(cluster.propose("delete from t where n % 5 = 0"));
  }
  CHECK(cluster.query("select count(*) from t; pragma integrity_check")->data.view() ==
        "400\nok\n");
}
// NOLINTEND(bugprone-chained-comparison)
