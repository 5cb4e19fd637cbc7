#include "nacos/grpc/requests/request_body.hpp"

#include <simdjson.h>

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "codec/bounded_json.hpp"
#include "nacos/naming/json_text.hpp"

namespace troupe::grpc {

namespace {

/// simdjson indexes the whole text before any limit applies, in up to 14 times its length.
constexpr std::size_t indexed_bytes_max = 1U << 20U;
/// A thread keeps its parser's buffers for texts up to this size.
constexpr std::size_t kept_parser_bytes_max = 16U << 10U;

/// Returns the numbers of a JSON text in order, as written. simdjson keeps only their values.
class number_spellings {
 public:
  explicit number_spellings(std::string_view text) : text_(text) {}

  /// The text must be valid up to the end of that number.
  std::string_view next() {
    for (; text_[at_] != '-' && (text_[at_] < '0' || text_[at_] > '9'); ++at_) {
      if (text_[at_] != '"') continue;
      for (++at_; text_[at_] != '"'; ++at_) {
        if (text_[at_] == '\\') ++at_;
      }
    }
    const auto end = std::min(text_.find_first_not_of("0123456789.+-eE", at_), text_.size());
    const auto begin = std::exchange(at_, end);
    return text_.substr(begin, end - begin);
  }

 private:
  std::string_view text_;
  std::size_t at_ = 0;
};

/// Builds a body from the events of either parser, and stops it at the limits by returning false.
/// A key, a scalar and each bracket count as one value. This is nlohmann's SAX interface; with its
/// callback interface, a list of objects takes quadratic time.
class body_builder {
 public:
  explicit body_builder(std::string_view text) : numbers_(text) {}

  bool null() { return add(nullptr); }
  bool boolean(bool value) { return add(value); }
  bool string(std::string_view value) { return add(value); }
  bool number_unsigned(std::uint64_t value) {
    numbers_.next();
    return add(value);
  }
  bool number_integer(std::int64_t value) {
    const auto written = numbers_.next();
    return written == "-0" ? add(written) : add(value);
  }
  bool number_float(double /*value*/, std::string_view /*text*/) { return add(numbers_.next()); }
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

  number_spellings numbers_;
  body_json root_;
  std::vector<body_json*> open_;  ///< the enclosing arrays and objects
  body_json* slot_ = nullptr;     ///< of the latest key or value
  std::size_t values_ = 0;
};

/// Returns false beyond the limits, which also bound the recursion.
// NOLINTNEXTLINE(misc-no-recursion)
bool copy_value(simdjson::dom::element from, body_builder& to) {
  using enum simdjson::dom::element_type;
  switch (from.type()) {
    case OBJECT: {
      if (!to.start_object(0)) return false;
      const simdjson::dom::object object = from.get_object().value_unsafe();
      for (const auto [key, value] : object) {
        if (!to.key(key) || !copy_value(value, to)) return false;
      }
      return to.end_object();
    }
    case ARRAY: {
      if (!to.start_array(0)) return false;
      const simdjson::dom::array array = from.get_array().value_unsafe();
      for (const auto value : array) {
        if (!copy_value(value, to)) return false;
      }
      return to.end_array();
    }
    case STRING:
      return to.string(from.get_string().value_unsafe());
    case INT64:
      return to.number_integer(from.get_int64().value_unsafe());
    case UINT64:
      return to.number_unsigned(from.get_uint64().value_unsafe());
    case DOUBLE:
      return to.number_float(0, {});
    case BOOL:
      return to.boolean(from.get_bool().value_unsafe());
    default:
      return to.null();
  }
}

/// For large texts, and for those that simdjson rejects, such as integers beyond 64 bits, half a
/// surrogate pair or a trailing NUL byte.
std::optional<body_json> read_incrementally(std::string_view text) {
  body_builder body(text);
  if (!body_json::sax_parse(naming::without_lone_surrogates(text), &body)) return std::nullopt;
  return body.take();
}

std::optional<body_json> read_with(simdjson::dom::parser& parser, std::string_view text) {
  simdjson::dom::element root;
  if (parser.parse(text.data(), text.size()).get(root) != simdjson::SUCCESS) {
    return read_incrementally(text);
  }
  body_builder body(text);
  if (!copy_value(root, body)) return std::nullopt;
  return body.take();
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
