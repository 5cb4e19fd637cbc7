// Callers' timeouts: no value yields a deadline in the past.
#include "actors/deadline.hpp"

#include <catch2/catch.hpp>

namespace deadline_test {

using namespace troupe;
using std::chrono::milliseconds;
using std::chrono::steady_clock;

TEST_CASE("an infinite timeout waits, and a timeout of zero or less does not") {
  const auto now = steady_clock::now();
  CHECK(deadline_after(now, milliseconds::max()) > now + std::chrono::hours{24 * 300});
  CHECK(deadline_after(now, milliseconds{7}) == now + milliseconds{7});
  CHECK(deadline_after(now, milliseconds{0}) == now);
  CHECK(deadline_after(now, milliseconds{-1}) == now);
  CHECK(deadline_after(now, milliseconds::min()) == now);
}

TEST_CASE("the time remaining until any deadline fits into a request") {
  const auto now = steady_clock::now();
  CHECK(milliseconds_left(now, now + milliseconds{7}) == 7);
  CHECK(milliseconds_left(now, now) == 0);
  CHECK(milliseconds_left(now, now - milliseconds{7}) == 0);
  CHECK(milliseconds_left(now, deadline_after(now, milliseconds::max())) == UINT32_MAX);
}

}  // namespace deadline_test
