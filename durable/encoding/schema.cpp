#include "durable/encoding/schema.hpp"

#include <algorithm>

#include "durable/encoding/schema_lookup.hpp"
#include "durable/encoding/value_codec.hpp"

namespace troupe::durable {

namespace {

bool is_extended_type(const schema_type& type) {
  return type.kind > type_kind::structure || (type.kind == type_kind::real && type.bits != 0) ||
         !type.key.empty() || type.length != 0 || !type.names.empty() ||
         std::ranges::any_of(type.element, is_extended_type);
}

raft::unexpected<error> schema_error(std::string message) {
  return raft::unexpected(error{error_code::invalid_argument, std::move(message), {}});
}

}  // namespace

std::string encode_schema(const schema& described) {
  return encode_value(described);
}

raft::expected<schema, error> decode_schema(std::string_view bytes) {
  auto decoded = decode_value<schema>(bytes);
  if (!decoded) return schema_error("the schema is corrupt: " + decoded.error().message);
  // The check costs three times as much as decoding, and each replica decodes one schema several
  // times in a row.
  constexpr std::size_t remembered_bytes_max = std::size_t{64} << 10U;
  thread_local std::string last_valid;
  if (bytes == last_valid) return decoded;
  const auto problem = check_schema(*decoded);
  if (problem.code != error_code::ok) {
    return schema_error("the schema is corrupt: " + problem.message);
  }
  if (bytes.size() <= remembered_bytes_max) last_valid = bytes;
  return decoded;
}

std::optional<std::string> level_3_feature_of(const schema& described) {
  for (const auto& [name, actor] : described.actors) {
    if (actor.is_workflow) return "workflow " + name;
    if (!actor.indexes.empty()) return "an index of " + name;
    if (actor.expiry_ms != 0) return "the expiry of " + name;
  }
  if (!described.starts.empty()) return "the start of " + described.starts.front().type;
  if (described.workflow_retention_ms != schema().workflow_retention_ms) {
    return "workflow_retention";
  }
  std::optional<std::string> found;
  for_each_type(described, [&](const std::string& what, const schema_type& type) {
    if (!found && is_extended_type(type)) found = "the type of " + what;
  });
  return found;
}

std::string name_of(const schema_type& type) {
  const auto unit = type.unit.empty() ? "" : " in " + type.unit;
  switch (type.kind) {
    case type_kind::nothing:
      return "void";
    case type_kind::boolean:
      return "bool";
    case type_kind::signed_integer:
      return "int" + std::to_string(type.bits) + unit;
    case type_kind::unsigned_integer:
      return "uint" + std::to_string(type.bits) + unit;
    case type_kind::real:
      return type.bits == 0 ? "double" : "float";
    case type_kind::text:
      return type.unit == json_unit ? "json" : "string";
    case type_kind::bytes:
      return "bytes";
    case type_kind::optional:
      return "optional<" + name_of(type.element.front()) + ">";
    case type_kind::list:
      if (type.length != 0) {
        return "array<" + name_of(type.element.front()) + "," + std::to_string(type.length) + ">";
      }
      return "list<" + name_of(type.element.front()) + ">";
    case type_kind::map:
      return "map<" + (type.key.empty() ? "" : name_of(type.key.front()) + ",") +
             name_of(type.element.front()) + ">";
    case type_kind::set:
      return "set<" + name_of(type.element.front()) + ">";
    case type_kind::variant: {
      std::string names;
      for (const auto& one : type.element) names += (names.empty() ? "" : ",") + name_of(one);
      return "variant<" + names + ">";
    }
    case type_kind::structure:
      break;
  }
  return type.name;
}

raft::expected<const schema_actor*, error> find_actor(const schema& active, std::string_view type) {
  const auto found = active.actors.find(type);
  if (found != active.actors.end()) return &found->second;
  return schema_error("actor type '" + printable(type) + "' is unknown; in version " +
                      std::to_string(active.version) + ", the types of " + active.app + " are: " +
                      list_names(active.actors, [](const schema_actor&) { return true; }));
}

raft::expected<const schema_handler*, error> find_public_handler(const schema& active,
                                                                 std::string_view type,
                                                                 std::string_view name) {
  const auto actor = find_actor(active, type);
  if (!actor) return raft::unexpected(actor.error());
  const auto& handlers = (*actor)->handlers;
  const auto found = handlers.find(name);
  if (found != handlers.end() && found->second.is_public) return &found->second;
  return schema_error(
      "message '" + printable(name) + (found == handlers.end() ? "' is unknown" : "' is internal") +
      "; in version " + std::to_string(active.version) + ", the api of " + std::string(type) +
      " is: " + list_names(handlers, [](const schema_handler& h) { return h.is_public; }));
}

}  // namespace troupe::durable
