#include "apps/ctl/time_text.hpp"

#include <catch2/catch.hpp>

TEST_CASE("each spelling of a time gives the same milliseconds") {
  const auto* const text =
      GENERATE("2025-01-31T12:00:00.25Z", "2025-01-31t12:00:00.250999z",
               "2025-01-31 20:00:00.250+08:00", "2025-01-31T08:30:00,250-0330",
               "2025-02-01T01:00:00.250+13");
  CHECK(troupe::apps::read_time_ms(text) == 1'738'324'800'250);
}

TEST_CASE("a time that does not exist or has no offset is rejected") {
  const auto* const text =
      GENERATE("", "2025-01-31", "2025-01-31T12:00:00", "2025-04-31T12:00:00Z",
               "2025-01-31T12:00:00+24:00", "2025-01-31T12:00:00Z!");
  CHECK_FALSE(troupe::apps::read_time_ms(text).has_value());
}
