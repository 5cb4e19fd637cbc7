// Two short parts are joined and two long ones streamed. Both must give the same checksum.
#include "codec/checksum.hpp"

#include <catch2/catch.hpp>
#include <string>

namespace troupe::codec::checksum_test {
namespace {

TEST_CASE("the checksum of two parts is that of the whole, at every size") {
  std::string bytes;
  for (std::size_t size = 0; size <= 1100; ++size) {
    CAPTURE(size);
    const std::string_view all = bytes;
    const auto expected = checksum64(all);
    for (const auto at : {std::size_t{0}, size / 3, size}) {
      REQUIRE(checksum64(all.substr(0, at), all.substr(at)) == expected);
    }
    bytes.push_back(static_cast<char>(expected));
  }
}

}  // namespace
}  // namespace troupe::codec::checksum_test
