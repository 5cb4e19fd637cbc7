#include "http/wire/json_body.hpp"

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
  // Other text, such as "key=[[[", has no levels. The parser skips a byte order mark.
  const auto first = text.find_first_not_of(" \t\r\n\xEF\xBB\xBF");
  return first != std::string_view::npos && (text[first] == '[' || text[first] == '{') &&
         json_nests_deeper(text, json_depth_max);
}

}  // namespace troupe::http
