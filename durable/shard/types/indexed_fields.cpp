#include "durable/shard/types/indexed_fields.hpp"

#include <utility>

#include "codec/checksum.hpp"
#include "durable/encoding/value_reader.hpp"
#include "durable/encoding/value_writer.hpp"
#include "durable/shard/storage/rows.hpp"

namespace troupe::durable {

const schema_field* indexable_field(const schema& active, const schema_actor& type,
                                    std::string_view name) {
  const auto state = active.structs.find(type.state.name);
  if (state == active.structs.end()) return nullptr;
  const auto field = state->second.find(name);
  if (field == state->second.end() || field->second.is_retired) return nullptr;
  const auto& outer = field->second.type;
  const auto kind = outer.kind == type_kind::optional ? outer.element.front().kind : outer.kind;
  const bool is_scalar = kind == type_kind::boolean || kind == type_kind::text ||
                         kind == type_kind::bytes || kind == type_kind::real ||
                         kind == type_kind::signed_integer || kind == type_kind::unsigned_integer;
  return is_scalar ? &field->second : nullptr;
}

raft::expected<const schema_field*, error> find_indexed_field(const schema& active,
                                                              std::string_view type,
                                                              std::string_view name) {
  const auto actor = find_actor(active, type);
  if (!actor) return raft::unexpected(actor.error());
  std::string names;
  for (const auto& indexed : (*actor)->indexes) {
    const auto* const field = indexable_field(active, **actor, indexed);
    if (field != nullptr && indexed == name) return field;
    if (field != nullptr) names += (names.empty() ? "" : ", ") + indexed;
  }
  return raft::unexpected(error{error_code::invalid_argument,
                                "'" + printable(name) + "' is not an indexed field; in version " +
                                    std::to_string(active.version) + ", the indexed fields of " +
                                    std::string(type) + " are: " + (names.empty() ? "none" : names),
                                {}});
}

std::string canonical_value(const schema_type& type, std::string_view bytes) {
  const bool is_optional = type.kind == type_kind::optional;
  const auto& scalar = is_optional ? type.element.front() : type;
  value_reader in(bytes);
  value_writer out;
  try {
    if (is_optional && in.take_nil()) {
      out.nil();
    } else if (scalar.kind == type_kind::boolean) {
      out.boolean(in.boolean({}));
    } else if (scalar.kind == type_kind::text) {
      out.text(in.text({}));
    } else if (scalar.kind == type_kind::bytes) {
      out.binary(in.binary({}));
    } else if (scalar.kind == type_kind::real) {
      out.real(in.real({}) + 0.0);  // makes -0 equal to 0
    } else {
      const auto number = in.integer({}, scalar.kind == type_kind::signed_integer, scalar.bits);
      number.is_negative ? out.signed_integer(static_cast<std::int64_t>(number.bits))
                         : out.unsigned_integer(number.bits);
    }
    in.finish();
  } catch (const bad_value&) {
    return {};
  }
  return std::move(out).take();
}

std::vector<std::string> field_values(const schema& active, const schema_actor& type,
                                      std::span<const std::string_view> names,
                                      std::string_view state) {
  std::vector<std::string_view> stored(names.size());
  try {
    value_reader in(state);
    auto missing = names.size();
    for (auto left = in.map({}); left > 0 && missing > 0; --left) {
      const auto name = in.text({});
      const auto value = in.skip({});
      for (std::size_t i = 0; i < names.size(); ++i) {
        if (names[i] == name && std::exchange(stored[i], value).empty()) --missing;
      }
    }
  } catch (const bad_value&) {
    // No handler can load such a state. Its rows must still be found again, to delete them.
  }
  std::vector<std::string> values(names.size());
  for (std::size_t i = 0; i < names.size(); ++i) {
    const auto* const field = indexable_field(active, type, names[i]);
    if (field == nullptr) continue;
    const auto bytes = stored[i].empty() ? field->default_value.view() : stored[i];
    values[i] = canonical_value(field->type, bytes);
  }
  return values;
}

std::string index_prefix(std::uint64_t index_id, std::string_view value) {
  auto key = row_key(row_kind::index, index_id);
  const bool is_hashed = value.size() > indexed_value_bytes_max;
  append_sized(key, is_hashed ? std::string_view() : value);
  if (is_hashed || value.empty()) append_number(key, codec::checksum64(value));
  return key;
}

}  // namespace troupe::durable
