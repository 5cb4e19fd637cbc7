#include "nacos/grpc/requests/request_body.hpp"

#include "codec/bounded_json.hpp"

namespace troupe::grpc {

std::optional<body_json> read_body(std::string_view text) {
  if (text.empty()) return body_json::object();
  struct too_much {};
  std::size_t values = 0;
  const auto watch = [&values](int depth, body_json::parse_event_t, body_json&) {
    if (depth > json_depth_max || ++values > body_values_max) throw too_much{};
    return true;
  };
  try {
    auto parsed = body_json::parse(text, watch, false);
    if (parsed.is_object()) return parsed;
  } catch (const too_much&) {
  }
  return std::nullopt;
}

const body_json& field_at(const body_json& object, const char* key) {
  static const body_json none;
  if (!object.is_object()) return none;
  const auto found = object.find(key);
  return found == object.end() ? none : *found;
}

std::string text_at(const body_json& object, const char* key) {
  const auto& value = field_at(object, key);
  if (value.is_null()) return {};
  return value.is_string() ? value.get<std::string>()
                           : value.dump(-1, ' ', false, body_json::error_handler_t::replace);
}

bool flag_at(const body_json& object, const char* key, bool otherwise) {
  const auto& value = field_at(object, key);
  if (value.is_boolean()) return value.get<bool>();
  if (value.is_string()) return value.get<std::string>() == "true";
  return otherwise;
}

}  // namespace troupe::grpc
