#include "durable/host/tenant_reports.hpp"

#include <catch2/catch.hpp>

namespace tenant_reports_test {

using namespace troupe;

TEST_CASE("the reports of many tenants give one total, and the most urgent few", "[tenants]") {
  durable::tenant_reports all;
  for (int i = 0; i < 1'000; ++i) {
    durable::shard_report one{.node = raft::node_id{1}};
    one.status.actors = 2;
    one.status.messages.count = static_cast<std::uint64_t>(i % 2);
    one.is_stopped = i == 2;
    if (i == 900) one.problem = "it is broken";
    all.add("t" + std::to_string(i), one);
  }
  const auto total = all.total();
  CHECK(total.status.actors == 2'000);
  CHECK(total.is_stopped);
  CHECK(total.problem == "tenant t900: it is broken");

  const auto busy = all.take_busy();
  REQUIRE(busy.size() == durable::reported_tenants_max);
  CHECK(busy[0].tenant == "t900");
  CHECK(busy[1].tenant == "t2");
  CHECK(busy.back().shard.status.messages.count == 1);
}

}  // namespace tenant_reports_test
