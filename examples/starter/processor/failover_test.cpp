// The server as real nodes, with free ports and temporary data: failover_test SERVER leader|repair
#include <algorithm>
#include <iostream>
#include <troupe/session.hpp>
#include <troupe/testing.hpp>

#include "expect.hpp"

using namespace std::chrono_literals;
using troupe::testing::processes;

namespace {

/// In a session, a command is applied once even if its leader dies. A rejection is a result too.
std::string call(processes& cluster, const std::string& group, const std::string& command) {
  const auto session = cluster.await(troupe::session::open(cluster.group(group)));
  expect(group + " opens a session", session.has_value());
  const auto reply = cluster.await(session->propose(command, {.timeout = 1min}));
  if (reply) return std::string(reply->data.view());
  const auto& error = reply.error();
  expect(group + " applies " + command + ", but: " + error.message,
         error.code == troupe::error_code::refused);
  return "refused: " + error.message;
}

std::string query(processes& cluster, const std::string& group) {
  const auto reply = cluster.await(cluster.group(group).query("", {.timeout = 1min}));
  expect(group + " responds to a query", reply.has_value());
  return std::string(reply->data.view());
}

void tickets_survive_the_loss_of_their_leader(const std::string& server) {
  processes cluster(server, "tickets");
  expect("Ada gets ticket 1", call(cluster, "tickets", "Ada") == "1");
  expect("a ticket needs a name", call(cluster, "tickets", "") == "refused: expected a name");

  cluster.kill(cluster.leader("tickets"));

  expect("the new leader has the last ticket", query(cluster, "tickets") == "1");
  expect("Grace gets ticket 2", call(cluster, "tickets", "Grace") == "2");
  expect("Ada keeps ticket 1", call(cluster, "tickets", "Ada") == "1");
}

void tenants_are_repaired_after_the_loss_of_a_node(const std::string& server) {
  processes cluster(server, "tenant", {.nodes = 5, .replicas = 3, .repair_after = 2s});
  const auto tenants = {"tenant:acme", "tenant:globex", "tenant:initech"};
  for (const std::string tenant : tenants) {
    const auto created = cluster.await(cluster.catalog().create_group(tenant));
    expect(tenant + " is created", created.code == troupe::error_code::ok);
    expect(tenant + " takes a note", call(cluster, tenant, "note of " + tenant) == "1");
  }

  const int lost = cluster.leader("tenant:acme");
  cluster.kill(lost);

  for (const std::string tenant : tenants) {
    const auto is_repaired = [&] {
      const auto nodes = cluster.replicas_of(tenant);
      return nodes.size() == 3 && std::ranges::count(nodes, lost) == 0;
    };
    expect(tenant + " has three replicas again", cluster.run_until(is_repaired, 2min));
    expect(tenant + " has its note", query(cluster, tenant) == "note of " + tenant + "\n");
    expect(tenant + " takes a second note", call(cluster, tenant, "after") == "2");
  }
}

}  // namespace

int main(int argc, char** argv) try {
  const std::string test = argc == 3 ? argv[2] : "";
  expect("the arguments are SERVER, and leader or repair", test == "leader" || test == "repair");
  if (test == "leader") tickets_survive_the_loss_of_their_leader(argv[1]);
  if (test == "repair") tenants_are_repaired_after_the_loss_of_a_node(argv[1]);
} catch (const std::exception& failed) {
  std::cerr << failed.what() << '\n';
  return 1;
}
