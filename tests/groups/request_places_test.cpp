#include "groups/requests/request_places.hpp"

#include <catch2/catch.hpp>
#include <string>
#include <vector>

namespace request_places_test {
namespace {

using troupe::groups::request_places;

TEST_CASE("a lone group has all the places for requests, and others share the reserve") {
  const std::size_t bytes = GENERATE(0U, 10U);
  // Either the requests or their bytes run out.
  const std::uint64_t scale = bytes == 0 ? 1 : 100;
  const auto places = std::make_shared<request_places>(request_places::amount{64 * scale, 640},
                                                       request_places::amount{16 * scale, 160});
  std::vector<request_places::place> held;
  const auto fill = [&](const std::string& group) {
    const auto before = held.size();
    while (auto place = places->take(group, bytes)) held.push_back(std::move(place));
    return held.size() - before;
  };
  for (int round = 0; round < 2; ++round, held.clear()) {
    CHECK(fill("first") == 64);
    CHECK(fill("second") == 8);
    CHECK(fill("third") == 4);
    held.erase(held.begin());
    CHECK(fill("first") == 0);
    CHECK(places->take("quiet", bytes));
  }
}

}  // namespace
}  // namespace request_places_test
