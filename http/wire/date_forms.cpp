#include "http/wire/date_forms.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <ctime>

namespace troupe::http {

namespace {

constexpr std::array day_names{"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
constexpr std::array month_names{"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                 "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
/// 9999-12-31T23:59:59Z: both forms have four digits for the year.
constexpr std::uint64_t seconds_max = 253'402'300'799;

/// Not gmtime_r, which takes a process-wide lock.
std::tm broken_down(std::uint64_t ms) {
  const std::chrono::sys_seconds time{std::chrono::seconds(std::min(ms / 1'000, seconds_max))};
  const auto day = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date(day);
  const std::chrono::hh_mm_ss of_day(time - day);
  std::tm parts{};
  parts.tm_year = static_cast<int>(date.year()) - 1'900;
  parts.tm_mon = static_cast<int>(static_cast<unsigned>(date.month())) - 1;
  parts.tm_mday = static_cast<int>(static_cast<unsigned>(date.day()));
  parts.tm_wday = static_cast<int>(std::chrono::weekday(day).c_encoding());
  parts.tm_hour = static_cast<int>(of_day.hours().count());
  parts.tm_min = static_cast<int>(of_day.minutes().count());
  parts.tm_sec = static_cast<int>(of_day.seconds().count());
  return parts;
}

}  // namespace

std::string http_date(std::uint64_t ms) {
  const auto t = broken_down(ms);
  // Not strftime: names of days and months are English whatever the locale.
  std::string out = "Www, DD Mmm YYYY hh:mm:ss GMT";
  out.replace(0, 3, day_names.at(static_cast<std::size_t>(t.tm_wday)));
  out.replace(8, 3, month_names.at(static_cast<std::size_t>(t.tm_mon)));
  const auto put_two_digits = [&out](std::size_t at, int number) {
    out[at] = static_cast<char>('0' + number / 10);
    out[at + 1] = static_cast<char>('0' + number % 10);
  };
  put_two_digits(5, t.tm_mday);
  put_two_digits(12, t.tm_year / 100 + 19);
  put_two_digits(14, t.tm_year % 100);
  put_two_digits(17, t.tm_hour);
  put_two_digits(20, t.tm_min);
  put_two_digits(23, t.tm_sec);
  return out;
}

std::string iso_date(std::uint64_t ms) {
  const auto t = broken_down(ms);
  std::array<char, 64> out{};
  const int size = std::snprintf(out.data(), out.size(), "%04d-%02d-%02dT%02d:%02d:%02d.%03u+00:00",
                                 t.tm_year + 1'900, t.tm_mon + 1, t.tm_mday, t.tm_hour, t.tm_min,
                                 t.tm_sec, static_cast<unsigned>(ms % 1'000));
  return {out.data(), static_cast<std::size_t>(size)};
}

}  // namespace troupe::http
