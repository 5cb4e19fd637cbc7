// An unpaid order returns its stock exactly once, whatever fails. Each seed is another run.
#include <troupe/testing.hpp>

#include "shop.hpp"

int main() {  // NOLINT(bugprone-exception-escape): an exception fails the test
  for (int seed = 1; seed <= 10; ++seed) {
    troupe::testing::simulation sim(shop(), {.nodes = 3, .seed = seed});
    auto nuts = sim.ref<stock>("nut");
    if (!sim.call(nuts, restock{10})) return seed;
    if (!sim.call(sim.ref<order>("o-1"), place{"nut", 2})) return seed;
    sim.kill(sim.leader_of(nuts));
    sim.partition({1}, {2, 3});
    sim.random_faults(1min);
    sim.heal();
    if (*sim.call(nuts, show{}) != 8) return seed;
    sim.run_for(20min);
    if (*sim.call(nuts, show{}) != 10 || !sim.effects<receipt>().empty()) return seed;
  }
}
