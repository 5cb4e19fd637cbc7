// Finding the end of a JSON string, on which each scanner of untrusted JSON relies.
#include "codec/bounded_json.hpp"

#include <algorithm>
#include <catch2/catch.hpp>
#include <string>
#include <vector>

namespace bounded_json_test {

std::size_t end_by_single_steps(const std::string& text, std::size_t at) {
  for (++at; at < text.size() && text[at] != '"'; ++at) {
    if (text[at] == '\\') ++at;
  }
  return std::min(at, text.size());
}

TEST_CASE("a JSON string ends at its first quote that is not escaped, or with the text") {
  // A backslash before the opening quote must not count.
  std::vector<std::string> texts{"\\\""};
  for (std::size_t i = 0; i < texts.size(); ++i) {
    const auto text = texts[i];
    CAPTURE(text);
    REQUIRE(troupe::json_string_end(text, 1) == end_by_single_steps(text, 1));
    if (text.size() == 9) continue;
    for (const char next : {'"', '\\', 'a'}) texts.push_back(text + next);
  }
}

}  // namespace bounded_json_test
