// schema_lookup: finds the field of a struct that a client names. Shared by the msgpack and JSON
// checks, so that both give the same error. Independent of the input's format.
#pragma once

#include <string>
#include <string_view>

#include "durable/encoding/schema.hpp"
#include "durable/encoding/value_reader.hpp"

namespace troupe::durable {

/// The names whose entries satisfy `is_shown`, separated by commas, or "none".
template <class T, class Predicate>
std::string list_names(const by_name<T>& entries, const Predicate& is_shown) {
  std::string names;
  for (const auto& [name, entry] : entries) {
    if (is_shown(entry)) names += (names.empty() ? "" : ", ") + name;
  }
  return names.empty() ? "none" : names;
}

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
