// request_body: parses the JSON of a client's message within limits and reads its fields. An absent
// field and null are equivalent. Independent of the meaning of messages.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::grpc {

using body_json = nlohmann::json;

/// Parsed JSON with many small values takes many times its length, so parsing stops at this count.
/// A client listens to up to 3,000 configurations in one request.
constexpr std::size_t body_values_max = 200'000;

/// Returns nothing unless it is a JSON object within json_depth_max and body_values_max. A number
/// other than a plain 64-bit integer becomes a string, as written: 1.10 may be a version. Half a
/// surrogate pair becomes U+FFFD.
std::optional<body_json> read_body(std::string_view text);

/// The field as text, whatever its JSON type; empty if it is absent.
std::string text_at(const body_json& object, const char* key);
bool flag_at(const body_json& object, const char* key, bool otherwise = false);
/// Null if the field is absent.
const body_json& field_at(const body_json& object, const char* key);

}  // namespace troupe::grpc
