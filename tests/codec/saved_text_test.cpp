#include "codec/saved_text.hpp"

#include <catch2/catch.hpp>

namespace saved_text_test {

using namespace troupe::codec;
using namespace std::string_literals;

namespace {

std::string utf16_bytes(std::u16string_view units, bool is_big) {
  std::string bytes;
  for (const char16_t unit : units) {
    const auto high = static_cast<char>(unit >> 8U);
    const auto low = static_cast<char>(unit & 0xFFU);
    bytes += is_big ? std::string{high, low} : std::string{low, high};
  }
  return bytes;
}

std::string position_of_fault(const saved_text& decoded) {
  REQUIRE(decoded.fault);
  const auto message = describe(*decoded.fault);
  return message.substr(0, message.find(':'));
}

}  // namespace

TEST_CASE("saved text is the same in UTF-8 and UTF-16, with or without a byte order mark") {
  // U+4E00 has a zero byte on the unusual side, and U+4E0A has the byte of a line feed.
  const std::string text = "一上 🎭\r\n";
  const std::u16string units = u"一上 🎭\r\n";
  for (const auto& bytes :
       {text, "\xEF\xBB\xBF" + text, utf16_bytes(units, false), utf16_bytes(units, true),
        utf16_bytes(u'\uFEFF' + units, false), utf16_bytes(u'\uFEFF' + units, true)}) {
    const auto decoded = decode_saved_text(bytes);
    CHECK(decoded.text == text);
    CHECK_FALSE(decoded.fault);
  }
  CHECK(decode_saved_text(utf16_bytes(u"{}", false)).text == "{}");
  CHECK(decode_saved_text(utf16_bytes(u"{}", true)).text == "{}");
}

TEST_CASE("saved text reports the line and column of its first fault") {
  const auto latin = decode_saved_text("a\r\n上\xE9x\xFF");
  CHECK(position_of_fault(latin) == "line 2, column 2");
  CHECK(latin.text == "a\r\n上\xE9x\xFF");
  const auto half = decode_saved_text(utf16_bytes(u"\uFEFF\ra"s + char16_t{0xD83C} + u'b', true));
  CHECK(position_of_fault(half) == "line 2, column 2");
  CHECK(half.text == "\ra\uFFFDb");
  CHECK(position_of_fault(decode_saved_text("\xFF\xFEx\0y"s)) == "line 1, column 2");
  CHECK(position_of_fault(decode_saved_text("\xFF\xFE\0\0x\0\0\0"s)) == "line 1, column 1");
  CHECK(position_of_fault(decode_saved_text("ab\xED\xA0\x80")) == "line 1, column 3");
}

TEST_CASE("a variable loses its byte order mark and line ending, and is never UTF-16") {
  CHECK(decode_variable("\xEF\xBB\xBF x \r\n").text == " x ");
  CHECK(position_of_fault(decode_variable("\xFF\xFEsecret")) == "line 1, column 1");
}

}  // namespace saved_text_test
