// Programs may initialise options by position, so the first release's fields keep their order.
#include <catch2/catch.hpp>

#include "troupe/client.hpp"
#include "troupe/node.hpp"

namespace troupe::released_options_test {

using namespace std::chrono_literals;

TEST_CASE("node options keep the field order of the first release") {
  bool was_told = false;
  const node_options o{raft::node_id{3},
                       "shop",
                       {{raft::node_id{3}, "127.0.0.1:7103"}},
                       true,
                       "127.0.0.1:7104",
                       "/var/lib/shop",
                       2000ms,
                       200ms,
                       std::uint8_t{2},
                       700ms,
                       3000ms,
                       true,
                       2,
                       3,
                       400U,
                       500U,
                       600U,
                       700U,
                       800U,
                       [&](const std::string&) { was_told = true; }};  // NOLINT
  CHECK(o.join);
  CHECK(o.listen == "127.0.0.1:7104");
  CHECK(o.heartbeat == 200ms);
  CHECK(o.disk_stall_max == 3000ms);
  CHECK(o.query_threads == 3);
  CHECK(o.snapshot_bytes_per_second == 800);
  o.on_fatal("");
  CHECK(was_told);
}

TEST_CASE("client options keep the field order of the first release") {
  const client_options o{{"127.0.0.1:7101"}, "shop", 2};  // NOLINT
  CHECK(o.cluster == "shop");
  CHECK(o.threads == 2);
}

}  // namespace troupe::released_options_test
