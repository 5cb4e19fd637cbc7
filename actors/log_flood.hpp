// log_flood: rate-limits log lines, so that the log stays readable in an incident that affects
// thousands of groups. Independent of the log's destination and of clocks.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "actors/result.hpp"

namespace troupe::actors {

/// Lines of one kind share a format string. `lines_max` per kind and second are logged; the number
/// suppressed is reported a second later. A warning is not repeated within `pause`, because a
/// rejected peer retries every second. Beyond `kept_max` remembered warnings, all are forgotten.
///
/// Warnings that differ only in their numbers, such as a duration, are similar. `similar_max` of
/// them are logged per `pause`, and the number suppressed is reported after it.
class log_flood {
 public:
  static constexpr std::uint32_t lines_max = 40;
  static constexpr std::uint32_t similar_max = 10;
  static constexpr std::chrono::minutes pause{10};
  static constexpr std::size_t kept_max = 1'024;

  bool lets_through(std::string_view format, std::string_view line, bool is_warning,
                    clock::time_point now);
  /// Summaries of the suppressed lines whose period is over.
  std::vector<std::string> left_out(clock::time_point now);

 private:
  struct kind {
    clock::time_point begun;
    std::uint32_t lines = 0;  ///< since then
    std::string left_out;     ///< the last suppressed line

    bool admits(std::string_view line, std::uint32_t limit, clock::duration period,
                clock::time_point now);
  };
  std::map<std::string, kind, std::less<>> kinds_;
  std::map<std::string, kind, std::less<>> similar_;  ///< by their text without digits
  std::map<std::string, clock::time_point, std::less<>> warned_;
};

}  // namespace troupe::actors
