#include "durable/encoding/schema_builder.hpp"

#include <stdexcept>

#include "durable/encoding/schema_lookup.hpp"

namespace troupe::durable {

namespace {

std::string unit_of(const type_info& type) {
  if (type.unit_den == 0) return {};
  const auto ratio = std::to_string(type.unit_num) + "/" + std::to_string(type.unit_den);
  const by_name<std::string> names = {{"1/1000000000", "ns"}, {"1/1000000", "us"}, {"1/1000", "ms"},
                                      {"1/1", "s"},           {"60/1", "min"},     {"3600/1", "h"},
                                      {"86400/1", "d"}};
  const auto found = names.find(ratio);
  return (found == names.end() ? ratio + " s" : found->second) +
         (type.is_time_point ? " since 1970" : "");
}

}  // namespace

schema_type schema_type_of(const type_info& type) {
  schema_type described{.kind = type.kind,
                        .bits = static_cast<std::uint8_t>(8 * type.size_bytes),
                        .unit = unit_of(type),
                        .name = std::string(type.name),
                        .length = static_cast<std::uint32_t>(type.length),
                        .names = type.names};
  if (type.key != nullptr) described.key.push_back(schema_type_of(type.key()));
  for (const auto one : type.alternatives) described.element.push_back(schema_type_of(one()));
  if (type.element != nullptr) described.element.push_back(schema_type_of(type.element()));
  return described;
}

schema_type schema_builder::add(const type_info& type) {
  const auto* innermost = &type;
  while (innermost->element != nullptr) innermost = &innermost->element();
  if (innermost->kind == type_kind::structure) add_struct(*innermost);
  for (const auto alternative : innermost->alternatives) add(alternative());
  return schema_type_of(type);
}

void schema_builder::add_struct(const type_info& type) {
  const std::string name(type.name);
  const auto [known, is_new] = added_.emplace(name, &type);
  if (known->second != &type) {
    throw std::invalid_argument("two structs are named '" + name + "'; rename one, or give it " +
                                "another wire name with TROUPE_NAMED_FIELDS");
  }
  if (!is_new) return;
  require_wire_name("struct '" + name + "'", name);
  auto& fields = into_.structs[name];
  for (const auto& field : type.fields) {
    if (field.name == undone_field && name.ends_with("_run_status")) continue;
    const auto what = "field '" + name + "." + field.name + "'";
    require_wire_name(what, field.name);
    schema_field described{add(field.type()), raft::bytes(field.default_value), field.is_retired};
    if (!fields.emplace(field.name, std::move(described)).second) {
      throw std::invalid_argument(what + " is listed twice; remove one");
    }
  }
}

}  // namespace troupe::durable
