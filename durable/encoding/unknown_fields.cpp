#include "durable/encoding/unknown_fields.hpp"

#include <stdexcept>
#include <utility>

#include "durable/encoding/encoded_parts.hpp"

namespace troupe::durable {
namespace {

std::string without_unknown(const schema& earlier, const schema_type& type, std::string_view bytes,
                            known_part& found, bool keeps_partial = true) {
  const auto known_in = [&](const schema_type& inner, std::string_view value) {
    return without_unknown(earlier, inner, value, found, keeps_partial);
  };
  if (type.kind == type_kind::optional && !is_nil(bytes)) {
    return known_in(type.element.front(), bytes);
  }
  if (type.kind == type_kind::list) {
    auto all = split_elements(bytes);
    for (auto& one : all) one = known_in(type.element.front(), one);
    return join_elements(all);
  }
  if (type.kind == type_kind::map) {
    auto all = split_members(bytes);
    for (auto& [key, one] : all) one = known_in(type.element.front(), one);
    return join_members(all);
  }
  if (type.kind == type_kind::structure) {
    const auto& fields = earlier.structs.at(type.name);
    const bool is_partial = keeps_partial && value_reader(bytes).is_partial_struct();
    encoded_members known;
    for (const auto& [name, value] : split_members(bytes)) {
      const auto field = fields.find(name);
      found.has_unknown_field = found.has_unknown_field || field == fields.end();
      if (field == fields.end() || field->second.is_retired) continue;
      auto kept = known_in(field->second.type, value);
      if (is_partial || kept != field->second.default_value.view()) known[name] = std::move(kept);
    }
    return join_members(known, is_partial);
  }
  if (!type.names.empty()) {
    const auto value = value_reader(bytes).integer({}, true, type.bits);
    found.has_unknown_name =
        found.has_unknown_name || !type.names.contains(static_cast<std::int64_t>(value.bits));
  }
  return std::string(bytes);
}

}  // namespace

known_part known_part_of(const schema& earlier, const schema_type& type, std::string_view bytes) {
  try {
    known_part found;
    found.bytes = without_unknown(earlier, type, bytes, found);
    return found;
  } catch (const bad_value& bad) {
    throw std::runtime_error("a stored value is corrupt: " + bad.message);
  }
}

std::string without_partial_structs(const schema& active, const schema_type& type,
                                    std::string_view bytes) {
  known_part found;
  return without_unknown(active, type, bytes, found, false);
}

}  // namespace troupe::durable
