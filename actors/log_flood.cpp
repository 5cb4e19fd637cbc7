#include "actors/log_flood.hpp"

namespace troupe::actors {
namespace {

constexpr std::chrono::seconds span{1};

}  // namespace

bool log_flood::lets_through(std::string_view format, std::string_view line, bool is_warning,
                             clock::time_point now) {
  const auto before = is_warning ? warned_.find(line) : warned_.end();
  if (before != warned_.end() && now - before->second < pause) return false;
  auto at = kinds_.find(format);
  if (at == kinds_.end()) at = kinds_.emplace(std::string(format), kind{now, 0, {}}).first;
  auto& known = at->second;
  // Lines suppressed earlier are reported first, by left_out().
  if (known.lines <= lines_max && now - known.begun >= span) known = {now, 0, {}};
  if (++known.lines > lines_max) {
    known.left_out = line;
    return false;
  }
  if (!is_warning) return true;
  if (warned_.size() >= kept_max) warned_.clear();
  warned_.insert_or_assign(std::string(line), now);
  return true;
}

std::vector<std::string> log_flood::left_out(clock::time_point now) {
  std::vector<std::string> summaries;
  for (auto& [format, known] : kinds_) {
    if (known.lines <= lines_max || now - known.begun < span) continue;
    summaries.push_back("and " + std::to_string(known.lines - lines_max) +
                        " more lines like: " + known.left_out);
    known = {now, 0, {}};
  }
  return summaries;
}

}  // namespace troupe::actors
