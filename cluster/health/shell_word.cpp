#include "cluster/health/shell_word.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

namespace troupe::health {
namespace {

/// For text that a terminal would not show, or not copy, as it is.
std::string escaped_word(const std::string& text) {
  std::string quoted = "$'";
  for (const unsigned char c : text) {
    if (c >= ' ' && c <= '~' && c != '\'' && c != '\\') {
      quoted += static_cast<char>(c);
    } else {
      quoted += fmt::format("\\x{:02x}", c);
    }
  }
  return quoted + "'";
}

}  // namespace

std::string shell_word(const std::string& text) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == ':' || c == '_' || c == '-' || c == '/';
  };
  const auto is_printable = [](unsigned char c) { return c >= ' ' && c <= '~'; };
  if (!text.empty() && std::ranges::all_of(text, is_plain)) return text;
  if (!std::ranges::all_of(text, is_printable)) return escaped_word(text);
  std::string quoted = "'";
  for (const char c : text) quoted += c == '\'' ? "'\\''" : std::string(1, c);
  return quoted + "'";
}

}  // namespace troupe::health
