#include "actors/log_flood.hpp"

namespace troupe::actors {
namespace {

constexpr std::chrono::seconds span{1};

}  // namespace

bool log_flood::kind::admits(std::string_view line, std::uint32_t limit, clock::duration period,
                             clock::time_point now) {
  // Lines suppressed earlier are reported first, by log_flood::left_out().
  if (lines == 0 || (lines <= limit && now - begun >= period)) *this = {now, 0, {}};
  if (++lines > limit) left_out = line;
  return lines <= limit;
}

bool log_flood::lets_through(std::string_view format, std::string_view line, bool is_warning,
                             clock::time_point now) {
  const auto before = is_warning ? warned_.find(line) : warned_.end();
  if (before != warned_.end() && now - before->second < pause) return false;
  if (is_warning) {
    std::string text(line);
    std::erase_if(text, [](char c) { return c >= '0' && c <= '9'; });
    if (similar_.size() >= kept_max) similar_.clear();
    if (!similar_[text].admits(line, similar_max, pause, now)) return false;
  }
  if (!kinds_[std::string(format)].admits(line, lines_max, span, now)) return false;
  if (!is_warning) return true;
  if (warned_.size() >= kept_max) warned_.clear();
  warned_.insert_or_assign(std::string(line), now);
  return true;
}

std::vector<std::string> log_flood::left_out(clock::time_point now) {
  std::vector<std::string> summaries;
  const auto summarize = [&](kind& known, std::uint32_t limit, clock::duration period) {
    if (known.lines <= limit || now - known.begun < period) return;
    summaries.push_back("and " + std::to_string(known.lines - limit) +
                        " more lines like: " + known.left_out);
    known = {};
  };
  for (auto& [format, known] : kinds_) summarize(known, lines_max, span);
  for (auto& [text, known] : similar_) summarize(known, similar_max, pause);
  return summaries;
}

}  // namespace troupe::actors
