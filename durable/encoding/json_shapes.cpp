#include "durable/encoding/json_shapes.hpp"

#include <algorithm>

#include "durable/encoding/encoded_parts.hpp"

namespace troupe::durable {
namespace {

// References may form a cycle, and nested alternatives may take exponential time.
constexpr int shape_depth_max = 256;
constexpr std::size_t shape_steps_per_byte = 64;

/// Compares one value with one schema. Throws nlohmann::json::exception if that is malformed.
class shape_check {
  using json = nlohmann::json;

 public:
  shape_check(const json& root, std::size_t steps_max) : root_(root), steps_left_(steps_max) {}

  bool fits(const json& shape, const json& value, int depth) {
    if (steps_left_ == 0 || depth > shape_depth_max) return false;
    --steps_left_;
    if (!shape.is_object()) return shape != false;
    if (!fits_outline(shape, value)) return false;
    const auto fits_other = [&](const json& other) { return fits(other, value, depth + 1); };
    if (const auto target = shape.value("$ref", ""); target.starts_with('#')) {
      if (!fits_other(root_.at(json::json_pointer(target.substr(1))))) return false;
    }
    for (const auto* const keyword : {"anyOf", "oneOf"}) {
      if (shape.contains(keyword) && std::ranges::none_of(shape.at(keyword), fits_other)) {
        return false;
      }
    }
    if (value.is_object()) return fits_members(shape, value, depth + 1);
    return !value.is_array() || fits_elements(shape, value, depth + 1);
  }

 private:
  /// Null if there is none, which is also an empty range, and a shape that everything fits.
  static const json& member(const json& object, std::string_view name) {
    static const json none;
    const auto found = object.find(name);
    return found == object.end() ? none : *found;
  }

  static bool fits_outline(const json& shape, const json& value) {
    const auto is_value = [&](const json& constant) { return constant == value; };
    const auto has_type = [&](const json& type) {
      return (type == "object") == value.is_object() && (type == "array") == value.is_array() &&
             (type == "null") == value.is_null();
    };
    // A single type is a range of one.
    return (!shape.contains("type") || std::ranges::any_of(shape.at("type"), has_type)) &&
           (!shape.contains("enum") || std::ranges::any_of(shape.at("enum"), is_value)) &&
           (!shape.contains("const") || is_value(shape.at("const")));
  }

  /// Zod's `required` also lists the keys of a record, and the members that have a default.
  static bool may_be_absent(const json& property) {
    const auto has_default = [](const json& shape) { return shape.contains("default"); };
    return property.is_null() || has_default(property) ||
           std::ranges::any_of(member(property, "anyOf"), has_default);
  }

  bool fits_members(const json& shape, const json& value, int depth) {
    const auto& known = member(shape, "properties");
    for (const auto& required : member(shape, "required")) {
      const auto name = required.get<std::string>();
      if (!value.contains(name) && !may_be_absent(member(known, name))) return false;
    }
    const auto& others = member(shape, "additionalProperties");
    const bool is_closed = others.is_null() ? !known.is_null() : others == false;
    // Tags come first, or each wrong alternative of a recursive union would check the whole tree.
    for (const bool is_nested : {false, true}) {
      for (const auto& [name, one] : value.get_ref<const json::object_t&>()) {
        const bool is_known = known.contains(name);
        if (!is_known && is_closed) return false;
        if (one.is_structured() != is_nested) continue;
        if (!fits(is_known ? known.at(name) : others, one, depth)) return false;
      }
    }
    return true;
  }

  bool fits_elements(const json& shape, const json& value, int depth) {
    const auto& first = member(shape, "prefixItems");
    const auto& rest = member(shape, "items");
    for (std::size_t i = 0; i < value.size(); ++i) {
      if (!fits(i < first.size() ? first.at(i) : rest, value.at(i), depth)) return false;
    }
    return true;
  }

  const json& root_;
  std::size_t steps_left_;
};

}  // namespace

bool json_shapes::fits(const std::string& place, const schema_type& type, std::string_view bytes) {
  if (texts_.empty()) return true;
  if (type.unit == json_unit) return fits_json(place, bytes);
  const auto fits_element = [&](std::string_view one) {
    return fits(place, type.element.front(), one);
  };
  if (type.kind == type_kind::optional) return is_nil(bytes) || fits_element(bytes);
  if (type.kind == type_kind::list) return std::ranges::all_of(split_elements(bytes), fits_element);
  if (type.kind != type_kind::map && type.kind != type_kind::structure) return true;
  return std::ranges::all_of(split_members(bytes), [&](const auto& one) {
    if (type.kind == type_kind::map) return fits_element(one.second);
    const auto& known = worker_.structs.at(type.name);
    const auto field = known.find(one.first);
    return field == known.end() || field->second.is_retired ||
           fits(type.name + '/' + field->first, field->second.type, one.second);
  });
}

bool json_shapes::fits_json(const std::string& place, std::string_view bytes) {
  const auto text = texts_.find(place);
  if (text == texts_.end()) return true;
  try {
    auto& root = parsed_[place];
    if (root.is_null()) root = nlohmann::json::parse(text->second);
    // Even the shortest value may need every alternative.
    return shape_check(root, text->second.size() + (bytes.size() * shape_steps_per_byte))
        .fits(root, nlohmann::json::parse(value_reader(bytes).text({})), 0);
  } catch (const nlohmann::json::exception&) {
    return true;  // a malformed schema says no more than a missing one
  } catch (const bad_value&) {
    return true;  // the worker gets a corrupt value as `unreadable`
  }
}

}  // namespace troupe::durable
