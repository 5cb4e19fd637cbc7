#include "durable/encoding/row_type.hpp"

#include <algorithm>
#include <mutex>

#include "durable/encoding/schema_builder.hpp"
#include "durable/encoding/value_codec.hpp"

namespace troupe::durable {

namespace {

struct row_type_registry {
  std::mutex mutex;  ///< a library may be loaded at any time
  std::vector<type_getter> types;
};

row_type_registry& registered_row_types() {
  static row_type_registry registry;
  return registry;
}

/// Unlike schema_builder, accepts any names: those of a row type appear in no URL.
std::string encode_structs(const type_info& type) {
  schema described;
  for (const auto* one : structs_in({&type})) {
    const auto [entry, is_new] = described.structs.try_emplace(std::string(one->name));
    if (!is_new) continue;
    for (const auto& field : one->fields) {
      entry->second[field.name] = {schema_type_of(field.type()), raft::bytes(field.default_value),
                                   field.is_retired};
    }
  }
  return encode_schema(described);
}

raft::expected<schema, error> decode_structs(std::string_view bytes) {
  auto decoded = decode_value<schema>(bytes);
  auto problem = decoded ? check_schema_types(*decoded) : decoded.error();
  if (problem.code == error_code::ok) return decoded;
  problem.message.insert(0, "the schema is corrupt: ");
  return raft::unexpected(std::move(problem));
}

}  // namespace

row_type::row_type(const type_info& described)
    : info(described),
      name(name_of(schema_type_of(described))),
      structs(encode_structs(described)) {}

bool row_type::has_constant_defaults() const {
  return std::ranges::all_of(structs_in({&info}),
                             [](const type_info* one) { return one->has_constant_defaults(); });
}

std::optional<std::string> row_type_difference(std::string_view earlier, std::string earlier_name,
                                               std::string_view later, std::string later_name) {
  if (earlier == later) return std::nullopt;
  const auto base = decode_structs(earlier);
  if (!base) return base.error().message;
  const auto extended = decode_structs(later);
  if (!extended) return extended.error().message;
  return first_difference(*base, std::move(earlier_name), *extended, std::move(later_name));
}

std::vector<type_getter> row_types_of_program() {
  auto& registry = registered_row_types();
  const std::lock_guard lock(registry.mutex);
  return registry.types;
}

bool register_row_type(type_getter type) noexcept {
  auto& registry = registered_row_types();
  const std::lock_guard lock(registry.mutex);
  registry.types.push_back(type);
  return true;
}

}  // namespace troupe::durable
