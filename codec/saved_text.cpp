#include "codec/saved_text.hpp"

#include <boost/locale/utf.hpp>
#include <cstdint>
#include <iterator>
#include <utility>

namespace troupe::codec {
namespace {

namespace utf = boost::locale::utf;

enum class text_encoding : std::uint8_t { utf8, utf16_little, utf16_big };

/// Without a byte order mark, UTF-16 is recognized by the zero byte of an ASCII character: a final
/// line feed, or else the first character.
text_encoding text_encoding_of(std::string_view bytes) {
  using namespace std::string_view_literals;
  if (bytes.starts_with("\xFF\xFE")) return text_encoding::utf16_little;
  if (bytes.starts_with("\xFE\xFF")) return text_encoding::utf16_big;
  if (bytes.empty() || bytes.size() % 2 != 0) return text_encoding::utf8;
  if (bytes.ends_with("\n\0"sv)) return text_encoding::utf16_little;
  if (bytes.ends_with("\0\n"sv)) return text_encoding::utf16_big;
  if (bytes[0] != '\0' && bytes[1] == '\0') return text_encoding::utf16_little;
  if (bytes[0] == '\0' && bytes[1] != '\0') return text_encoding::utf16_big;
  return text_encoding::utf8;
}

/// Records a fault at the end of the text so far, unless there is an earlier one.
void note_text_fault(saved_text& out, const char* reason) {
  if (out.fault) return;
  text_fault fault{.reason = reason};
  for (const char c : with_plain_line_ends(out.text)) {
    if ((static_cast<unsigned char>(c) & 0xC0U) != 0x80U) ++fault.column;
    if (c != '\n') continue;
    ++fault.line;
    fault.column = 1;
  }
  out.fault = std::move(fault);
}

void append_character(saved_text& out, utf::code_point c) {
  if (c == 0) note_text_fault(out, "a NUL character is not text; save it as UTF-8");
  utf::utf_traits<char>::encode(c, std::back_inserter(out.text));
}

saved_text text_from_utf8(std::string_view bytes) {
  constexpr std::string_view mark = "\xEF\xBB\xBF";
  if (bytes.starts_with(mark)) bytes.remove_prefix(mark.size());
  saved_text out;
  out.text.reserve(bytes.size());
  for (const auto* at = bytes.begin(); at != bytes.end();) {
    const auto* const start = at;
    const auto c = utf::utf_traits<char>::decode(at, bytes.end());
    if (utf::is_valid_codepoint(c)) {
      append_character(out, c);
      continue;
    }
    note_text_fault(out, "the text is not valid UTF-8; save it as UTF-8");
    out.text += *start;
    at = start + 1;
  }
  return out;
}

saved_text text_from_utf16(std::string_view bytes, text_encoding order) {
  constexpr utf::code_point replacement = 0xFFFD;
  const std::size_t high = order == text_encoding::utf16_big ? 0 : 1;
  std::u16string units;
  for (std::size_t i = 0; i + 1 < bytes.size(); i += 2) {
    units += static_cast<char16_t>(static_cast<unsigned char>(bytes[i + high]) * 256U +
                                   static_cast<unsigned char>(bytes[i + 1 - high]));
  }
  if (units.starts_with(u'\uFEFF')) units.erase(0, 1);
  saved_text out;
  for (auto at = units.cbegin(); at != units.cend();) {
    const auto start = at;
    auto c = utf::utf_traits<char16_t>::decode(at, units.cend());
    if (!utf::is_valid_codepoint(c)) {
      note_text_fault(out, "the UTF-16 text has half of a surrogate pair; save it as UTF-8");
      c = replacement;
      at = start + 1;
    }
    append_character(out, c);
  }
  if (bytes.size() % 2 != 0) {
    note_text_fault(out, "the UTF-16 text ends within a character; save it as UTF-8");
  }
  return out;
}

}  // namespace

std::string describe(const text_fault& fault) {
  return "line " + std::to_string(fault.line) + ", column " + std::to_string(fault.column) + ": " +
         fault.reason;
}

saved_text decode_saved_text(std::string_view bytes) {
  const auto found = text_encoding_of(bytes);
  return found == text_encoding::utf8 ? text_from_utf8(bytes) : text_from_utf16(bytes, found);
}

saved_text decode_variable(std::string_view bytes) {
  while (bytes.ends_with('\r') || bytes.ends_with('\n')) bytes.remove_suffix(1);
  return text_from_utf8(bytes);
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
