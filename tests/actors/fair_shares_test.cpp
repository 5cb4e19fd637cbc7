#include "actors/fair_shares.hpp"

#include <catch2/catch.hpp>
#include <string>

namespace fair_shares_test {

TEST_CASE("the largest tenant gives way, unless the two would only change places") {
  troupe::actors::fair_shares<std::string> shares;
  CHECK_FALSE(shares.gives_way_to("ann"));
  shares.add("ann", 5);
  shares.add("bo", 3);
  CHECK(shares.gives_way_to("bo") == "ann");
  CHECK_FALSE(shares.gives_way_to("bo", 2));
  CHECK_FALSE(shares.gives_way_to("ann"));

  shares.remove("ann", 4);
  CHECK(shares.gives_way_to("cy") == "bo");
  shares.remove("bo", 3);
  CHECK(shares.largest() == "ann");
  CHECK(shares.total() == 1);
  CHECK(shares.tenant_count() == 1);
}

}  // namespace fair_shares_test
