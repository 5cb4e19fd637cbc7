// An unconfirmed order returns its item after a day. The cluster is simulated and its time is
// virtual, so the test need not wait for that day.
#include <iostream>
#include <troupe/testing.hpp>

#include "app.hpp"
#include "expect.hpp"

int main() try {
  troupe::testing::simulation sim(starter());
  const auto tea = sim.ref<stock>("tea");
  const auto run = sim.ref<order>("o1");
  expect("the stock is filled", *sim.call(tea, add{5}) == 5);
  expect("the order starts", sim.await(run.start(purchase{"tea"})).has_value());

  sim.run_for(23h);
  expect("the order holds an item", *sim.call(tea, available{}) == 4);

  sim.run_for(2h);
  expect("the item is back", *sim.call(tea, available{}) == 5);
  const auto result = sim.await(run.result(1min));
  expect("the order has failed", !result && result.error().message == "not confirmed");
} catch (const std::exception& failed) {
  std::cerr << failed.what() << '\n';
  return 1;
}
