#include "nacos/naming/json_text.hpp"

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>

namespace troupe::naming {

namespace {

bool is_plain(std::string_view text) {
  return std::all_of(text.begin(), text.end(),
                     [](char c) { return c >= ' ' && c < 0x7f && c != '"' && c != '\\'; });
}

constexpr std::size_t unicode_escape_bytes = 6;

/// Whether `text` starts with the escape of one of the 1,024 UTF-16 code units from `first` on.
bool starts_with_surrogate(std::string_view text, unsigned first) {
  if (text.size() < unicode_escape_bytes || !text.starts_with("\\u")) return false;
  unsigned unit = 0;
  std::from_chars(text.data() + 2, text.data() + unicode_escape_bytes, unit, 16);
  return unit >= first && unit < first + 1'024;
}

}  // namespace

void append_json(std::string& out, std::string_view text) {
  if (is_plain(text)) {
    out.append(1, '"').append(text).append(1, '"');
    return;
  }
  using json = nlohmann::json;
  out += json(text).dump(-1, ' ', false, json::error_handler_t::replace);
}

void append_json(std::string& out, double number) {
  char text[32];
  const auto end = std::to_chars(std::begin(text), std::end(text), number).ptr;
  const std::string_view digits(text, static_cast<std::size_t>(end - text));
  out += digits;
  if (digits.find_first_of(".e") == std::string_view::npos) out += ".0";
}

void append_json(std::string& out, const processors::naming::text_map& map) {
  out += '{';
  const char* separator = "";
  for (const auto& [key, value] : map) {
    out += separator;
    append_json(out, key);
    out += ':';
    append_json(out, value);
    separator = ",";
  }
  out += '}';
}

std::string without_lone_surrogates(std::string_view json) {
  constexpr unsigned high = 0xd800;
  constexpr unsigned low = 0xdc00;
  std::string out(json);
  for (auto at = json.find('\\'); at != std::string_view::npos; at = json.find('\\', at + 2)) {
    const auto rest = json.substr(at);
    const bool is_high = starts_with_surrogate(rest, high);
    if (is_high && starts_with_surrogate(rest.substr(unicode_escape_bytes), low)) {
      at += unicode_escape_bytes;
    } else if (is_high || starts_with_surrogate(rest, low)) {
      out.replace(at, unicode_escape_bytes, "\\ufffd");
    }
  }
  return out;
}

}  // namespace troupe::naming
