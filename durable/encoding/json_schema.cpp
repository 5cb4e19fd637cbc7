#include "durable/encoding/json_schema.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::durable {
namespace {

/// Both dialects give these the same meaning.
constexpr std::array common_keywords{
    "title",   "description", "format",   "pattern",     "enum",       "required",  "minimum",
    "maximum", "minItems",    "maxItems", "uniqueItems", "multipleOf", "minLength", "maxLength"};

/// Null if it is missing, or if `object` is no object.
const nlohmann::json& keyword_in(const nlohmann::json& object, std::string_view name) {
  static const nlohmann::json missing;
  const auto found = object.find(name);
  return found == object.end() ? missing : *found;
}

class schema_rewriter {
 public:
  schema_rewriter(const nlohmann::json& root, const std::string& prefix, nlohmann::json& components)
      : root_(root), prefix_(prefix), components_(components) {}

  nlohmann::json rewrite_all() {
    auto out = rewrite(root_);
    // Not by recursion, because a chain of references can have any length.
    while (!pending_.empty()) {
      const auto [name, source] = std::move(pending_.back());
      pending_.pop_back();
      components_[name] = rewrite(*source);
    }
    return out;
  }

 private:
  nlohmann::json rewrite(const nlohmann::json& source) {
    if (const auto& target = keyword_in(source, "$ref"); target.is_string()) {
      return reference_to(target.get_ref<const std::string&>());
    }
    auto out = nlohmann::json::object();
    for (const auto* name : common_keywords) {
      if (const auto& value = keyword_in(source, name); !value.is_null()) out[name] = value;
    }
    if (source.contains("const")) out["enum"] = nlohmann::json::array({source.at("const")});
    for (const auto& [bound, exclusive] :
         {std::pair{"minimum", "exclusiveMinimum"}, std::pair{"maximum", "exclusiveMaximum"}}) {
      if (!keyword_in(source, exclusive).is_number()) continue;
      out[bound] = source.at(exclusive);
      out[exclusive] = true;
    }
    add_type(source, out);
    for (const auto* name : {"anyOf", "oneOf", "allOf"}) {
      if (const auto& all = keyword_in(source, name); all.is_array()) add_parts(name, all, out);
    }
    return out;
  }

  void add_type(const nlohmann::json& source, nlohmann::json& out) {
    const auto& type = keyword_in(source, "type");
    if (!type.is_string() || type == "null") return;
    out["type"] = type;
    if (type == "array") out["items"] = items_of(source);
    if (type != "object") return;
    if (const auto& properties = keyword_in(source, "properties"); properties.is_object()) {
      for (const auto& one : properties.items()) {
        out["properties"][one.key()] = rewrite(one.value());
      }
    }
    const auto& others = keyword_in(source, "additionalProperties");
    if (!others.is_null()) {
      out["additionalProperties"] = others.is_boolean() ? others : rewrite(others);
    }
  }

  /// OpenAPI 3.0 has no tuples.
  nlohmann::json items_of(const nlohmann::json& source) {
    const auto& leading = keyword_in(source, "prefixItems");
    const auto& rest = keyword_in(source, "items");
    if (!leading.is_array()) return rewrite(rest);
    auto all = leading;
    if (rest.is_object()) all.push_back(rest);
    auto out = nlohmann::json::object();
    add_parts("anyOf", all, out);
    return out;
  }

  /// Nor has it a type for null.
  void add_parts(const char* keyword, const nlohmann::json& all, nlohmann::json& out) {
    auto parts = nlohmann::json::array();
    for (const auto& one : all) {
      if (keyword_in(one, "type") != "null") parts.push_back(rewrite(one));
    }
    if (parts.empty()) return;
    if (parts.size() < all.size()) parts[0] = nullable_schema(std::move(parts[0]));
    if (parts.size() == 1 && !parts[0].contains("$ref")) return out.update(parts[0]);
    out[keyword] = std::move(parts);
  }

  nlohmann::json reference_to(const std::string& target) {
    constexpr std::string_view definitions = "#/$defs/";
    auto name = target.starts_with(definitions) ? target.substr(definitions.size()) : "";
    const auto& source = target == "#" ? root_ : keyword_in(keyword_in(root_, "$defs"), name);
    if (source.is_null()) return nlohmann::json::object();
    std::ranges::replace_if(name, [](unsigned char c) { return std::isalnum(c) == 0; }, '_');
    name.insert(0, prefix_ + '-');
    if (components_.emplace(name, nullptr).second) pending_.emplace_back(name, &source);
    return component_reference(name);
  }

  const nlohmann::json& root_;
  const std::string& prefix_;
  nlohmann::json& components_;
  std::vector<std::pair<std::string, const nlohmann::json*>> pending_;
};

}  // namespace

nlohmann::json to_openapi_schema(const nlohmann::json& source, const std::string& prefix,
                                 nlohmann::json& components) {
  return schema_rewriter(source, prefix, components).rewrite_all();
}

nlohmann::json component_reference(const std::string& name) {
  return {{"$ref", "#/components/schemas/" + name}};
}

nlohmann::json nullable_schema(nlohmann::json inner) {
  // OpenAPI 3.0 ignores the siblings of a reference, and `nullable` without a type.
  if (inner.contains("$ref")) {
    inner = {{"type", "object"}, {"allOf", nlohmann::json::array({inner})}};
  }
  if (keyword_in(inner, "enum").is_array()) inner["enum"].push_back(nullptr);
  if (inner.contains("type")) inner["nullable"] = true;
  return inner;
}

}  // namespace troupe::durable
