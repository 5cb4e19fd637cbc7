#include "server/saved_text.hpp"

#include <cstdint>

namespace troupe::apps {
namespace {

enum class encoding : std::uint8_t { bytes, utf16_little, utf16_big };

constexpr char32_t replacement = 0xFFFD;

encoding encoding_by_mark(std::string_view bytes) {
  if (bytes.starts_with("\xFF\xFE")) return encoding::utf16_little;
  if (bytes.starts_with("\xFE\xFF")) return encoding::utf16_big;
  return encoding::bytes;
}

/// Some editors omit the byte order mark. Typed text starts with an ASCII character.
encoding guessed_encoding(std::string_view bytes) {
  if (bytes.size() < 2 || bytes.size() % 2 != 0) return encoding::bytes;
  if (bytes[0] != '\0' && bytes[1] == '\0') return encoding::utf16_little;
  if (bytes[0] == '\0' && bytes[1] != '\0') return encoding::utf16_big;
  return encoding::bytes;
}

void append_utf8(std::string& text, char32_t c) {
  const auto byte = [&text](char32_t value) { text += static_cast<char>(value); };
  const auto rest = [&byte, c](unsigned shift) { byte(0x80U | (c >> shift & 0x3FU)); };
  if (c < 0x80) {
    byte(c);
  } else if (c < 0x800) {
    byte(0xC0U | c >> 6U);
    rest(0);
  } else if (c < 0x10000) {
    byte(0xE0U | c >> 12U);
    rest(6);
    rest(0);
  } else {
    byte(0xF0U | c >> 18U);
    rest(12);
    rest(6);
    rest(0);
  }
}

std::string from_utf16(std::string_view bytes, encoding order) {
  const std::size_t high = order == encoding::utf16_big ? 0 : 1;
  const auto unit = [&](std::size_t at) -> char32_t {
    return static_cast<unsigned char>(bytes[at + high]) * 256U +
           static_cast<unsigned char>(bytes[at + 1 - high]);
  };
  std::string text;
  for (std::size_t at = 0; at + 1 < bytes.size(); at += 2) {
    char32_t c = unit(at);
    const bool is_first_half = c >= 0xD800 && c < 0xDC00;
    const char32_t second = is_first_half && at + 3 < bytes.size() ? unit(at + 2) : 0;
    if (second >= 0xDC00 && second < 0xE000) {
      c = 0x10000 + ((c - 0xD800) << 10U) + (second - 0xDC00);
      at += 2;
    } else if (c >= 0xD800 && c < 0xE000) {
      c = replacement;
    }
    if (c != 0xFEFF || at > 0) append_utf8(text, c);
  }
  return text;
}

std::string with_plain_line_ends(std::string_view text) {
  std::string plain;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool is_pair = text[i] == '\r' && i + 1 < text.size() && text[i + 1] == '\n';
    if (!is_pair) plain += text[i] == '\r' ? '\n' : text[i];
  }
  return plain;
}

}  // namespace

std::string text_as_saved(std::string_view bytes) {
  constexpr std::string_view mark = "\xEF\xBB\xBF";
  auto found = encoding_by_mark(bytes);
  if (found == encoding::bytes) found = guessed_encoding(bytes);
  if (found != encoding::bytes) return with_plain_line_ends(from_utf16(bytes, found));
  if (bytes.starts_with(mark)) bytes.remove_prefix(mark.size());
  return with_plain_line_ends(bytes);
}

std::string utf8_of(std::string_view bytes) {
  const auto found = encoding_by_mark(bytes);
  return found == encoding::bytes ? std::string(bytes) : from_utf16(bytes, found);
}

}  // namespace troupe::apps
