// job_report: the outcome of each group in a backup, restore or rescue, and their summary. Pure.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::groups {

enum class job_outcome : std::uint8_t { done, warned, removed, failed };

/// In the order of job_outcome. They appear in JSON: never rename.
inline constexpr std::array<std::string_view, 4> job_outcome_names{"done", "warned", "removed",
                                                                   "failed"};

constexpr std::string_view name_of(job_outcome outcome) {
  return job_outcome_names.at(static_cast<std::size_t>(outcome));
}

class job_report {
 public:
  /// Once for each group. `message` is the warning, or the cause of the failure.
  void add(const std::string& group, job_outcome outcome, std::string message = {});

  [[nodiscard]] std::size_t count(job_outcome outcome) const {
    return counts_.at(static_cast<std::size_t>(outcome));
  }
  /// Sorted. Empty for `done`.
  [[nodiscard]] std::vector<std::string> groups(job_outcome outcome) const;
  /// "9990 groups saved, 3 of them with a warning, 2 removed meanwhile, 4 failed"
  [[nodiscard]] std::string summary(std::string_view verb) const;
  /// "GROUP: MESSAGE" for the first few of each kind, and then how many more there are.
  [[nodiscard]] std::vector<std::string> lines(job_outcome outcome) const;

 private:
  std::array<std::size_t, job_outcome_names.size()> counts_{};
  std::map<job_outcome, std::map<std::string, std::string>> messages_;
};

}  // namespace troupe::groups
