// unknown_fields: lets an earlier version of a worker app use values that a later one has stored.
// Deterministic. Independent of shards and of JSON.
//
// `earlier` is a worker's schema, and the values are valid in a schema that extends it.
#pragma once

#include <string>
#include <string_view>

#include "durable/encoding/schema.hpp"

namespace troupe::durable {

struct known_part {
  std::string bytes{};  ///< the value without the fields that the schema does not have
  bool has_unknown_field = false;
  bool has_unknown_name = false;  ///< of an enum, in `bytes`
};

/// Throws std::runtime_error if the value is corrupt.
known_part known_part_of(const schema& earlier, const schema_type& type, std::string_view bytes);

/// The bytes that the same JSON has below level 4. The value has passed check_value().
std::string without_partial_structs(const schema& active, const schema_type& type,
                                    std::string_view bytes);

}  // namespace troupe::durable
