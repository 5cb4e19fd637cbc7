#include "http/wire/json_body.hpp"

#include <algorithm>

namespace troupe::http {

std::string with_numbers_as_texts(std::string_view json) {
  std::string out;
  out.reserve(json.size() + json.size() / 4);
  bool in_text = false, in_number = false;
  for (std::size_t at = 0; at < json.size(); ++at) {
    const char c = json[at];
    const bool is_digit = c == '-' || (c >= '0' && c <= '9');
    const bool goes_on = in_number && (is_digit || c == '.' || c == '+' || c == 'e' || c == 'E');
    if (!in_text && (in_number ? !goes_on : is_digit)) {
      out += '"';
      in_number = !in_number;
    }
    if (c == '"') in_text = !in_text;
    out += c;
    if (in_text && c == '\\') out += json[++at];
  }
  if (in_number) out += '"';
  return out;
}

nlohmann::json parse_json_as_written(std::string_view text) {
  auto parsed = parse_json(text);
  return parsed.is_structured() ? parse_json(with_numbers_as_texts(text)) : parsed;
}

bool nests_too_deep(std::string_view text) {
  // Most texts contain too few brackets to need parsing.
  const auto opened =
      std::count_if(text.begin(), text.end(), [](char c) { return c == '[' || c == '{'; });
  if (opened <= json_depth_max) return false;
  struct too_deep {};
  const auto watch = [](int depth, nlohmann::json::parse_event_t, nlohmann::json&) {
    if (depth > json_depth_max) throw too_deep{};
    return false;
  };
  try {
    [[maybe_unused]] const auto nothing = nlohmann::json::parse(text, watch, false);
    return false;
  } catch (const too_deep&) {
    return true;
  }
}

}  // namespace troupe::http
