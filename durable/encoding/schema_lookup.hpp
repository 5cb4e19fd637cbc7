// schema_lookup: what the checks of schemas, msgpack and JSON share, so that they give the same
// errors. Independent of the input's format.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "durable/encoding/schema.hpp"
#include "durable/encoding/value_reader.hpp"

namespace troupe::durable {

/// The body of an error in the OpenAPI document.
inline constexpr const char* error_struct_name = "troupe.Error";

/// The names whose entries satisfy `is_shown`, separated by commas, or "none".
template <class T, class Predicate>
std::string list_names(const by_name<T>& entries, const Predicate& is_shown) {
  std::string names;
  for (const auto& [name, entry] : entries) {
    if (is_shown(entry)) names += (names.empty() ? "" : ", ") + name;
  }
  return names.empty() ? "none" : names;
}

/// Calls `each` for the type of every field, state, event, table, message, request and result, with
/// a text such as "field order.phase".
void for_each_type(const schema& in,
                   const std::function<void(const std::string&, const schema_type&)>& each);

/// Names appear in URLs, row keys and generated clients. Throws std::invalid_argument.
void require_wire_name(const std::string& what, std::string_view name);

/// Checks a default, which unlike a client's value may have retired fields and enum values without
/// a name. Returns the names of the structs in it. Throws bad_value.
std::vector<std::string_view> check_default(const schema& active, const schema_field& field);

/// Throws bad_value if the struct at `at` has no such field, or if it is retired.
inline const schema_field& settable_field(const schema& active, const schema_type& type,
                                          std::string_view name, const value_path& at) {
  const auto& fields = active.structs.at(type.name);
  const auto found = fields.find(name);
  if (found != fields.end() && !found->second.is_retired) return found->second;
  at.field(name).fail(
      (found == fields.end() ? "is unknown" : "is retired") +
      ("; in version " + std::to_string(active.version)) + ", the fields of " + type.name +
      " are: " + list_names(fields, [](const schema_field& f) { return !f.is_retired; }));
}

}  // namespace troupe::durable
