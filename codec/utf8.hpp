// utf8: decodes and validates UTF-8 as RFC 3629 defines it. Independent of what the text is for.
#pragma once

#include <cstddef>
#include <string_view>

namespace troupe::codec {

struct utf8_character {
  char32_t code = 0;
  std::size_t bytes = 0;  ///< 0: the text does not start with a valid character
};

/// `text` must not be empty.
constexpr utf8_character first_character(std::string_view text) {
  const auto first = static_cast<unsigned char>(text.front());
  if (first < 0x80U) return {first, 1};
  if (first < 0xc2U || first > 0xf4U) return {};
  const std::size_t size = first < 0xe0U ? 2 : first < 0xf0U ? 3 : 4;
  if (text.size() < size) return {};
  char32_t code = first & (0x7fU >> size);
  for (const char c : text.substr(1, size - 1)) {
    const auto byte = static_cast<unsigned char>(c);
    if ((byte & 0xc0U) != 0x80U) return {};
    code = code << 6U | (byte & 0x3fU);
  }
  const bool is_overlong = (size == 3 && code < 0x800U) || (size == 4 && code < 0x10000U);
  const bool is_surrogate = code >= 0xd800U && code <= 0xdfffU;
  if (is_overlong || is_surrogate || code > 0x10ffffU) return {};
  return {code, size};
}

constexpr bool is_utf8(std::string_view text) {
  while (!text.empty()) {
    const auto size = first_character(text).bytes;
    if (size == 0) return false;
    text.remove_prefix(size);
  }
  return true;
}

}  // namespace troupe::codec
