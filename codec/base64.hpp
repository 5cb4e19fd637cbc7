// base64: converts between bytes and Base64 text (RFC 4648 §4). Independent of what the bytes mean.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::codec {

inline constexpr std::string_view base64_digits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/// With padding.
inline std::string to_base64(std::string_view bytes) {
  std::string out;
  out.reserve((bytes.size() + 2) / 3 * 4);
  for (std::size_t i = 0; i < bytes.size(); i += 3) {
    const auto count = std::min<std::size_t>(3, bytes.size() - i);
    std::uint32_t bits = 0;
    for (std::size_t k = 0; k < 3; ++k) {
      bits = (bits << 8U) | (k < count ? static_cast<unsigned char>(bytes[i + k]) : 0U);
    }
    for (std::size_t k = 0; k < 4; ++k) {
      out.push_back(k <= count ? base64_digits[(bits >> (18 - 6 * k)) & 63U] : '=');
    }
  }
  return out;
}

/// Nullopt if the text has other characters or ends within a byte. Padding is optional.
inline std::optional<std::string> from_base64(std::string_view text) {
  const auto padding = text.find('=');
  if (padding != std::string_view::npos) {
    const bool is_whole = text.size() % 4 == 0 && text.size() - padding <= 2 &&
                          text.find_first_not_of('=', padding) == std::string_view::npos;
    if (!is_whole) return std::nullopt;
    text = text.substr(0, padding);
  }
  if (text.size() % 4 == 1) return std::nullopt;
  std::string out;
  std::uint32_t bits = 0;
  unsigned held = 0;
  for (const char c : text) {
    const auto digit = base64_digits.find(c);
    if (digit == std::string_view::npos) return std::nullopt;
    bits = (bits << 6U) | static_cast<std::uint32_t>(digit);
    held += 6;
    if (held < 8) continue;
    held -= 8;
    out.push_back(static_cast<char>((bits >> held) & 0xffU));
  }
  return out;
}

}  // namespace troupe::codec
