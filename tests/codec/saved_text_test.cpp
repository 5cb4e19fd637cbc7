#include "codec/saved_text.hpp"

#include <catch2/catch.hpp>

namespace saved_text_test {

using namespace troupe::codec;
using namespace std::string_literals;

namespace {

std::string position_of_fault(const saved_text& decoded) {
  REQUIRE(decoded.fault);
  const auto message = describe(*decoded.fault);
  return message.substr(0, message.find(':'));
}

}  // namespace

TEST_CASE("saved text is UTF-8, with or without a byte order mark") {
  const std::string text = "一上 🎭\r\n";
  for (const auto& bytes : {text, "\xEF\xBB\xBF" + text}) {
    const auto decoded = decode_saved_text(bytes);
    CHECK(decoded.text == text);
    CHECK_FALSE(decoded.fault);
  }
  CHECK_FALSE(decode_saved_text({}).fault);
}

TEST_CASE("saved text reports the line and column of its first fault") {
  const auto latin = decode_saved_text("a\r\n上\xE9x\xFF");
  CHECK(position_of_fault(latin) == "line 2, column 2");
  CHECK(latin.text == "a\r\n上\xE9x\xFF");
  CHECK(position_of_fault(decode_saved_text("\r\r\n\xFF")) == "line 3, column 1");
  CHECK(position_of_fault(decode_saved_text("ab\xED\xA0\x80")) == "line 1, column 3");
}

TEST_CASE("saved text in UTF-16 is a fault, with or without a byte order mark") {
  CHECK(position_of_fault(decode_saved_text("\xFF\xFEx\0"s)) == "line 1, column 1");
  CHECK(position_of_fault(decode_saved_text("\xFE\xFF\0x"s)) == "line 1, column 1");
  CHECK(position_of_fault(decode_saved_text("x\0\n\0"s)) == "line 1, column 2");
  CHECK(position_of_fault(decode_saved_text("\0x\0\n"s)) == "line 1, column 1");
}

TEST_CASE("a variable loses its byte order mark and line ending") {
  CHECK(decode_variable("\xEF\xBB\xBF x \r\n").text == " x ");
  CHECK(position_of_fault(decode_variable("\xFF\xFEsecret")) == "line 1, column 1");
}

}  // namespace saved_text_test
