// What troupectl local concludes from the nodes' reports.
#include <catch2/catch.hpp>

#include "apps/ctl/local/advice.hpp"
#include "apps/ctl/local/failover_watch.hpp"

namespace local_test {

using namespace troupe::apps::local;
using std::chrono::milliseconds;

cluster_status without(const std::set<int>& killed) {
  cluster_status nodes;
  for (const int id : {1, 2, 3}) {
    const auto state = killed.contains(id) ? process_state::killed : process_state::running;
    nodes.push_back({id, address_of_port(8100 + id), "log", state});
  }
  return nodes;
}

group_views kv(std::uint64_t term, int leader, std::uint64_t commit, std::uint64_t last) {
  return {{"kv", {term, leader, commit, last, {1, 2, 3}}}};
}

TEST_CASE("writes resume when the new leader commits, although its log keeps growing") {
  failover_watch watch(kv(1, 1, 5, 5), without({}), 1);
  watch.observe(kv(2, 3, 5, 6), without({1}), milliseconds(10));
  CHECK(watch.pending() == "kv");
  watch.observe(kv(2, 3, 6, 9), without({1}), milliseconds(20));
  watch.observe(kv(2, 3, 9, 9), without({1}), milliseconds(30));
  CHECK(watch.pending().empty());
  CHECK(watch.affected().at("kv").resumed_after == milliseconds(20));
}

TEST_CASE("losing a follower pauses writes only if the quorum goes with it") {
  failover_watch watch(kv(1, 1, 5, 5), without({}), 2);
  watch.observe(kv(1, 1, 5, 5), without({2}), milliseconds(10));
  CHECK(watch.affected().empty());
  watch.observe(kv(1, 1, 5, 5), without({2, 3}), milliseconds(20));
  CHECK_FALSE(watch.affected().at("kv").has_quorum);
  CHECK(watch.pending().empty());
}

TEST_CASE("a group that is removed during a failover is not awaited, unlike one without a quorum") {
  failover_watch watch(kv(1, 1, 5, 5), without({}), 1);
  watch.observe({}, without({1}), milliseconds(10));
  CHECK(watch.pending() == "kv");
  watch.forget_missing({});
  CHECK(watch.affected().empty());
  watch.observe({}, without({1, 2, 3}), milliseconds(20));
  watch.forget_missing({});
  CHECK_FALSE(watch.affected().at("kv").has_quorum);
}

TEST_CASE("a remedy restarts a local node with troupectl") {
  nlohmann::json finding{
      {"kind", "stuck"}, {"node", 2}, {"remedy", "do: systemctl restart troupe"}};
  adapt_remedy(finding, without({}));
  CHECK(finding.at("remedy") == "do: troupectl local restart 2");
}

}  // namespace local_test
