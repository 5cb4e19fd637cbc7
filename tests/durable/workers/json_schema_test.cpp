// The JSON Schemas of a worker's untyped values.
#include "durable/encoding/json_schema.hpp"

#include <catch2/catch.hpp>

#include "durable/encoding/openapi.hpp"
#include "tests/durable/workers/worker_shard.hpp"

namespace troupe::durable::worker_test {

TEST_CASE("a JSON Schema is rewritten for OpenAPI 3.0") {
  const auto [source, expected] = GENERATE(table<std::string, std::string>({
      {R"({"type":"string","const":"a","default":"a"})", R"({"type":"string","enum":["a"]})"},
      {R"({"anyOf":[{"type":"integer","exclusiveMinimum":0},{"type":"null"}]})",
       R"({"type":"integer","minimum":0,"exclusiveMinimum":true,"nullable":true})"},
      {R"({"type":"array","prefixItems":[{"type":"integer"},{"type":"string"}],"maxItems":2})",
       R"({"type":"array","items":{"anyOf":[{"type":"integer"},{"type":"string"}]},"maxItems":2})"},
      {R"({"type":"object","properties":{"const":true},"additionalProperties":{"type":"array"}})",
       R"({"type":"object","properties":{"const":{}},
           "additionalProperties":{"type":"array","items":{}}})"},
      {R"({"$ref":"https://example.com/a"})", "{}"},
      {R"({"type":"object","properties":7,"anyOf":{},"oneOf":[3]})", R"({"type":"object"})"},
      {"[1]", "{}"},
  }));
  auto components = json::object();
  CHECK(to_openapi_schema(json::parse(source), "A", components) == json::parse(expected));
  CHECK(components.empty());
}

TEST_CASE("a registration's JSON Schemas reach OpenAPI, but are no part of its schema") {
  auto described = described_app();
  described["actors"]["Log"]["handlers"]["count"]["result"] = {{"list", "json"}};
  const auto plain = registered(described);
  described["json_schemas"]["Log.count"] = json::parse(R"({"$ref":"#/$defs/A[b]","$defs":{
    "A[b]":{"type":"array","items":{"$ref":"#/$defs/A[b]"}}}})");
  const auto app = registered(described);
  CHECK(app->encoded_schema == plain->encoded_schema);

  const auto all = json::parse(openapi_document(app->schema, {.json_schemas = app->json_schemas}));
  const auto& ok =
      all.at("paths").at("/actors/v1/logs/Log/{key}/count")["post"]["responses"]["200"];
  const auto reference = component_reference("Log.count-A_b_");
  CHECK(ok.at("content").at("application/json").at("schema").at("items") == reference);
  CHECK(all.at("components").at("schemas").at("Log.count-A_b_").at("items") == reference);
}

}  // namespace troupe::durable::worker_test
