// backup_report: the output of a backup or restore: a progress line on a terminal, and a table at
// the end. Independent of requests.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "apps/ctl/commands.hpp"
#include "backup/rules/backup_assembly.hpp"

namespace troupe::apps {

/// Writes to stderr, and only if that is a terminal that can clear a line.
class progress_line {
 public:
  progress_line();
  ~progress_line();  ///< clears the line
  progress_line(const progress_line&) = delete;
  progress_line& operator=(const progress_line&) = delete;

  /// Updates at most a few times per second. A bar precedes the text unless `all` is 0 or the
  /// terminal is narrow. The text is truncated to the terminal's width, so put numbers first.
  void show(std::uint64_t done, std::uint64_t all, const std::string& text);
  /// Whether show() would update it.
  [[nodiscard]] bool is_due() const;
  void clear();

 private:
  bool is_seen_;
  bool is_dirty_ = false;
  std::chrono::steady_clock::time_point next_;
};

using groups::saved_group;

/// Prints a line to stderr, replacing the progress line.
void print_warning(const std::string& text);
/// "a, b, c"; see codec::list_of_groups().
std::string names_text(const std::vector<std::string>& names);
/// "1.5 MiB"
std::string bytes_text(std::uint64_t bytes);
/// Sixteen hexadecimal digits, as GET …/content shows it.
std::string hash_text(std::uint64_t hash);
/// Adds "outcomes", with a count of each, and "failed" if any group has.
void add_outcomes(const groups::job_report& report, nlohmann::json& to);
/// `summary` is printed below the table; the fields of `more` are added to the JSON output.
void report_groups(const session& s, std::ostream& out, const std::vector<saved_group>& groups,
                   std::uint64_t bytes, const std::string& summary,
                   const nlohmann::json& more = nlohmann::json::object());

}  // namespace troupe::apps
