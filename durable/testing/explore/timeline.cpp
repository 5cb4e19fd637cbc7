#include "durable/testing/explore/timeline.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace troupe::durable::explorer {
namespace {

std::string padded_number(std::int64_t value, std::size_t digits) {
  const auto text = std::to_string(value);
  return std::string(digits - std::min(digits, text.size()), '0') + text;
}

/// Such as "2.120" or "48:00:02.120".
std::string clock_text(std::int64_t ms) {
  const auto fraction = '.' + padded_number(ms % 1000, 3);
  const auto seconds = ms / 1000;
  if (seconds < 60) return std::to_string(seconds) + fraction;
  return std::to_string(seconds / 3600) + ':' + padded_number(seconds / 60 % 60, 2) + ':' +
         padded_number(seconds % 60, 2) + fraction;
}

/// Keys and error messages may hold line breaks and terminal escapes.
std::string on_one_line(std::string text) {
  std::ranges::replace_if(
      text, [](unsigned char c) { return c < ' ' || c == 0x7f; }, '?');
  text.erase(text.find_last_not_of(' ') + 1);
  return text + '\n';
}

}  // namespace

std::string duration_text(std::uint64_t ms) {
  constexpr std::array<std::pair<std::uint64_t, const char*>, 4> units{
      {{86'400'000, " d"}, {3'600'000, " h"}, {60'000, " min"}, {1'000, " s"}}};
  for (const auto& [length, name] : units) {
    if (ms < length) continue;
    const auto tenths = ms % length * 10 / length;
    return std::to_string(ms / length) + (tenths == 0 ? "" : '.' + std::to_string(tenths)) + name;
  }
  return std::to_string(ms) + " ms";
}

void timeline::start_clock(std::function<std::chrono::milliseconds()> elapsed) {
  elapsed_ = std::move(elapsed);
  start_ = elapsed_();
}

void timeline::add(std::function<line()> describe) {
  if (is_closed_) return;
  events_.push_back({elapsed_ ? elapsed_() - start_ : start_, std::move(describe)});
}

void timeline::add_note(std::string text) {
  add([text = std::move(text)] { return line{.detail = text}; });
}

std::string timeline::text(std::size_t lines_max) const {
  constexpr std::size_t column_max = 32;
  const auto omitted = events_.size() - std::min(events_.size(), lines_max);
  const auto gap_at = lines_max / 2;
  std::vector<std::pair<std::string, line>> shown;
  std::size_t subject_width = 0;
  std::size_t name_width = 0;
  for (std::size_t i = 0; i < events_.size(); ++i) {
    if (i == gap_at) i += omitted;
    const auto& one =
        shown.emplace_back(clock_text(events_[i].time.count()), events_[i].describe());
    subject_width = std::max(subject_width, std::min(one.second.subject.size(), column_max));
    name_width = std::max(name_width, std::min(one.second.name.size(), column_max));
  }
  const auto column = [](const std::string& cell, std::size_t width) {
    return cell + std::string(width - std::min(width, cell.size()) + 2, ' ');
  };
  std::string all;
  for (std::size_t i = 0; i < shown.size(); ++i) {
    if (i == gap_at && omitted > 0) all += "(" + std::to_string(omitted) + " more lines)\n";
    const auto& [time, one] = shown[i];
    auto row = std::string(shown.back().first.size() - time.size(), ' ') + time + "  ";
    if (!one.subject.empty()) {
      row += column(one.subject, subject_width) + column(one.name, name_width);
    }
    all += on_one_line(row + one.detail);
  }
  return all;
}

}  // namespace troupe::durable::explorer
