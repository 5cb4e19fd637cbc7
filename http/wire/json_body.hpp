// json_body: JSON from a client, and the refusal of what nests too deep (codec/bounded_json.hpp).
// Knows nothing of what bodies and parameters say.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "http/wire/json_instances.hpp"

namespace troupe::http {

/// Discarded when it is no JSON, or too deep.
template <class Json = nlohmann::json>
Json parse_json(std::string_view text) {
  return read_json<Json>(text).value;
}

/// Puts each number into quotation marks; `json` is valid.
std::string with_numbers_as_texts(std::string_view json);

/// As parse_json(), but each number is a text, digit for digit: 1.10 is a version, and ids may have
/// more digits than numbers keep.
nlohmann::json parse_json_as_written(std::string_view text);

/// Keeps nothing of what it reads: a parsed text takes twenty times its length.
bool nests_too_deep(std::string_view text);

/// "healthChecker: nests deeper than 8 levels"; `name` is a parameter's, or "body".
inline std::string too_deep_text(std::string_view name) {
  return std::string(name) + ": nests deeper than " + std::to_string(json_depth_max) + " levels";
}

}  // namespace troupe::http
