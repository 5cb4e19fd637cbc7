// bounded_json: parses untrusted JSON with a nesting limit, because copying, comparing and printing
// a value recurse once per level. Independent of the content and of the library: `Json` is one of
// nlohmann's types.
#pragma once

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

/// Stops at the first value that is nested too deeply.
template <class Json, int DepthMax = json_depth_max>
bounded_json<Json> read_json(std::string_view text) {
  struct too_deep {};
  const auto watch = [](int depth, typename Json::parse_event_t, Json&) {
    if (depth > DepthMax) throw too_deep{};
    return true;
  };
  try {
    return {Json::parse(text, watch, false), false};
  } catch (const too_deep&) {
    return {Json(Json::value_t::discarded), true};
  }
}

}  // namespace troupe
