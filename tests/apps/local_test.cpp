// What troupectl local concludes from the nodes' reports.
#include <catch2/catch.hpp>
#include <set>

#include "apps/ctl/local/advice.hpp"

namespace local_test {

using namespace troupe::apps::local;

cluster_status without(const std::set<int>& killed) {
  cluster_status nodes;
  for (const int id : {1, 2, 3}) {
    const auto state = killed.contains(id) ? process_state::killed : process_state::running;
    nodes.push_back({id, address_of_port(8100 + id), "log", state});
  }
  return nodes;
}

TEST_CASE("a remedy restarts a local node with troupectl") {
  nlohmann::json finding{
      {"kind", "stuck"}, {"node", 2}, {"remedy", "do: systemctl restart troupe"}};
  adapt_remedy(finding, without({}));
  CHECK(finding.at("remedy") == "do: troupectl local restart 2");
}

}  // namespace local_test
