#include "codec/utf8.hpp"

#include <utf8.h>

namespace troupe::codec {

utf8_character first_character(std::string_view text) {
  constexpr std::size_t character_bytes_max = 4;
  text = text.substr(0, character_bytes_max);
  if (utf8::find_invalid(text.begin(), text.end()) == text.begin()) return {};
  const auto* end = text.begin();
  const char32_t code = utf8::unchecked::next(end);
  return {code, static_cast<std::size_t>(end - text.begin())};
}

bool is_utf8(std::string_view text) {
  return utf8::is_valid(text.begin(), text.end());
}

std::string_view cut_text(std::string_view text, std::size_t bytes_max) {
  if (text.size() <= bytes_max) return text;
  // Not utf8::prior(), which throws on invalid text. Error messages may have any bytes, and
  // replicas store them as they are cut here.
  std::size_t size = bytes_max;
  while (size > 0 && (static_cast<unsigned char>(text[size]) & 0xc0U) == 0x80U) --size;
  return text.substr(0, size);
}

}  // namespace troupe::codec
