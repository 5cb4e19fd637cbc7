// Which `json` values an earlier version's JSON Schema describes completely.
#include "durable/encoding/json_shapes.hpp"

#include <catch2/catch.hpp>

#include "durable/encoding/value_writer.hpp"

namespace troupe::durable {
namespace {

/// The value is the only element of a list.
bool fits_shape(const char* shape, const char* value) {
  const schema worker{};
  const by_name<std::string> texts{{"place", shape}};
  schema_type list{.kind = type_kind::list};
  list.element.push_back({.kind = type_kind::text, .unit = std::string(json_unit)});
  value_writer out;
  out.array(1);
  out.text(value);
  return json_shapes(worker, texts).fits("place", list, std::move(out).take());
}

}  // namespace

TEST_CASE("a json value fits a union only if one alternative describes all of it") {
  const auto* const shape =
      R"({"anyOf":[{"$ref":"#/$defs/Card"}, {"type":"null"}, {"enum":["cash"]},
    {"type":"object","properties":{"code":{},"cents":{},"discount":{}},"required":["code"]},
    {"type":"array","prefixItems":[{"type":"integer"}],"items":{"$ref":"#"}}],
    "$defs":{"Card":{"type":"object","required":["kind"],"properties":{
      "kind":{"const":"card","default":"card"}, "cents":{"type":"integer"},
      "notes":{"properties":{},"additionalProperties":{"type":["string","null"]}}}}}})";
  for (const auto* const value :
       {"null", R"("cash")", R"({"cents":"5"})", R"({"kind":"card","notes":{"any":"x"}})",
        R"({"code":{"any":1},"discount":4})", R"([1,{"cents":5}])"}) {
    CAPTURE(value);
    CHECK(fits_shape(shape, value));
  }
  for (const auto* const value : {R"("gold")", R"({"cents":5,"discount":4})", R"({"kind":"bank"})",
                                  R"({"notes":{"any":{}}})", R"([1,{"new":5}])", "[{}]"}) {
    CAPTURE(value);
    CHECK_FALSE(fits_shape(shape, value));
  }
}

TEST_CASE("a deep value fits a recursive union whose tag is its last member") {
  const auto* const shape = R"({"oneOf":[{"type":"integer"},
    {"properties":{"arg":{"$ref":"#"},"op":{"const":"abs"}}},
    {"properties":{"arg":{"$ref":"#"},"op":{"const":"neg"}}}]})";
  nlohmann::json value = 1;
  for (int i = 0; i < 20; ++i) value = {{"arg", value}, {"op", "neg"}};
  CHECK(fits_shape(shape, value.dump().c_str()));
}

TEST_CASE("a short value fits the last alternative of a wide union") {
  nlohmann::json shape;
  for (int i = 300; i > 0; --i) shape["anyOf"].push_back({{"const", i}});
  CHECK(fits_shape(shape.dump().c_str(), "1"));
}

TEST_CASE("a json value may lack the optional members that Zod lists as required") {
  // z.record(z.enum(["a", "b"]), z.string().optional())
  CHECK(fits_shape(R"({"additionalProperties":{"type":"string"},"required":["a","b"]})",
                   R"({"a":"x"})"));
  // z.object({ a: z.string().default("x").nullable() })
  const auto* const shape = R"({"required":["a"],
    "properties":{"a":{"anyOf":[{"default":"x","type":"string"},{"type":"null"}]}}})";
  CHECK(fits_shape(shape, "{}"));
}

TEST_CASE("the check of a json value ends for a malformed or cyclic schema") {
  CHECK(fits_shape(R"({"$ref":"#/missing"})", "{}"));
  CHECK(fits_shape(R"({"required":[1]})", "{}"));
  CHECK_FALSE(fits_shape(R"({"anyOf":[{"$ref":"#"},{"$ref":"#"}]})", "{}"));
}

}  // namespace troupe::durable
