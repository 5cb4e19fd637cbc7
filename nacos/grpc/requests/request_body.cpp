#include "nacos/grpc/requests/request_body.hpp"

#include <simdjson.h>

#include <cstdint>

#include "codec/bounded_json.hpp"

namespace troupe::grpc {

namespace {

/// simdjson indexes the whole text before any limit applies, in up to 14 times its length.
constexpr std::size_t indexed_bytes_max = 1U << 20U;
/// A thread keeps its parser's buffers for texts up to this size.
constexpr std::size_t kept_parser_bytes_max = 16U << 10U;

/// Enforces the limits. A key, a scalar and each bracket count as one value.
class body_limits {
 public:
  [[nodiscard]] bool allow(int depth, std::size_t values) {
    values_ += values;
    return depth <= json_depth_max && values_ <= body_values_max;
  }

 private:
  std::size_t values_ = 0;
};

body_json scalar_of(simdjson::dom::element from) {
  using enum simdjson::dom::element_type;
  switch (from.type()) {
    case STRING:
      return from.get_string().value_unsafe();
    case INT64:
      return from.get_int64().value_unsafe();
    case UINT64:
      return from.get_uint64().value_unsafe();
    case DOUBLE:
      return from.get_double().value_unsafe();
    case BOOL:
      return from.get_bool().value_unsafe();
    default:
      return nullptr;
  }
}

/// Returns false beyond the limits, which also bound the recursion.
// NOLINTNEXTLINE(misc-no-recursion)
bool copy_value(simdjson::dom::element from, int depth, body_limits& limits, body_json& to) {
  if (!limits.allow(depth, from.is_object() || from.is_array() ? 2 : 1)) return false;
  if (from.is_object()) {
    to = body_json::value_t::object;
    auto& members = to.get_ref<body_json::object_t&>();
    const simdjson::dom::object object = from.get_object().value_unsafe();
    for (const auto [key, value] : object) {
      if (!limits.allow(depth + 1, 1)) return false;
      if (!copy_value(value, depth + 1, limits, members[std::string(key)])) return false;
    }
  } else if (from.is_array()) {
    to = body_json::value_t::array;
    auto& elements = to.get_ref<body_json::array_t&>();
    const simdjson::dom::array array = from.get_array().value_unsafe();
    for (const auto value : array) {
      if (!copy_value(value, depth + 1, limits, elements.emplace_back())) return false;
    }
  } else {
    to = scalar_of(from);
  }
  return true;
}

/// For large texts, and for those that only this slower parser accepts, such as integers beyond 64
/// bits or a trailing NUL byte.
std::optional<body_json> read_incrementally(std::string_view text) {
  struct too_much {};
  body_limits limits;
  const auto watch = [&limits](int depth, body_json::parse_event_t, body_json&) {
    if (!limits.allow(depth, 1)) throw too_much{};
    return true;
  };
  try {
    auto parsed = body_json::parse(text, watch, false);
    if (parsed.is_object()) return parsed;
    return std::nullopt;
  } catch (const too_much&) {
    return std::nullopt;
  }
}

std::optional<body_json> read_with(simdjson::dom::parser& parser, std::string_view text) {
  simdjson::dom::element root;
  if (parser.parse(text.data(), text.size()).get(root) != simdjson::SUCCESS) {
    return read_incrementally(text);
  }
  body_limits limits;
  body_json body;
  if (!root.is_object() || !copy_value(root, 0, limits, body)) return std::nullopt;
  return body;
}

}  // namespace

std::optional<body_json> read_body(std::string_view text) {
  if (text.empty()) return body_json::object();
  if (text.size() > indexed_bytes_max) return read_incrementally(text);
  thread_local simdjson::dom::parser kept;
  if (text.size() <= kept_parser_bytes_max) return read_with(kept, text);
  simdjson::dom::parser own;
  return read_with(own, text);
}

const body_json& field_at(const body_json& object, const char* key) {
  static const body_json none;
  if (!object.is_object()) return none;
  const auto found = object.find(std::string_view(key));
  return found == object.end() ? none : *found;
}

std::string text_at(const body_json& object, const char* key) {
  const auto& value = field_at(object, key);
  if (value.is_null()) return {};
  if (value.is_string()) return value.get<std::string>();
  // The serializer is slow to set up.
  if (value.is_number_unsigned()) return std::to_string(value.get<std::uint64_t>());
  if (value.is_number_integer()) return std::to_string(value.get<std::int64_t>());
  return value.dump(-1, ' ', false, body_json::error_handler_t::replace);
}

bool flag_at(const body_json& object, const char* key, bool otherwise) {
  const auto& value = field_at(object, key);
  if (value.is_boolean()) return value.get<bool>();
  if (value.is_string()) return value.get<std::string>() == "true";
  return otherwise;
}

}  // namespace troupe::grpc
