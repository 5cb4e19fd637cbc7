// Transfers run in a circle while nodes fail. The total must not change.
#include <troupe/testing.hpp>

#include "bank.hpp"

using namespace std::chrono_literals;

int main() {  // NOLINT(bugprone-exception-escape): an exception fails the test
  troupe::testing::simulation sim(bank::app());
  const auto key = [](int i) { return std::to_string(i % 3); };
  for (int i = 0; i < 3; ++i) {
    if (!sim.call(sim.ref<bank::account>(key(i)), bank::deposit{100})) return 1;
  }
  for (int i = 0; i < 100; ++i) {
    sim.ref<bank::account>(key(i)).call(bank::transfer{key(i + 1), 1 + i}, {}, [](const auto&) {});
    sim.random_faults(1s);
  }
  sim.heal();
  sim.run_for(1min);
  bank::cents total = 0;
  for (int i = 0; i < 3; ++i) total += *sim.call(sim.ref<bank::account>(key(i)), bank::show{});
  return total == 300 ? 0 : 2;
}
