// OpenSSL is more lenient than this codec, so these tests pin which texts are accepted.
#include "codec/base64.hpp"

#include <algorithm>
#include <catch2/catch.hpp>
#include <string>
#include <utility>

namespace base64_test {

using namespace troupe::codec;
using namespace std::string_literals;

TEST_CASE("Base64 gives back bytes of every value and length, with or without padding") {
  std::string bytes;
  for (int byte = 0; byte <= 256; ++byte) {
    const auto text = to_base64(bytes);
    CHECK(text.size() == (bytes.size() + 2) / 3 * 4);
    CHECK(from_base64(text) == bytes);
    CHECK(from_base64(text.substr(0, text.find('='))) == bytes);
    bytes += static_cast<char>(byte);
  }
  CHECK(to_base64("\0"s) == "AA==");
  CHECK(to_base64("\xfb\xff") == "+/8=");
}

TEST_CASE("Base64 is appended to a text of any length without changing it") {
  for (std::string before; before.size() <= 40; before += '"') {
    for (const auto& [bytes, digits] : {std::pair("", ""), std::pair("f", "Zg=="),
                                        std::pair("fo", "Zm8="), std::pair("foo", "Zm9v")}) {
      auto text = before;
      append_base64(text, bytes);
      CHECK(text == before + digits);
    }
  }
}

TEST_CASE("Base64 ignores the unused bits of its last digit") {
  CHECK(from_base64("Zh==") == "f");
  CHECK(from_base64("Zm9") == "fo");
}

TEST_CASE("Base64 with wrong padding, half a byte or white space is rejected") {
  for (const auto* text :
       {"=",        "==",           "====",     "Z",      "Z===",      "Zg=",  "Zg===",    "Zm8==",
        "Zm9v=",    "Zm9v====",     "Zm9vY",    "=m9v",   "Z=9v",      "Zg=v", "Zg==Zg==", "    ",
        "    Zm9v", "Zm9v\r\n\r\n", "Zm9v----", "Zg==\n", "Zm9v\nZm9v"}) {
    CAPTURE(text);
    CHECK_FALSE(from_base64(text));
  }
}

TEST_CASE("Base64 accepts only its 64 digits, at every position") {
  const std::string digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  for (const std::string valid : {"Zm9vYg", "Zm9vYmE", "Zm9vYmFy"}) {
    for (std::size_t at = 0; at < valid.size(); ++at) {
      std::string accepted;
      for (int byte = 0; byte < 256; ++byte) {
        auto text = valid;
        text[at] = static_cast<char>(byte);
        if (from_base64(text)) accepted += text[at];
      }
      CAPTURE(valid, at, accepted);
      const auto expected = at == 7 ? digits + '=' : digits;
      CHECK(std::ranges::is_permutation(accepted, expected));
    }
  }
}

}  // namespace base64_test
