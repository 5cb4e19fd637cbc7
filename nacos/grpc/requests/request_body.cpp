#include "nacos/grpc/requests/request_body.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "codec/bounded_json.hpp"
#include "nacos/naming/json_text.hpp"

namespace troupe::grpc {

namespace {

/// Builds a body from the events of the parser, and stops it at the limits by returning false.
/// A key, a scalar and each bracket count as one value. This is nlohmann's SAX interface; with its
/// callback interface, a list of objects takes quadratic time.
class body_builder {
 public:
  bool null() { return add(nullptr); }
  bool boolean(bool value) { return add(value); }
  bool string(std::string_view value) { return add(value); }
  bool number_unsigned(std::uint64_t value) { return add(value); }
  /// Called only for numbers with a minus sign.
  bool number_integer(std::int64_t value) { return value == 0 ? add("-0") : add(value); }
  bool number_float(double /*value*/, std::string text) {
    std::ranges::replace(text, ',', '.');  // the parser has put in the locale's decimal point
    return add(std::move(text));
  }
  bool start_object(std::size_t /*size*/) { return open(body_json::value_t::object); }
  bool start_array(std::size_t /*size*/) { return open(body_json::value_t::array); }
  bool end_object() { return close(); }
  bool end_array() { return close(); }
  bool key(std::string_view name) {
    slot_ = &open_.back()->get_ref<body_json::object_t&>()[std::string(name)];
    return count();
  }
  static bool binary(const body_json::binary_t& /*value*/) { return false; }
  static bool parse_error(std::size_t /*at*/, const std::string& /*token*/,
                          const std::exception& /*why*/) {
    return false;
  }

  std::optional<body_json> take() {
    if (!root_.is_object()) return std::nullopt;
    return std::move(root_);
  }

 private:
  bool count() {
    return ++values_ <= body_values_max && std::cmp_less_equal(open_.size(), json_depth_max);
  }
  bool add(body_json value) {
    if (!count()) return false;
    if (open_.empty()) {
      slot_ = &root_;
    } else if (open_.back()->is_array()) {
      slot_ = &open_.back()->get_ref<body_json::array_t&>().emplace_back();
    }
    *slot_ = std::move(value);
    return true;
  }
  bool open(body_json::value_t kind) {
    if (!add(kind)) return false;
    open_.push_back(slot_);
    return true;
  }
  bool close() {
    open_.pop_back();
    return count();
  }

  body_json root_;
  std::vector<body_json*> open_;  ///< the enclosing arrays and objects
  body_json* slot_ = nullptr;     ///< of the latest key or value
  std::size_t values_ = 0;
};

}  // namespace

std::optional<body_json> read_body(std::string_view text) {
  if (text.empty()) return body_json::object();
  body_builder body;
  if (!body_json::sax_parse(naming::without_lone_surrogates(text), &body)) return std::nullopt;
  return body.take();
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
