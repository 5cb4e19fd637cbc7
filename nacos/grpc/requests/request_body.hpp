// request_body: the JSON of a client's message, read within bounds, and what its fields say. Absent
// and null are the same everywhere. Knows nothing of what messages mean.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::grpc {

using body_json = nlohmann::json;

/// A parsed text takes many times its length where it holds many small values: beyond so many it is
/// refused before it is read to its end. A client listens to 3,000 configurations at once.
constexpr std::size_t body_values_max = 200'000;

/// Nothing when it is no JSON object, nests deeper than json_depth_max or holds too many values.
std::optional<body_json> read_body(std::string_view text);

/// The field as a text, whatever it is written as; empty when there is none.
std::string text_at(const body_json& object, const char* key);
bool flag_at(const body_json& object, const char* key, bool otherwise = false);
/// Null when there is none.
const body_json& field_at(const body_json& object, const char* key);

}  // namespace troupe::grpc
