#include "durable/testing/explore/timeline.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <map>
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

struct timed_line {
  std::string time;
  timeline::line text;
};

/// Its words without those that have a digit, so that counters, dates and IDs do not matter.
std::string pattern_of(const timeline::line& one) {
  std::string pattern;
  std::string word;
  for (const unsigned char c : one.subject + ' ' + one.name + ' ' + one.detail + ' ') {
    if (c >= 0x80 || std::isalnum(c) != 0) {
      word += static_cast<char>(c);
      continue;
    }
    if (!word.empty() && word.find_first_of("0123456789") == std::string::npos) {
      pattern += word + ' ';
    }
    word.clear();
  }
  return pattern;
}

/// Between two of the plan's calls and faults, each pattern is needed twice, to show that it
/// repeats, and for the last time, to show how it has ended.
std::vector<bool> find_repeats(const std::vector<timed_line>& all) {
  std::vector<bool> repeats(all.size());
  std::map<std::string, std::vector<std::size_t>> places;
  for (std::size_t i = 0; i < all.size(); ++i) {
    const auto& one = all[i].text;
    if (one.subject.empty() || one.detail.starts_with("called")) {
      places.clear();
      continue;
    }
    auto& earlier = places[pattern_of(one)];
    if (earlier.size() > 2) repeats[earlier.back()] = true;
    earlier.push_back(i);
  }
  return repeats;
}

std::vector<timed_line> fold_repeats(std::vector<timed_line> all) {
  constexpr std::size_t folded_min = 3;
  const auto repeats = find_repeats(all);
  std::vector<timed_line> kept;
  for (std::size_t i = 0; i < all.size();) {
    auto end = i;
    while (end < all.size() && repeats[end]) ++end;
    if (end - i < folded_min) {
      kept.push_back(std::move(all[i++]));
      continue;
    }
    kept.push_back({all[i].time,
                    {.detail = "(" + std::to_string(end - i) + " lines like those above, until " +
                               all[end - 1].time + ")"}});
    i = end;
  }
  return kept;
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
  std::vector<timed_line> shown;
  shown.reserve(events_.size());
  for (const auto& one : events_) shown.push_back({clock_text(one.time.count()), one.describe()});
  shown = fold_repeats(std::move(shown));
  const auto omitted = shown.size() - std::min(shown.size(), lines_max);
  const auto gap_at = lines_max / 2;
  if (omitted > 0) {
    const auto gap = shown.begin() + static_cast<std::ptrdiff_t>(gap_at);
    shown.erase(gap, gap + static_cast<std::ptrdiff_t>(omitted));
  }
  std::size_t subject_width = 0;
  std::size_t name_width = 0;
  for (const auto& [time, one] : shown) {
    subject_width = std::max(subject_width, std::min(one.subject.size(), column_max));
    name_width = std::max(name_width, std::min(one.name.size(), column_max));
  }
  const auto column = [](const std::string& cell, std::size_t width) {
    return cell + std::string(width - std::min(width, cell.size()) + 2, ' ');
  };
  std::string all;
  for (std::size_t i = 0; i < shown.size(); ++i) {
    if (i == gap_at && omitted > 0) all += "(" + std::to_string(omitted) + " more lines)\n";
    const auto& [time, one] = shown[i];
    auto row = std::string(shown.back().time.size() - time.size(), ' ') + time + "  ";
    if (!one.subject.empty()) {
      row += column(one.subject, subject_width) + column(one.name, name_width);
    }
    all += on_one_line(row + one.detail);
  }
  return all;
}

}  // namespace troupe::durable::explorer
