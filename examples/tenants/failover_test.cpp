// Thirty tenants on five real processes. PROGRAM is the path of the server's executable.
#if __has_include(<catch2/catch_all.hpp>)
#include <catch2/catch_all.hpp>
#else
#define CATCH_CONFIG_MAIN
#include <catch2/catch.hpp>
#endif
#include <algorithm>
#include <troupe/session.hpp>
#include <troupe/testing.hpp>

#include "notebook.hpp"

#ifndef PROGRAM
#define PROGRAM "./tenants"
#endif

// NOLINTBEGIN(bugprone-chained-comparison): how Catch2 takes an assertion apart
using namespace std::chrono_literals;
using troupe::error_code;
using troupe::testing::processes;

namespace {

// In a session, a note is written once even if its leader dies.
void write(processes& cluster, const std::string& tenant, const std::string& note) {
  const auto session = cluster.await(troupe::session::open(cluster.group(tenant)));
  REQUIRE(session);
  REQUIRE(cluster.await(session->propose(note, {.timeout = 30s})));
}

std::string notes_of(processes& cluster, const std::string& tenant) {
  const auto notes = cluster.await(cluster.group(tenant).query("", {.timeout = 30s}));
  return notes ? std::string(notes->data.view()) : notes.error().message;
}

}  // namespace

TEST_CASE("every tenant is whole and repaired after a node is lost") {
  processes cluster(PROGRAM, "tenant", {.nodes = 5, .replicas = 3, .repair_after = 2s});
  for (int i = 0; i < 30; ++i) {
    const auto tenant = "tenant:" + std::to_string(i);
    REQUIRE(cluster.await(cluster.catalog().create_group(tenant)).code == error_code::ok);
    write(cluster, tenant, "before " + tenant);
  }
  const auto tenants = cluster.await(cluster.catalog().list_groups("tenant")).value().groups;
  REQUIRE(tenants.size() == 30);

  const int lost = cluster.leader("tenant:0");
  cluster.kill(lost);  // and it never returns

  for (const auto& tenant : tenants) {
    const auto is_repaired = [&] {
      const auto nodes = cluster.replicas_of(tenant);
      return nodes.size() == 3 && std::ranges::count(nodes, lost) == 0;
    };
    REQUIRE(cluster.run_until(is_repaired, 2min));
    write(cluster, tenant, "after");
    CHECK(notes_of(cluster, tenant) == "before " + tenant + "\nafter\n");
  }

  // A name can be used again, and the new group is empty.
  REQUIRE(cluster.await(cluster.catalog().remove_group("tenant:0")).code == error_code::ok);
  CHECK(cluster.await(cluster.group("tenant:0").query("")).error().code ==
        error_code::unknown_group);
  REQUIRE(cluster.await(cluster.catalog().create_group("tenant:0")).code == error_code::ok);
  CHECK(notes_of(cluster, "tenant:0").empty());
}

TEST_CASE("one tenant's replicas agree under random faults, in virtual time") {
  troupe::testing::simulation cluster(make_notebook, "tenant:acme.example",
                                      {.nodes = 5, .replicas = 3});
  REQUIRE(cluster.propose("first"));
  cluster.random_faults(1min);
  cluster.heal();
  CHECK(cluster.query("", {.timeout = 1min}).value().data.view() == "first\n");
}
// NOLINTEND(bugprone-chained-comparison)
