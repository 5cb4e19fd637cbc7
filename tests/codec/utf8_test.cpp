// Replicas validate and cut text when they apply a command, so these results must not change with
// the version of the library.
#include "codec/utf8.hpp"

#include <catch2/catch.hpp>
#include <string>
#include <utility>

namespace utf8_test {

using namespace troupe::codec;
using namespace std::string_literals;

TEST_CASE("UTF-8 has the first and last character of each length, and the noncharacters") {
  const std::pair<std::string, unsigned> characters[] = {{"\0"s, 0},
                                                         {"\x7f", 0x7f},
                                                         {"\xc2\x80", 0x80},
                                                         {"\xdf\xbf", 0x7ff},
                                                         {"\xe0\xa0\x80", 0x800},
                                                         {"\xed\x9f\xbf", 0xd7ff},
                                                         {"\xee\x80\x80", 0xe000},
                                                         {"\xef\xb7\x90", 0xfdd0},
                                                         {"\xef\xbb\xbf", 0xfeff},
                                                         {"\xef\xbf\xbe", 0xfffe},
                                                         {"\xef\xbf\xbf", 0xffff},
                                                         {"\xf0\x90\x80\x80", 0x10000},
                                                         {"\xf4\x8f\xbf\xbf", 0x10ffff}};
  for (const auto& [bytes, code] : characters) {
    CAPTURE(code);
    CHECK(is_utf8(bytes));
    for (const auto* rest : {"", "\x80", "🎭"}) {
      const auto first = first_character(bytes + rest);
      CHECK(static_cast<unsigned>(first.code) == code);
      CHECK(first.bytes == bytes.size());
    }
  }
  CHECK(is_utf8({}));
}

TEST_CASE("overlong forms, surrogates, codes beyond U+10FFFF and cut characters are not UTF-8") {
  for (const std::string bytes :
       {"\xc0\x80", "\xc1\xbf", "\xe0\x9f\xbf", "\xf0\x8f\xbf\xbf", "\xed\xa0\x80", "\xed\xbf\xbf",
        "\xf4\x90\x80\x80", "\xf5\x80\x80\x80", "\xf8\x88\x80\x80\x80", "\xfe", "\xff", "\x80",
        "\xc2", "\xe4\xb8", "\xf0\x9f\x8e", "\xe4x\x80", "\xf0\x9f\x8e\xc0"}) {
    CAPTURE(bytes);
    CHECK(first_character(bytes).bytes == 0);
    CHECK_FALSE(is_utf8("a" + bytes));
    CHECK_FALSE(is_utf8(bytes + "z"));
  }
}

TEST_CASE("text is cut before the character that exceeds the limit, even if it is invalid") {
  CHECK(cut_text("a🎭", 5) == "a🎭");
  CHECK(cut_text("a🎭z", 5) == "a🎭");
  CHECK(cut_text("a🎭", 4) == "a");
  CHECK(cut_text("a\xff\xff", 2) == "a\xff");
  CHECK(cut_text("xy\x80\x80\x80\x80\x80\x80", 7) == "x");
  CHECK(cut_text("\x80\x80\x80", 2).empty());
}

}  // namespace utf8_test
