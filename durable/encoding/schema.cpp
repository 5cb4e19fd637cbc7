#include "durable/encoding/schema.hpp"

#include <algorithm>

#include "durable/encoding/schema_lookup.hpp"
#include "durable/encoding/value_codec.hpp"

namespace troupe::durable {

namespace {

bool is_complete_type(const schema& in, const schema_type& type) {
  switch (type.kind) {
    case type_kind::nothing:
    case type_kind::boolean:
    case type_kind::real:
    case type_kind::text:
    case type_kind::bytes:
      return true;
    case type_kind::signed_integer:
    case type_kind::unsigned_integer:
      return type.bits == 8 || type.bits == 16 || type.bits == 32 || type.bits == 64;
    case type_kind::optional:
    case type_kind::list:
    case type_kind::map:
      return type.element.size() == 1 && is_complete_type(in, type.element.front());
    case type_kind::structure:
      return in.structs.contains(type.name);
  }
  return false;
}

/// The name of the first entry with an incomplete type, or null.
const std::string* first_incomplete(const schema& in) {
  const auto complete = [&](const auto&... types) { return (is_complete_type(in, types) && ...); };
  for (const auto& [name, actor] : in.actors) {
    if (!complete(actor.state, actor.event)) return &name;
    for (const auto& [message, handler] : actor.handlers) {
      if (!complete(handler.message, handler.result)) return &message;
    }
  }
  for (const auto& [name, effect] : in.effects) {
    if (!complete(effect.request, effect.result)) return &name;
  }
  for (const auto& [name, fields] : in.structs) {
    for (const auto& field : fields) {
      if (!complete(field.second.type)) return &name;
    }
  }
  return nullptr;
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
  if (const auto* name = first_incomplete(*decoded)) {
    return schema_error("the schema is corrupt: '" + printable(*name) + "' has an invalid type");
  }
  return decoded;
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
      return "double";
    case type_kind::text:
      return "string";
    case type_kind::bytes:
      return "bytes";
    case type_kind::optional:
      return "optional<" + name_of(type.element.front()) + ">";
    case type_kind::list:
      return "list<" + name_of(type.element.front()) + ">";
    case type_kind::map:
      return "map<" + name_of(type.element.front()) + ">";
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
