// bounded_json: parses untrusted JSON with a nesting limit, because copying, comparing and printing
// a value recurse once per level. Independent of the content and of the library: `Json` is one of
// nlohmann's types.
#pragma once

#include <cstddef>
#include <string_view>

namespace troupe {

/// Levels inside the outermost one. Our own servers need seven, for the members of a group in a
/// list of nodes.
constexpr int json_depth_max = 8;

template <class Json>
struct bounded_json {
  Json value;  ///< discarded if the text is invalid or nested too deeply
  bool is_too_deep = false;
};

/// Whether a value lies inside more than `depth_max` arrays and objects. Checks no other syntax.
inline bool json_nests_deeper(std::string_view text, int depth_max) {
  int depth = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (c == ']' || c == '}') {
      --depth;
    } else if (c > ' ' && depth > depth_max) {
      return true;
    } else if (c == '[' || c == '{') {
      ++depth;
    } else if (c == '"') {
      for (++at; at < text.size() && text[at] != '"'; ++at) {
        if (text[at] == '\\') ++at;
      }
    }
  }
  return false;
}

/// Checks the depth before parsing. With a callback, nlohmann's parser searches the enclosing array
/// at the end of each object, which takes quadratic time for a list.
template <class Json, int DepthMax = json_depth_max>
bounded_json<Json> read_json(std::string_view text) {
  if (json_nests_deeper(text, DepthMax)) return {Json(Json::value_t::discarded), true};
  return {Json::parse(text, nullptr, false), false};
}

}  // namespace troupe
