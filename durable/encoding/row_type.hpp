// row_type: describes the value type of a table, so that a shard can record and compare it.
// Independent of tables' names and of how a description is stored.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "durable/encoding/type_of.hpp"

namespace troupe::durable {

struct row_type {
  explicit row_type(const type_info& described);

  /// False if a default is computed, so that `structs` differs from one process to the next.
  [[nodiscard]] bool has_constant_defaults() const;

  const type_info& info;
  /// Such as "int32" or "list<member>". It can never change, so a variant can gain alternatives
  /// only as a field.
  std::string name;
  /// An encoded schema that has only the structs in this type.
  std::string structs;
};

/// The first thing in the `structs` of one row type that those of a later one do not keep. The
/// names stand for the two in the result. Bytes that are no schema are a difference too.
std::optional<std::string> row_type_difference(std::string_view earlier, std::string earlier_name,
                                               std::string_view later, std::string later_name);

/// The value types of all tables in this program. Only handlers name them, so they are registered
/// before main() in order to be checked at the start.
std::vector<type_getter> row_types_of_program();
bool register_row_type(type_getter type) noexcept;
template <class V>
inline const bool is_registered_row_type = register_row_type(&type_of<V>);

template <class V>
const row_type& row_type_of() {
  static_cast<void>(&is_registered_row_type<V>);
  static const row_type* const type = new row_type(type_of<V>());  // never destroyed, like its info
  return *type;
}

}  // namespace troupe::durable
