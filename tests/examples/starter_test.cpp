// The order of the C++ starter project, when it is cancelled.
#include <catch2/catch.hpp>
#include <stdexcept>
#include <string>
#include <troupe/testing.hpp>

#include "examples/starter/cpp/app.hpp"

TEST_CASE("starter: a cancellation does not return an item whose shipment has begun") {
  troupe::testing::simulation sim(starter());
  bool is_response_lost = true;
  sim.stub<ship>([&](const ship&, const troupe::attempt&) {
    if (is_response_lost) throw std::runtime_error("timed out");
    return std::string("shipped");
  });
  const auto tea = sim.ref<stock>("tea");
  const auto run = sim.ref<order>("o1");
  REQUIRE(sim.call(tea, add{5}));
  REQUIRE(sim.await(run.start_and_signal(purchase{"tea"}, confirm{"Oslo"})));
  sim.run_for(5s);
  REQUIRE(sim.await(run.cancel()));
  sim.run_for(5s);
  is_response_lost = false;
  CHECK(sim.await(run.result(5min)).value() == "shipped");
  CHECK(sim.call(tea, available{}).value() == 4);
}
