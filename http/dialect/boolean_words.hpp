// boolean_words: parses every spelling of true and false that Nacos clients use. Independent of the
// request.
#pragma once

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

#include "http/wire/text_forms.hpp"

namespace troupe::http {

/// Empty if the text is none of them.
inline std::optional<bool> read_boolean(std::string_view text) {
  for (const std::string_view word : {"true", "1", "t", "yes", "y", "on"}) {
    if (equal_ignoring_case(text, word)) return true;
  }
  for (const std::string_view word : {"false", "0", "f", "no", "n", "off"}) {
    if (equal_ignoring_case(text, word)) return false;
  }
  return std::nullopt;
}

/// The error for the first parameter that is neither blank nor a boolean. Using a default instead
/// would hide the mistake.
inline std::optional<std::string> wrong_boolean(const parameters& p,
                                                std::initializer_list<std::string_view> names) {
  for (const auto name : names) {
    const auto text = trimmed(p.find(name).value_or(""));
    if (text.empty() || read_boolean(text)) continue;
    return "Param '" + std::string(name) + "' is illegal, the value should be true or false.";
  }
  return std::nullopt;
}

}  // namespace troupe::http
