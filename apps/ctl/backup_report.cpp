#include "apps/ctl/backup_report.hpp"

#include <sys/ioctl.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <map>

#include "apps/ctl/shown_text.hpp"
#include "apps/ctl/table.hpp"
#include "codec/short_listing.hpp"

namespace troupe::apps {

using nlohmann::json;

namespace {

constexpr std::chrono::milliseconds line_pause{200};
constexpr std::size_t columns_for_bar_min = 60;

bool shows_progress() {
  const char* kind = std::getenv("TERM");
  return ::isatty(STDERR_FILENO) == 1 && (kind == nullptr || std::string_view(kind) != "dumb");
}

std::size_t progress_columns() {
  constexpr std::size_t usual = 80;
  winsize size{};
  return ::ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 1 ? size.ws_col : usual;
}

std::string progress_bar(std::uint64_t done, std::uint64_t all) {
  constexpr std::uint64_t width = 20;
  if (all == 0) return {};
  const auto filled = std::min(done, all) * width / all;
  return "[" + std::string(filled, '#') + std::string(width - filled, '.') + "] ";
}

}  // namespace

progress_line::progress_line() : is_seen_(shows_progress()) {}

progress_line::~progress_line() {
  clear();
}

void progress_line::clear() {
  if (std::exchange(is_dirty_, false)) {
    std::cerr << "\r\033[K" << std::flush;
  }
}

bool progress_line::is_due() const {
  return is_seen_ && std::chrono::steady_clock::now() >= next_;
}

void progress_line::show(std::uint64_t done, std::uint64_t all, const std::string& text) {
  if (!is_due()) return;
  next_ = std::chrono::steady_clock::now() + line_pause;
  is_dirty_ = true;
  const auto columns = progress_columns();
  const auto bar = columns < columns_for_bar_min ? "" : progress_bar(done, all);
  // A line that wraps cannot be cleared. One column is for the "…", one for the cursor.
  std::cerr << "\r\033[K" + printable(bar + text, columns - 2) << std::flush;
}

void print_warning(const std::string& text) {
  if (shows_progress()) std::cerr << "\r\033[K";
  std::cerr << "troupectl: " << printable(text) << '\n';
}

std::string names_text(const std::vector<std::string>& names) {
  return codec::list_of_groups(names);
}

std::string bytes_text(std::uint64_t bytes) {
  constexpr std::array units{"B", "KiB", "MiB", "GiB", "TiB"};
  constexpr double step = 1024;
  auto size = static_cast<double>(bytes);
  std::size_t unit = 0;
  for (; size >= step && unit + 1 < units.size(); ++unit) {
    size /= step;
  }
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), unit == 0 ? "%.0f %s" : "%.1f %s", size, units.at(unit));
  return text.data();
}

std::string hash_text(std::uint64_t hash) {
  std::array<char, 17> text{};
  std::snprintf(text.data(), text.size(), "%016llx", static_cast<unsigned long long>(hash));
  return text.data();
}

void add_outcomes(const groups::job_report& report, json& to) {
  using enum groups::job_outcome;
  for (const auto each : {done, warned, removed, failed}) {
    to["outcomes"][std::string(name_of(each))] = report.count(each);
  }
  if (report.count(failed) > 0) to["failed"] = report.groups(failed);
}

void report_groups(const session& s, std::ostream& out, const std::vector<saved_group>& groups,
                   std::uint64_t bytes, const std::string& summary, const json& more) {
  if (s.output == output_format::json) {
    auto shown = json::array();
    for (const auto& g : groups) {
      if (g.was_removed()) continue;
      shown.push_back({{"group", g.group.name},
                       {"index", g.group.index.value()},
                       {"records", g.records},
                       {"hash", hash_text(g.hash)}});
      if (g.is_unchanged) shown.back()["unchanged"] = true;
    }
    json all{{"groups", std::move(shown)}, {"bytes", bytes}};
    all.update(more);
    out << all << '\n';
    return;
  }
  table lines({"GROUP", "INDEX", "RECORDS", "HASH"});
  std::map<std::string, std::pair<std::size_t, std::uint64_t>> kinds;  // groups and records
  for (const auto& g : groups) {
    if (g.is_of_kind) {
      auto& [count, records] = kinds[std::string(codec::app_of_shard(g.group.name))];
      count += g.was_removed() ? 0 : 1;
      records += g.records;
      continue;
    }
    lines.add(
        {g.group.name, to_string(g.group.index), std::to_string(g.records), hash_text(g.hash)});
  }
  for (const auto& [kind, sum] : kinds) {
    const auto count = std::to_string(sum.first) + (sum.first == 1 ? " group" : " groups");
    lines.add({(kind + ": ").append(count), "-", std::to_string(sum.second), "-"});
  }
  lines.print(out);
  out << summary << '\n';
}

}  // namespace troupe::apps
