// Leases and their feed, while leaders are killed and a clock is wrong. PROGRAM is the path of the
// server's executable.
#if __has_include(<catch2/catch_all.hpp>)
#include <catch2/catch_all.hpp>
#else
#define CATCH_CONFIG_MAIN
#include <catch2/catch.hpp>
#endif
#include <mutex>
#include <troupe/test_replica.hpp>
#include <troupe/testing.hpp>
#include <vector>

#include "follower.hpp"
#include "lock_table.hpp"

#ifndef PROGRAM
#define PROGRAM "./leases"
#endif

// NOLINTBEGIN(bugprone-chained-comparison): how Catch2 takes an assertion apart
using namespace std::chrono_literals;
using troupe::error_code;
using lines = std::vector<std::string>;

namespace {

// What a follower has received, without the log indexes in the cursors.
class received {
 public:
  static std::shared_ptr<received> from(const troupe::group& tenant) {
    auto all = std::make_shared<received>();
    const auto add = [all](const std::string& line) {
      const std::lock_guard lock(all->guard_);
      all->lines_.push_back(line);
    };
    const auto change = [add](const std::string& line) {
      add(line.substr(0, line.find('.')) + line.substr(line.find(' ')));
    };
    const auto end = [add](const troupe::error& why) { add(std::string(name_of(why.code))); };
    follow(std::make_shared<follower>(follower{tenant, "0", change, end}));
    return all;
  }
  lines so_far() {
    const std::lock_guard lock(guard_);
    return lines_;
  }

 private:
  std::mutex guard_;
  lines lines_;
};

// Repeats the command until its outcome is known. Returns the token, or why it was refused.
std::string send(troupe::testing::test_cluster& cluster, const troupe::group& tenant,
                 const std::string& command) {
  for (int attempt = 0; attempt < 10; ++attempt) {
    const auto r = cluster.await(tenant.propose(command));
    if (r) return std::string(r->data.view());
    if (r.error().code == error_code::refused) return r.error().message;
  }
  return "no outcome";
}

}  // namespace

TEST_CASE("a lease ends at its deadline, unless it is renewed") {
  lock_table table;
  troupe::test_replica replica(table);
  CHECK(replica.apply("acquire door ann 1000").data == "1");
  replica.advance(999ms);
  CHECK(replica.apply("acquire door bob 1000").error == "held by ann");
  CHECK(replica.apply("renew door 1 1000").success);
  replica.advance(999ms);
  CHECK(replica.query("holder door").data == "ann 1");
  replica.advance(1ms);
  CHECK(replica.query("holder door").data.empty());
  CHECK(replica.apply("release door 1").error == "the lease has ended");
  CHECK(std::stoll(replica.apply("acquire door bob 1000").data) > 1);
  CHECK(replica.query("changes 1.1").data == "2.4 expired door ann\n3.6 acquired door bob\n");
  CHECK_FALSE(replica.query("changes 1.2").success);  // change 1 of another history
}

TEST_CASE("no lease ends early and no change is missed, with a fast clock and killed leaders") {
  const int seed = GENERATE(range(1, 21));
  CAPTURE(seed);
  troupe::testing::simulation cluster(locks_kind(), "locks:acme", {.seed = seed});
  const auto tenant = cluster.group();
  const auto feed = received::from(tenant);
  cluster.set_clock_offset(cluster.leader(), 1h);

  lines expected;
  long long last_token = 0;
  for (int round = 0; round < 6; ++round) {
    const auto owner = "owner-" + std::to_string(round);
    const auto asked_at = cluster.now();
    const auto token = std::stoll(send(cluster, tenant, "acquire door " + owner + " 60000"));
    REQUIRE(token > last_token);
    last_token = token;

    const int leader = cluster.leader();
    cluster.kill(leader);
    cluster.run_for(20s);
    CHECK(send(cluster, tenant, "acquire door rival 1000") == "held by " + owner);
    if (round % 2 == 0) cluster.restart(leader);

    expected.push_back(std::to_string(expected.size() + 1) + " acquired door " + owner);
    expected.push_back(std::to_string(expected.size() + 1) + " expired door " + owner);
    REQUIRE(cluster.run_until([&] { return feed->so_far().size() == expected.size(); }, 2min));
    CHECK(cluster.now() - asked_at >= 60s);
    cluster.heal();
    cluster.run_for(5s);
  }
  CHECK(feed->so_far() == expected);
}

TEST_CASE("on real processes, each follower gets its tenant's changes until that is removed") {
  troupe::testing::processes cluster(PROGRAM, "locks", {.nodes = 4, .replicas = 3});
  for (const std::string name : {"locks:acme", "locks:acme-2"}) {
    const auto exact = cluster.await(cluster.catalog().find_or_create_group(name))->exact_name();
    const auto tenant = cluster.group(exact);
    const auto feed = received::from(tenant);
    const auto has = [&](std::size_t count) {
      return cluster.run_until([&] { return feed->so_far().size() >= count; }, 2min);
    };
    const auto first_token = std::stoll(send(cluster, tenant, "acquire vault ann 3600000"));
    CHECK(std::stoll(send(cluster, tenant, "acquire door bob 2000")) > first_token);
    cluster.kill(cluster.leader(name));
    REQUIRE(has(3));
    cluster.heal();

    REQUIRE(cluster.await(cluster.catalog().remove_group(exact)).code == error_code::ok);
    REQUIRE(has(4));
    CHECK(feed->so_far() == lines{"1 acquired vault ann", "2 acquired door bob",
                                  "3 expired door bob", "unknown_group"});
  }
}
// NOLINTEND(bugprone-chained-comparison)
