// A lease outlasts a failover, can be renewed, and ends on time when its holder has gone.
#include <troupe/testing.hpp>

#include "lock.hpp"

using namespace std::chrono_literals;

int main() {  // NOLINT(bugprone-exception-escape): an exception fails the test
  troupe::testing::simulation sim(locks::app());
  auto printer = sim.ref<locks::lock>("printer");
  const auto first = sim.call(printer, locks::acquire{"ann", 30s});
  if (!first) return 1;
  sim.kill(sim.leader_of(printer));
  if (sim.call(printer, locks::acquire{"bob", 30s})) return 2;
  if (!sim.call(printer, locks::renew{first->token, 1min})) return 3;

  const auto renewed = sim.now();
  const auto is_free = [](const locks::holder& h) { return h.owner.empty(); };
  if (!sim.wait_until(printer, locks::show{}, is_free, 2min)) return 4;
  if (sim.now() < renewed + 59s || sim.now() > renewed + 61s) return 5;

  const auto second = sim.call(printer, locks::acquire{"bob", 30s});
  if (!second || second->token <= first->token) return 6;
  if (sim.call(printer, locks::release{first->token})) return 7;
  return sim.call(printer, locks::release{second->token}) ? 0 : 8;
}
