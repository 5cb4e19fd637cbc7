#include "codec/saved_text.hpp"

#include <fmt/format.h>
#include <utf8.h>

#include <algorithm>

namespace troupe::codec {
namespace {

text_fault fault_after(std::string_view valid) {
  const auto lines = with_plain_line_ends(valid);
  const auto last = std::string_view(lines).substr(lines.rfind('\n') + 1);
  return {1 + static_cast<std::size_t>(std::ranges::count(lines, '\n')),
          1 + static_cast<std::size_t>(utf8::unchecked::distance(last.begin(), last.end()))};
}

}  // namespace

std::string describe(const text_fault& fault) {
  return fmt::format("line {}, column {}: not UTF-8 text; save it as UTF-8", fault.line,
                     fault.column);
}

saved_text decode_saved_text(std::string_view bytes) {
  constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";
  if (bytes.starts_with(byte_order_mark)) bytes.remove_prefix(byte_order_mark.size());
  const auto text = bytes.substr(0, bytes.find('\0'));
  const std::string_view valid(text.begin(), utf8::find_invalid(text.begin(), text.end()));
  if (valid.size() == bytes.size()) return {std::string(bytes), std::nullopt};
  return {std::string(bytes), fault_after(valid)};
}

saved_text decode_variable(std::string_view bytes) {
  while (bytes.ends_with('\r') || bytes.ends_with('\n')) bytes.remove_suffix(1);
  return decode_saved_text(bytes);
}

std::string with_plain_line_ends(std::string_view text) {
  std::string plain;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool is_pair = text[i] == '\r' && i + 1 < text.size() && text[i + 1] == '\n';
    if (!is_pair) plain += text[i] == '\r' ? '\n' : text[i];
  }
  return plain;
}

}  // namespace troupe::codec
