#include "durable/encoding/openapi.hpp"

#include <nlohmann/json.hpp>

#include "durable/encoding/json.hpp"

namespace troupe::durable {

namespace {

using document = nlohmann::json;

/// Wire names have no '.', so this cannot collide with a struct.
constexpr const char* error_component = "troupe.Error";

document component_reference(const std::string& name) {
  return {{"$ref", "#/components/schemas/" + name}};
}

document integer_schema(const schema_type& type) {
  const bool is_signed = type.kind == type_kind::signed_integer;
  const auto value_bits = type.bits - (is_signed ? 1 : 0);
  document described = {{"type", "integer"}};
  if (value_bits < 64) described["format"] = value_bits < 32 ? "int32" : "int64";
  if (!is_signed) described["minimum"] = 0;
  // Tools read numbers as doubles, which cannot hold the 64-bit limits.
  if (type.bits < 64) {
    described["maximum"] = (std::int64_t{1} << value_bits) - 1;
    if (is_signed) described["minimum"] = -(std::int64_t{1} << value_bits);
  }
  if (!type.unit.empty()) described["description"] = "In " + type.unit + ".";
  return described;
}

document type_schema(const schema_type& type) {
  switch (type.kind) {
    case type_kind::nothing:
      return {{"nullable", true}, {"description", "Always null."}};
    case type_kind::boolean:
      return {{"type", "boolean"}};
    case type_kind::signed_integer:
    case type_kind::unsigned_integer:
      return integer_schema(type);
    case type_kind::real:
      return {{"type", "number"}, {"format", "double"}};
    case type_kind::text:
      return {{"type", "string"}};
    case type_kind::bytes:
      return {{"type", "string"}, {"format", "byte"}};
    case type_kind::optional: {
      auto inner = type_schema(type.element.front());
      // OpenAPI 3.0 ignores the siblings of a reference.
      if (inner.contains("$ref")) inner = {{"allOf", document::array({inner})}};
      inner["nullable"] = true;
      return inner;
    }
    case type_kind::list:
      return {{"type", "array"}, {"items", type_schema(type.element.front())}};
    case type_kind::map:
      return {{"type", "object"}, {"additionalProperties", type_schema(type.element.front())}};
    case type_kind::structure:
      break;
  }
  return component_reference(type.name);
}

document struct_schema(const schema& active, const by_name<schema_field>& fields) {
  auto properties = document::object();
  for (const auto& [name, field] : fields) {
    if (field.is_retired) continue;
    auto& property = properties[name] = type_schema(field.type);
    if (field.type.kind > type_kind::text) continue;  // generators differ on other defaults
    const auto text = value_to_json(active, field.type, field.default_value.view());
    if (text && *text != "null") property["default"] = document::parse(*text);
  }
  return {{"type", "object"}, {"additionalProperties", false}, {"properties", properties}};
}

document object_with(const document& properties) {
  auto required = document::array();
  for (const auto& property : properties.items()) required.push_back(property.key());
  return {{"type", "object"}, {"required", required}, {"properties", properties}};
}

document json_content(const document& body) {
  return {{"application/json", {{"schema", body}}}};
}

document responses_with(const std::string& description, const document& body) {
  return {{"200", {{"description", description}, {"content", json_content(body)}}},
          {"default",
           {{"description", "An error. A rejection by the handler has status 422."},
            {"content", json_content(component_reference(error_component))}}}};
}

document parameter(const std::string& name, const std::string& in, const std::string& description,
                   const document& type) {
  return {{"name", name},
          {"in", in},
          {"required", in == "path"},
          {"description", description},
          {"schema", type}};
}

document key_parameter() {
  return parameter("key", "path", "The actor's key: 1 to 256 bytes of UTF-8.",
                   {{"type", "string"}});
}

document call_operation(const std::string& actor, const std::string& name,
                        const schema_handler& handler) {
  auto parameters = document::array({key_parameter()});
  if (!handler.is_query) {
    parameters.push_back(parameter("Idempotency-Key", "header",
                                   "A repeat with the same key returns the first response.",
                                   {{"type", "string"}}));
  }
  auto responses = responses_with("The handler's result.", type_schema(handler.result));
  responses["200"]["headers"]["Troupe-Cursor"] = {
      {"description", "The position from which to watch for later events."},
      {"schema", {{"type", "string"}}}};
  return {{"operationId", actor + "_" + name},
          {"tags", document::array({actor})},
          {"summary", (handler.is_query ? "Query " : "Command ") + name},
          {"parameters", parameters},
          {"requestBody", {{"content", json_content(type_schema(handler.message))}}},
          {"responses", responses}};
}

document events_operation(const std::string& actor, const schema_type& event) {
  const document text = {{"type", "string"}};
  const auto range = [](int minimum, int maximum) {
    return document{{"type", "integer"}, {"minimum", minimum}, {"maximum", maximum}};
  };
  const auto entry = object_with({{"value", type_schema(event)}, {"cursor", text}});
  const auto page =
      object_with({{"events", {{"type", "array"}, {"items", entry}}}, {"cursor", text}});
  return {{"operationId", actor + "_poll_events"},
          {"tags", document::array({actor})},
          {"summary", "Wait for the events after a cursor"},
          {"parameters",
           document::array(
               {key_parameter(),
                parameter("cursor", "query", "Without it, the current cursor is returned at once.",
                          text),
                parameter("wait_ms", "query", "How long to wait for an event.", range(0, 60'000)),
                parameter("limit", "query", "The most events to return.", range(1, 1000))})},
          {"responses", responses_with("The events, and the cursor for the next poll.", page)}};
}

/// Adds the structs that clients can see in this type.
void add_components(const schema& active, const schema_type& type, document& components) {
  for (const auto& element : type.element) add_components(active, element, components);
  if (type.kind != type_kind::structure || components.contains(type.name)) return;
  const auto& fields = active.structs.at(type.name);
  components[type.name] = struct_schema(active, fields);
  for (const auto& [name, field] : fields) {
    if (!field.is_retired) add_components(active, field.type, components);
  }
}

/// `a_b` of type `c` and `b` of type `c_a` would otherwise share an ID.
void make_operation_ids_unique(document& paths) {
  by_name<int> uses;
  for (auto& path : paths) {
    for (auto& operation : path) {
      const auto id = operation["operationId"].get<std::string>();
      if (const auto count = ++uses[id]; count > 1) {
        operation["operationId"] = id + "-" + std::to_string(count);
      }
    }
  }
}

}  // namespace

std::string openapi_document(const schema& active) {
  auto paths = document::object();
  auto components = document::object();
  components[error_component] = object_with({{"code", {{"type", "string"}}},
                                             {"message", {{"type", "string"}}},
                                             {"retriable", {{"type", "boolean"}}}});
  for (const auto& [type, actor] : active.actors) {
    const auto prefix = "/actors/v1/" + active.app + "/" + type + "/{key}/";
    for (const auto& [name, handler] : actor.handlers) {
      if (!handler.is_public) continue;
      paths[prefix + name]["post"] = call_operation(type, name, handler);
      add_components(active, handler.message, components);
      add_components(active, handler.result, components);
    }
    if (actor.event.kind == type_kind::nothing) continue;
    paths[prefix + "events"]["get"] = events_operation(type, actor.event);
    add_components(active, actor.event, components);
  }
  make_operation_ids_unique(paths);

  document all;
  all["openapi"] = "3.0.3";
  all["info"] = {{"title", active.app}, {"version", std::to_string(active.version)}};
  all["paths"] = std::move(paths);
  all["components"]["schemas"] = std::move(components);
  all["components"]["securitySchemes"]["token"] = {{"type", "http"}, {"scheme", "bearer"}};
  // The empty requirement: a cluster may run without accounts.
  all["security"] = document::array({document::object(), {{"token", document::array()}}});
  return all.dump(2, ' ', false, document::error_handler_t::replace);
}

}  // namespace troupe::durable
