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

/// The position of the quote that closes the string whose opening quote is at `start`, or the size
/// of the text if there is none. Checks no other syntax.
inline std::size_t json_string_end(std::string_view text, std::size_t start) {
  for (auto at = text.find('"', start + 1); at != std::string_view::npos;
       at = text.find('"', at + 1)) {
    // Each pair is one escaped backslash. The opening quote stops this search at the latest.
    const auto backslashes = at - 1 - text.find_last_not_of('\\', at - 1);
    if (backslashes % 2 == 0) return at;
  }
  return text.size();
}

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
      at = json_string_end(text, at);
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
