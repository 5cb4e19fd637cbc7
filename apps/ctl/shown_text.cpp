#include "apps/ctl/shown_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "codec/utf8.hpp"

namespace troupe::apps {
namespace {

struct range {
  char32_t first;
  char32_t last;
};

/// Unicode's East Asian wide and fullwidth characters, and emoji (UAX #11).
constexpr std::array wide{range{0x1100, 0x115F},   range{0x2E80, 0x303E},  range{0x3041, 0xA4CF},
                          range{0xAC00, 0xD7A3},   range{0xF900, 0xFAFF},  range{0xFE30, 0xFE6F},
                          range{0xFF00, 0xFF60},   range{0xFFE0, 0xFFE6},  range{0x1F300, 0x1F64F},
                          range{0x1F900, 0x1F9FF}, range{0x20000, 0x3FFFD}};
/// Combining and other zero-width characters.
constexpr std::array without_width{range{0x0300, 0x036F}, range{0x200C, 0x200D},
                                   range{0x20D0, 0x20FF}, range{0xFE00, 0xFE0F}};
/// Control characters, line separators and bidirectional controls.
constexpr std::array unprintable{
    range{0x0000, 0x001F}, range{0x007F, 0x009F}, range{0x061C, 0x061C},
    range{0x200B, 0x200B}, range{0x200E, 0x200F}, range{0x2028, 0x202E},
    range{0x2066, 0x206F}, range{0xFEFF, 0xFEFF}, range{0xFFF9, 0xFFFB}};

template <std::size_t Count>
bool is_in(const std::array<range, Count>& ranges, char32_t c) {
  return std::any_of(ranges.begin(), ranges.end(),
                     [c](const auto& r) { return c >= r.first && c <= r.last; });
}

std::size_t width(char32_t code) {
  if (is_in(without_width, code)) return 0;
  return is_in(wide, code) ? 2 : 1;
}

std::string escaped(std::string_view bytes) {
  std::string text;
  for (const char c : bytes) text += fmt::format("\\x{:02X}", static_cast<unsigned char>(c));
  return text;
}

}  // namespace

std::size_t columns_of(std::string_view text) {
  std::size_t columns = 0;
  while (!text.empty()) {
    const auto next = codec::first_character(text);
    columns += next.bytes == 0 ? 1 : width(next.code);
    text.remove_prefix(std::max<std::size_t>(1, next.bytes));
  }
  return columns;
}

std::string printable(std::string_view bytes, std::size_t columns_max) {
  std::string line;
  std::size_t columns = 0;
  while (!bytes.empty()) {
    const auto next = codec::first_character(bytes);
    const auto taken = bytes.substr(0, std::max<std::size_t>(1, next.bytes));
    const bool prints = next.bytes > 0 && !is_in(unprintable, next.code);
    const auto shown = prints ? std::string(taken) : escaped(taken);
    columns += prints ? width(next.code) : shown.size();
    if (columns > columns_max) return line + "…";
    line += shown;
    bytes.remove_prefix(taken.size());
  }
  return line;
}

std::string first_line(std::string_view bytes, std::size_t columns_max) {
  return printable(bytes.substr(0, bytes.find('\n')), columns_max);
}

std::string indented_lines(std::string_view bytes) {
  std::string lines;
  for (auto end = bytes.find('\n'); end != std::string_view::npos; end = bytes.find('\n')) {
    lines.append(printable(bytes.substr(0, end))).append("\n    ");
    bytes.remove_prefix(end + 1);
  }
  return lines + printable(bytes);
}

}  // namespace troupe::apps
