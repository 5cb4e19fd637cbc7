#include "http/dialect/naming_text.hpp"

#include <algorithm>

#include "codec/utf8.hpp"

namespace troupe::http {

namespace {

bool is_alphanumeric(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

bool all_of(std::string_view text, std::string_view also) {
  return std::all_of(text.begin(), text.end(), [also](char c) {
    return is_alphanumeric(c) || also.find(c) != std::string_view::npos;
  });
}

}  // namespace

text_facts examine(std::string_view text) {
  text_facts facts;
  while (!text.empty()) {
    const auto [point, bytes] = codec::first_character(text);
    if (bytes == 0) {
      facts.valid = false;
      return facts;
    }
    facts.has_cjk = facts.has_cjk || (point >= 0x4e00 && point <= 0x9fa5);
    facts.has_blank = facts.has_blank || point == ' ' || (point >= 9 && point <= 13);
    ++facts.characters;
    text.remove_prefix(bytes);
  }
  return facts;
}

bool is_word(std::string_view text) {
  return all_of(text, "_-");
}
bool is_group_text(std::string_view text) {
  return all_of(text, "_-.:");
}
bool is_cluster_name(std::string_view text) {
  return all_of(text, "-");
}

}  // namespace troupe::http
