// The shop as three real processes: an order survives the loss of the leader. The argument is the
// path of the shop's executable.
#include <troupe/testing.hpp>

#include "shop.hpp"

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape): it fails the test
  troupe::testing::processes real(argc > 1 ? argv[1] : "./shop", "shop", {.nodes = 3});
  const troupe::call_options patient{.timeout = 1min};
  auto nuts = real.ref<stock>("nut");
  auto bought = real.ref<order>("o-1");
  if (!real.call(nuts, restock{10}, patient)) return 1;
  if (!real.call(bought, place{"nut", 2}, patient)) return 2;
  real.kill(real.leader_of(nuts));
  if (!real.wait_until(bought, show{}, [](const status& s) { return s.phase == "reserved"; })) {
    return 3;
  }
  return *real.call(nuts, show{}, patient) == 8 ? 0 : 4;
}
