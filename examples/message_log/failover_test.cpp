// Tenants transfer credit while nodes fail. One receiver does not exist. The total must not change.
#include <troupe/testing.hpp>

#include "message_log.hpp"

using namespace std::chrono_literals;
using namespace message_log;
using troupe::error_code;

int main() {  // NOLINT(bugprone-exception-escape): an exception fails the test
  troupe::testing::simulation sim(app(), {.nodes = 5, .replicas = 3});
  const std::vector<std::string> names{"acme", "globex", "initech", "nobody"};
  const auto wallet_of = [&](int i) { return sim.ref<wallet>(names[i] + "/"); };
  for (int i = 0; i < 3; ++i) {
    if (sim.await(sim.catalog().create_group("log:" + names[i])).code != error_code::ok) return 1;
    if (!sim.call(wallet_of(i), top_up{100})) return 1;
  }
  for (int i = 0; i < 60; ++i) {
    wallet_of(i % 3).call(transfer{names[i % 4], 1 + i}, {}, [](const auto&) {});
    sim.random_faults(1s);
  }
  sim.heal();
  sim.run_for(1min);
  std::int64_t total = 0;
  for (int i = 0; i < 3; ++i) total += *sim.call(wallet_of(i), show{});
  return total == 300 ? 0 : 2;
}
