// The server as three real nodes, with free ports and temporary data. The argument is its path.
#include <iostream>
#include <troupe/testing.hpp>

#include "app.hpp"
#include "expect.hpp"

namespace {

void an_order_survives_the_loss_of_its_leader(const std::string& server) {
  troupe::testing::processes cluster(server, "starter");
  const auto tea = cluster.ref<stock>("tea");
  const auto run = cluster.ref<order>("o1");
  expect("the stock is filled", *cluster.call(tea, add{5}) == 5);
  expect("the order starts", cluster.await(run.start(purchase{"tea"})).has_value());
  const auto is_taken = [](std::int64_t count) { return count == 4; };
  expect("the order takes an item", cluster.wait_until(tea, available{}, is_taken).has_value());

  cluster.kill(cluster.leader_of(run));

  const auto sent = cluster.await(run.signal(confirm{"Oslo"}, {.timeout = 1min}));
  expect("the signal is accepted", sent.has_value());
  expect("the order is shipped", *cluster.await(run.result(1min)) == "shipped tea to Oslo");
  expect("no second item was taken", *cluster.call(tea, available{}) == 4);
}

void the_banner_survives_the_loss_of_its_leader(const std::string& server) {
  troupe::testing::processes cluster(server, "banner");
  expect("the banner is set", cluster.propose("Welcome").has_value());

  cluster.kill(cluster.leader());

  const auto shown = cluster.query("", {.timeout = 1min});
  expect("the new leader has the banner", shown && shown->data.view() == "Welcome");
}

}  // namespace

int main(int argc, char** argv) try {
  expect("the argument names the server", argc == 2);
  an_order_survives_the_loss_of_its_leader(argv[1]);
  the_banner_survives_the_loss_of_its_leader(argv[1]);
} catch (const std::exception& failed) {
  std::cerr << failed.what() << '\n';
  return 1;
}
