#include "durable/shard/queues/schedule.hpp"

#include <algorithm>
#include <array>
#include <bitset>
#include <charconv>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "durable/encoding/value_reader.hpp"
#include "durable/shard/storage/limits.hpp"

namespace troupe::durable {
namespace {

constexpr std::size_t cron_bytes_max = 512;
constexpr std::string_view blanks = " \t\r\n";
constexpr std::uint64_t ms_per_minute = 60'000;
constexpr unsigned minutes_per_day = 24 * 60;

struct cron_field {
  std::string_view name;
  unsigned min;
  unsigned max;
  std::string_view value_names{};  ///< three letters for each value from `min` on
};

constexpr std::array cron_fields{cron_field{"minute", 0, 59}, cron_field{"hour", 0, 23},
                                 cron_field{"day of the month", 1, 31},
                                 cron_field{"month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
                                 cron_field{"day of the week", 0, 7, "sunmontuewedthufrisat"}};

using cron_values = std::bitset<64>;

struct cron_times {
  cron_values minutes, hours, days, months, weekdays;
  /// As in Vixie cron: if neither field for days starts with '*', one of them suffices.
  bool is_either_day = false;

  [[nodiscard]] bool has_day(std::chrono::sys_days day) const {
    const std::chrono::year_month_day date(day);
    const bool by_date = days[static_cast<unsigned>(date.day())];
    const bool by_weekday = weekdays[std::chrono::weekday(day).c_encoding()];
    return months[static_cast<unsigned>(date.month())] &&
           (is_either_day ? by_date || by_weekday : by_date && by_weekday);
  }

  /// Each date falls on each weekday in some year, so the weekdays do not matter.
  [[nodiscard]] bool has_any_day() const {
    for (unsigned month = 1; month <= 12; ++month) {
      for (unsigned day = 1; day <= 31; ++day) {
        const auto in_leap_year = std::chrono::year(2000) / std::chrono::month(month) / int(day);
        if (months[month] && days[day] && in_leap_year.ok()) return true;
      }
    }
    return is_either_day;
  }
};

raft::unexpected<error> bad_schedule(std::string why) {
  return raft::unexpected(error{error_code::invalid_argument, std::move(why), {}});
}

std::optional<std::uint64_t> whole_number(std::string_view text) {
  std::uint64_t number = 0;
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (failure != std::errc{} || end != text.data() + text.size()) return std::nullopt;
  return number;
}

std::optional<std::uint64_t> cron_value(const cron_field& field, std::string_view text) {
  const auto is_letter = [](char given, char lower) { return (given | 0x20) == lower; };
  for (std::size_t at = 0; at < field.value_names.size(); at += 3) {
    if (std::ranges::equal(text, field.value_names.substr(at, 3), is_letter)) {
      return field.min + at / 3;
    }
  }
  const auto number = whole_number(text);
  return number && *number >= field.min && *number <= field.max ? number : std::nullopt;
}

/// Adds `*`, `a` or `a-b`, each with an optional `/step`. False if it is none of these.
bool add_cron_range(const cron_field& field, std::string_view text, cron_values& values) {
  const auto slash = text.find('/');
  const bool has_step = slash != std::string_view::npos;
  const auto step = has_step ? whole_number(text.substr(slash + 1)) : 1;
  const auto range = text.substr(0, slash);
  const auto dash = range.find('-');
  const auto first = range == "*" ? field.min : cron_value(field, range.substr(0, dash));
  auto last = range == "*" || has_step ? field.max : first;
  if (dash != std::string_view::npos) last = cron_value(field, range.substr(dash + 1));
  if (!step || !first || !last) return false;
  if (&field == &cron_fields.back() && *last == 0 && *first > 0) last = 7;  // as in "sat-sun"
  if (*step == 0 || *step > field.max || *last < *first) return false;
  for (auto value = *first; value <= *last; value += *step) values.set(value);
  return true;
}

raft::expected<cron_times, error> parse_cron(std::string_view text) {
  const auto about = "cron expression '" + printable(text) + "': ";
  const auto needs_five = about + "needs five fields: minute, hour, day, month and day of the week";
  if (text.size() > cron_bytes_max) {
    return bad_schedule(about + "has more than " + std::to_string(cron_bytes_max) + " bytes");
  }
  std::array<std::string_view, cron_fields.size()> parts;
  for (auto& part : parts) {
    text.remove_prefix(std::min(text.size(), text.find_first_not_of(blanks)));
    part = text.substr(0, text.find_first_of(blanks));
    text.remove_prefix(part.size());
    if (part.empty()) return bad_schedule(needs_five);
  }
  if (text.find_first_not_of(blanks) != std::string_view::npos) return bad_schedule(needs_five);

  std::array<cron_values, cron_fields.size()> values;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const auto& field = cron_fields.at(i);
    for (std::size_t start = 0; start <= parts.at(i).size();) {
      const auto rest = parts.at(i).substr(start);
      const auto range = rest.substr(0, rest.find(','));
      start += range.size() + 1;
      if (add_cron_range(field, range, values.at(i))) continue;
      return bad_schedule(about + "the " + std::string(field.name) + " '" + printable(range) +
                          "' is not a value, range or step within " + std::to_string(field.min) +
                          "-" + std::to_string(field.max));
    }
  }
  cron_times times{values[0], values[1], values[2], values[3], values[4]};
  times.is_either_day = !parts[2].starts_with('*') && !parts[4].starts_with('*');
  if (times.weekdays[7]) times.weekdays.set(0);
  if (times.has_any_day()) return times;
  return bad_schedule(about + "the day of the month is in none of its months");
}

std::uint64_t next_cron_ms(const cron_times& times, std::uint64_t now_ms) {
  for (auto minute = now_ms / ms_per_minute + 1;;) {
    const auto day = minute / minutes_per_day;
    if (times.has_day(std::chrono::sys_days(std::chrono::days(day)))) {
      for (auto of_day = minute % minutes_per_day; of_day < minutes_per_day; ++of_day) {
        if (!times.hours[of_day / 60] || !times.minutes[of_day % 60]) continue;
        return (day * minutes_per_day + of_day) * ms_per_minute;
      }
    }
    minute = (day + 1) * minutes_per_day;
  }
}

/// A step beyond the field's range selects only the first value.
std::string plain_range(const cron_field& field, std::string_view text) {
  const auto slash = text.find('/');
  const auto step = slash == std::string_view::npos ? 0 : whole_number(text.substr(slash + 1));
  if (step.value_or(0) <= field.max) return std::string(text);
  const auto range = text.substr(0, slash);
  if (cron_values unused; !add_cron_range(field, range, unused)) return std::string(text);
  if (range != "*") return std::string(range.substr(0, range.find('-')));
  // The fields for days must keep their '*'.
  const bool is_time = field.value_names.empty() && field.min == 0;
  return is_time ? "0" : "*/" + std::to_string(field.max);
}

}  // namespace

std::string plain_cron(std::string_view expression) {
  constexpr auto aliases =
      std::to_array<std::pair<std::string_view, std::string_view>>({{"@yearly", "0 0 1 1 *"},
                                                                    {"@annually", "0 0 1 1 *"},
                                                                    {"@monthly", "0 0 1 * *"},
                                                                    {"@weekly", "0 0 * * 0"},
                                                                    {"@daily", "0 0 * * *"},
                                                                    {"@midnight", "0 0 * * *"},
                                                                    {"@hourly", "0 * * * *"}});
  if (expression.size() > cron_bytes_max) return std::string(expression);
  const auto begin = std::min(expression.size(), expression.find_first_not_of(blanks));
  const auto trimmed = expression.substr(begin, expression.find_last_not_of(blanks) + 1 - begin);
  const auto is_letter = [](char given, char lower) {
    return given == lower || given + 32 == lower;
  };
  for (const auto& [name, fields] : aliases) {
    if (std::ranges::equal(trimmed, name, is_letter)) return std::string(fields);
  }
  std::string plain;
  auto rest = expression;
  for (const auto& field : cron_fields) {
    auto skipped = std::min(rest.size(), rest.find_first_not_of(blanks));
    do {
      plain += rest.substr(0, skipped);
      const auto range = rest.substr(skipped, rest.find_first_of(", \t\r\n", skipped) - skipped);
      plain += plain_range(field, range);
      rest.remove_prefix(skipped + range.size());
      skipped = 1;
    } while (rest.starts_with(','));
  }
  return plain.append(rest);
}

raft::expected<std::uint64_t, error> next_due_ms(std::string_view schedule, std::uint64_t last_ms,
                                                 std::uint64_t now_ms) {
  now_ms = std::max(now_ms, last_ms);
  if (schedule.starts_with("cron ")) {
    const auto times = parse_cron(schedule.substr(5));
    if (!times) return raft::unexpected(times.error());
    // The calendar ends somewhere, and a clock that is wrong may be beyond that.
    return now_ms < calendar_ms_max ? next_cron_ms(*times, now_ms) : now_ms + calendar_ms_max;
  }
  const bool is_interval = schedule.starts_with("every ") && schedule.substr(6).ends_with(" ms");
  const auto given = is_interval ? whole_number(schedule.substr(6, schedule.size() - 9)) : 0;
  if (given.value_or(0) == 0) return bad_schedule("the interval must be at least 1 ms");
  const auto interval_ms = std::min(*given, calendar_ms_max);
  return now_ms + interval_ms - (now_ms - last_ms) % interval_ms;
}

}  // namespace troupe::durable
