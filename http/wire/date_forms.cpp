#include "http/wire/date_forms.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <ctime>

namespace troupe::http {

namespace {

/// 9999-12-31T23:59:59Z: both forms have four digits for the year.
constexpr std::uint64_t seconds_max = 253'402'300'799;

std::tm broken_down(std::uint64_t ms) {
  return fmt::gmtime(static_cast<std::time_t>(std::min(ms / 1'000, seconds_max)));
}

}  // namespace

std::string http_date(std::uint64_t ms) {
  // Unlike strftime, fmt names days and months in English whatever the locale.
  return fmt::format("{:%a, %d %b %Y %H:%M:%S} GMT", broken_down(ms));
}

std::string iso_date(std::uint64_t ms) {
  return fmt::format("{:%Y-%m-%dT%H:%M:%S}.{:03}+00:00", broken_down(ms), ms % 1'000);
}

}  // namespace troupe::http
