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
        "pragma page_size=512", "attach 'other' as other", "pragma foreign_keys=off",
        "select datetime(0, 'unixepoch', 'localtime')", "select fts3_tokenizer('simple')",
        "insert into t(rowid, n, at) values(9223372036854775807, 3, 0)", "explain select 1",
        "with recursive r(n) as (select 1 union all select n from r) select count(*) from r"}) {
    CAPTURE(sql);
    CHECK_FALSE(replica.apply("insert into t values(2, 0); " + sql).success);
    CHECK(replica.keys() == pages);
  }
  CHECK_FALSE(replica.query("delete from t").success);
  CHECK(replica.query("select * from t").data == "1|0\n");
}

TEST_CASE("ordinary SQL works, and foreign keys are enforced") {
  database tested;
  troupe::test_replica replica(tested);
  const auto rows = [&](const std::string& sql) {
    const auto reply = replica.apply(sql);
    return reply.success ? reply.data : reply.error;
  };
  CHECK(rows("create table customer(id integer primary key, info);"
             "create table address(customer references customer on delete cascade);"
             "alter table customer add column credit default 0 check (credit >= 0);"
             "create trigger moves_in after insert on customer"
             "  begin insert into address values(new.id); end;"
             "create view addresses as select count(*) from address;"
             "insert into customer(info) values(json_object('since', date('2024-02-28', '+1 day')))"
             "  on conflict do nothing returning info ->> 'since'") == "2024-02-29\n");
  CHECK(rows("insert into address values(99)") == "FOREIGN KEY constraint failed");
  CHECK(rows("savepoint s; delete from customer; select * from addresses;"
             "rollback to s; select * from addresses") == "0\n1\n");
  CHECK(rows("create virtual table notes using fts5(body); insert into notes values('red green');"
             "create virtual table boxes using rtree(id, low, high);"
             "insert into boxes values(7, 1, 2); pragma user_version=3")
            .empty());
  CHECK(replica
            .query("select * from notes('green'); select id from boxes where low < 2;"
                   "pragma user_version; select name from pragma_table_info('address');"
                   "select date() > '2024'")
            .data == "red green\n7\n3\ncustomer\n1\n");
}

TEST_CASE("a command or query that writes, holds or returns too much is rejected") {
  database tested;
  troupe::test_replica replica(tested);
  REQUIRE(replica
              .apply("create table photo(data); create table copy(data);"
                     "with recursive r(n) as (select 1 union all select n + 1 from r limit 100)"
                     "insert into photo select zeroblob(100000) from r")
              .success);
  const auto pages = replica.keys();
  std::string many_copies;
  for (int i = 0; i < 7; ++i) many_copies += "insert into copy select * from photo;";
  for (const std::string sql :
       {many_copies.c_str(), "insert into copy select a.data from photo a, photo b",
        "insert into copy values(zeroblob(900000000))", "select * from photo",
        "select length(group_concat(hex(a.data))) from photo a, photo b"}) {
    CAPTURE(sql);
    CHECK_FALSE(replica.apply(sql).success);
    CHECK_FALSE(replica.query(sql).success);
    CHECK((replica.keys() == pages));
  }
  CHECK(replica.apply("insert into copy select * from photo").success);
}

TEST_CASE("deleting shrinks the state, and a command that is marked to shrink it cannot grow it") {
  database tested;
  troupe::test_replica replica(tested);
  const std::string add_photos =
      "with recursive r(n) as (select 1 union all select n + 1 from r limit 100)"
      "insert into photo select zeroblob(100000) from r;";
  REQUIRE(replica.apply("create table photo(data); create table bin(data);" + add_photos).success);
  const auto full = replica.keys().size();
  CHECK_FALSE(tested.frees_space("delete from photo"));
  CHECK(tested.frees_space("/* shrink */ delete from photo"));

  REQUIRE(replica.apply("/* shrink */ delete from photo where rowid <= 50").success);
  CHECK(replica.keys().size() < full * 51 / 100);
  REQUIRE(replica
              .apply("create trigger keeps after delete on photo"
                     "  begin insert into bin values(zeroblob(200000)); end")
              .success);
  const auto pages = replica.keys();
  for (const std::string sql : {"insert into bin values(zeroblob(5000))", "create table more(a)",
                                "delete from photo where rowid = 51"}) {
    CAPTURE(sql);
    CHECK_FALSE(replica.apply("/* shrink */" + sql).success);
    CHECK((replica.keys() == pages));
  }

  REQUIRE(replica.apply("drop trigger keeps;" + add_photos).success);
  CHECK(replica.query("select sum(length(data)) from photo; pragma integrity_check").data ==
        "15000000\nok\n");
  REQUIRE(replica.apply("drop table photo").success);
  CHECK(replica.keys().size() < 10);
  CHECK(replica.query("pragma integrity_check").data == "ok\n");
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
