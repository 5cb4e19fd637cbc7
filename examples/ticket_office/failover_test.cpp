// The ticket office as three real processes. PROGRAM is the path of its executable.
#if __has_include(<catch2/catch_all.hpp>)
#include <catch2/catch_all.hpp>
#else
#define CATCH_CONFIG_MAIN
#include <catch2/catch.hpp>
#endif
#include <troupe/testing.hpp>

#include "tickets.hpp"

#ifndef PROGRAM
#define PROGRAM "./ticket_office"
#endif

// NOLINTBEGIN(bugprone-chained-comparison): how Catch2 takes an assertion apart
using namespace std::chrono_literals;
using troupe::testing::processes;

namespace {

/// Repeats a command that a fault may have lost. Both groups' commands are idempotent.
troupe::result submit(processes& cluster, const std::string& group, const std::string& command,
                      std::optional<troupe::raft::term> term = {}) {
  troupe::result last = troupe::response{};
  const auto is_decided = [&] {
    last = cluster.await(
        cluster.group(group).propose(command, {.timeout = 3s, .expected_term = term}));
    if (last) return true;
    const auto code = last.error().code;
    return !is_retriable(code) && code != troupe::error_code::outcome_unknown;
  };
  cluster.run_until(is_decided, 1min);
  return last;
}

std::string ticket_of(processes& cluster, const std::string& customer) {
  return std::string(submit(cluster, "tickets", customer)->data.view());
}

bool desk_shows(processes& cluster, const std::string& number) {
  const auto is_shown = [&] {
    const auto shown = cluster.await(cluster.group("desk").query(""));
    return shown && shown->data.view() == number;
  };
  return cluster.run_until(is_shown, 1min);
}

}  // namespace

TEST_CASE("tickets survive the loss of their leader") {
  processes cluster(PROGRAM, "tickets", {.nodes = 3});
  REQUIRE(ticket_of(cluster, "Ada") == "1");

  const int leader = cluster.leader("tickets");
  SECTION("killed") {
    cluster.kill(leader);
  }
  SECTION("partitioned") {
    cluster.isolate(leader);
  }
  CHECK(ticket_of(cluster, "Grace") == "2");
  CHECK(desk_shows(cluster, "2"));

  cluster.heal();
  CHECK(ticket_of(cluster, "Ada") == "1");
}

TEST_CASE("a new clerk replaces a paused one, whose term is fenced") {
  processes cluster(PROGRAM, "desk", {.nodes = 3});
  const auto old_term = submit(cluster, "desk", "0")->term;
  const int leader = cluster.leader("desk");
  cluster.pause(leader);
  REQUIRE(ticket_of(cluster, "Ada") == "1");
  REQUIRE(desk_shows(cluster, "1"));

  cluster.resume(leader);
  const auto stale = submit(cluster, "desk", "0", old_term);
  REQUIRE_FALSE(stale);
  CHECK(stale.error().code == troupe::error_code::term_mismatch);
}

TEST_CASE("a session issues tickets in order under random faults, in virtual time") {
  troupe::testing::simulation cluster("tickets", make_tickets, {.seed = GENERATE(1, 2, 3)});
  const auto session = cluster.await(troupe::session::open(cluster.group())).value();
  std::vector<std::future<troupe::result>> issued;
  for (const char* customer : {"Ada", "Grace", "Edsger"}) {
    issued.push_back(session.propose(customer, {.timeout = 5min}));
    cluster.random_faults(10s);
  }
  cluster.heal();
  for (int number = 1; auto& ticket : issued) {
    const auto reply = cluster.await(std::move(ticket));
    CHECK(reply.value().data.view() == std::to_string(number++));
  }
}
// NOLINTEND(bugprone-chained-comparison)
