// schema_builder: describes C++ types in a schema and checks their wire names. Independent of
// actors and handlers.
#pragma once

#include <string>
#include <utility>

#include "durable/encoding/schema.hpp"
#include "durable/encoding/type_info.hpp"

namespace troupe::durable {

/// Refers to structs by name only.
schema_type schema_type_of(const type_info& type);

/// Adds to `schema::structs`.
class schema_builder {
 public:
  explicit schema_builder(schema& into) : into_(into) {}

  /// Adds every struct that the type contains. Throws std::invalid_argument for an invalid or
  /// duplicate name.
  schema_type add(const type_info& type);

 private:
  void add_struct(const type_info& type);

  schema& into_;
  by_name<const type_info*> added_;
};

}  // namespace troupe::durable
