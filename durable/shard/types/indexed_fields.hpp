// indexed_fields: reads single fields of an encoded state as a schema directs, and makes the keys
// of index rows from them. Independent of C++ types, so it serves apps in any language.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "durable/encoding/schema.hpp"

namespace troupe::durable {

/// A longer value is hashed, so a reader must compare it with the actor's state.
inline constexpr std::size_t indexed_value_bytes_max = 64;

/// Null unless the type's state has this field, and it can be indexed.
const schema_field* indexable_field(const schema& active, const schema_actor& type,
                                    std::string_view name);
/// Finds an indexed field. Error: invalid_argument, which lists the indexed ones.
raft::expected<const schema_field*, error> find_indexed_field(const schema& active,
                                                              std::string_view type,
                                                              std::string_view name);

/// The shortest encoding of a value of an indexable type. Empty if it does not have that type.
std::string canonical_value(const schema_type& type, std::string_view bytes);
/// The canonical values of these fields; the defaults for those that the state omits.
std::vector<std::string> field_values(const schema& active, const schema_actor& type,
                                      std::span<const std::string_view> names,
                                      std::string_view state);

/// The actor's key follows.
std::string index_prefix(std::uint64_t index_id, std::string_view value);

}  // namespace troupe::durable
