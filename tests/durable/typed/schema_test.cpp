#include <nlohmann/json.hpp>

#include "durable/encoding/openapi.hpp"
#include "examples/shop/shop.hpp"
#include "tests/durable/typed/samples.hpp"

namespace typed_tests::schemas {

schema shop_schema(std::uint32_t version = 1) {
  auto described = shop().definition().value()->schema;
  described.version = version;
  return described;
}

struct holder {
  everything all;
  TROUPE_FIELDS(holder, all)
  using api = troupe::list<everything, tree>;
  using event = point;
  std::optional<point> on(troupe::context&, const everything&) { return {}; }
  void on(const troupe::context&, const tree&) const {}
};

struct tiny {
  int n = 1;
  TROUPE_FIELDS(tiny, n)
};

TEST_CASE("a schema has fixed bytes, survives encoding, and is rejected if a type is incomplete") {
  using namespace std::string_literals;
  CHECK(encode_schema(troupe::app("a").actors<tiny>().definition().value()->schema) ==
        "\x83\xa6"
        "actors\x81\xa4tiny\x81\xa5state\x82\xa4kind\x0a\xa4name\xa4tiny"
        "\xa3"
        "app\xa1"
        "a"
        "\xa7structs\x81\xa4tiny\x81\xa1n\x82\xad"
        "default_value\xc4\x01\x01"
        "\xa4type\x82\xa4"
        "bits\x20\xa4kind\x02"s);

  auto described = shop_schema();
  CHECK(encode_schema(decode_schema(encode_schema(described)).value()) == encode_schema(described));
  described.structs.erase("held");
  CHECK(has(decode_schema(encode_schema(described)), error_code::invalid_argument, "corrupt"));
}

TEST_CASE("clients can find only public handlers, and the error lists them") {
  const auto active = shop_schema();
  CHECK(find_public_handler(active, "stock", "show").value()->is_query);
  CHECK_FALSE(find_public_handler(active, "stock", "restock").value()->is_query);
  CHECK(has(find_public_handler(active, "stock", "reserve"), error_code::invalid_argument,
            "'reserve' is internal; in version 1, the api of stock is: restock, show"));
  CHECK(has(find_public_handler(active, "cart", "show"), error_code::invalid_argument,
            "'cart' is unknown; in version 1, the types of shop are: order, stock"));
}

using change = std::function<void(schema&)>;

TEST_CASE("an addition to a schema needs a new version, which can be rolled back") {
  CHECK(check_compatible(shop_schema(), shop_schema()).code == error_code::ok);
  for (const auto& [name, apply] : std::map<std::string, change>{
           {"field stock.sold", [](schema& s) { s.structs["stock"]["sold"] = {}; }},
           {"field stock.free", [](schema& s) { s.structs["stock"]["free"].is_retired = true; }},
           {"actor type cart", [](schema& s) { s.actors["cart"] = {}; }},
           {"effect refund", [](schema& s) { s.effects["refund"] = {}; }},
           {"handler stock.pay", [](schema& s) { s.actors["stock"].handlers["pay"] = {}; }},
           {"event of stock", [](schema& s) { s.actors["stock"].event.kind = type_kind::text; }},
           {"handler stock.reserve",
            [](schema& s) { s.actors["stock"].handlers["reserve"].is_public = true; }}}) {
    auto changed = shop_schema();
    apply(changed);
    CHECK(has(check_compatible(shop_schema(), changed), error_code::invalid_argument, name));
    changed.version = 2;
    CHECK(check_compatible(shop_schema(), changed).code == error_code::ok);
    CHECK(check_compatible(changed, shop_schema()).code == error_code::ok);
  }
}

TEST_CASE("no version may remove or change part of a schema") {
  for (const auto& [message, apply] : std::map<std::string, change>{
           {"field stock.free is present", [](schema& s) { s.structs["stock"].erase("free"); }},
           {"field stock.free is int32 in the stored version 1 but int64",
            [](schema& s) { s.structs["stock"]["free"].type.bits = 64; }},
           {"but int32 in ms", [](schema& s) { s.structs["stock"]["free"].type.unit = "ms"; }},
           {"the default of field stock.free",
            [](schema& s) { s.structs["stock"]["free"].default_value = troupe::raft::bytes("1"); }},
           {"actor type order", [](schema& s) { s.actors.erase("order"); }},
           {"effect receipt", [](schema& s) { s.effects.clear(); }},
           {"the event of order", [](schema& s) { s.actors["order"].event = {}; }},
           {"handler order.expire", [](schema& s) { s.actors["order"].handlers.erase("expire"); }},
           {"the result of handler order.pay",
            [](schema& s) { s.actors["order"].handlers["pay"].result = {}; }},
           {"handler order.show is a query",
            [](schema& s) { s.actors["order"].handlers["show"].is_query = false; }}}) {
    for (const std::uint32_t version : {1U, 2U}) {
      auto changed = shop_schema(version);
      apply(changed);
      CHECK(has(check_compatible(shop_schema(), changed), error_code::invalid_argument, message));
    }
  }
}

TEST_CASE("the OpenAPI document has the public handlers and events, and nothing internal") {
  auto document = nlohmann::json::parse(openapi_document(shop_schema()));
  std::vector<std::string> operations;
  for (const auto& path : document["paths"]) {
    for (const auto& operation : path) operations.push_back(operation["operationId"]);
  }
  CHECK(operations == std::vector<std::string>{"order_list_actors", "order_poll_events",
                                               "order_pay", "order_place", "order_show",
                                               "stock_list_actors", "stock_restock", "stock_show"});
  CHECK(document["paths"]["/actors/v1/shop/order/{key}/place"]["post"]["requestBody"]["content"]
                ["application/json"]["schema"]["$ref"] == "#/components/schemas/place");
  CHECK(document["components"]["schemas"].contains("status"));
  CHECK_FALSE(document["components"]["schemas"].contains("held"));
  CHECK_FALSE(document["components"]["schemas"].contains("order"));
}

TEST_CASE("the OpenAPI document's list operation has a parameter for each indexed field") {
  auto described = shop_schema();
  described.structs["order"]["limit"] = {schema_type_of(type_of<std::optional<bool>>()), {}};
  described.actors["order"].indexes = {"phase", "limit"};
  auto document = nlohmann::json::parse(openapi_document(described));
  std::map<std::string, std::string> schemas;
  for (const auto& parameter : document["paths"]["/actors/v1/shop/order"]["get"]["parameters"]) {
    CHECK(schemas.emplace(parameter["name"].get<std::string>(), parameter["schema"].dump()).second);
  }
  for (const auto* name : {"prefix", "from", "phase"}) {
    CHECK(schemas[name] == R"({"type":"string"})");
  }
  CHECK(schemas["limit"] == R"({"format":"int32","maximum":1000,"minimum":1,"type":"integer"})");
  CHECK(schemas["states"] == R"({"type":"boolean"})");
  CHECK(schemas["where.limit"] == R"({"type":"boolean"})");
  CHECK(schemas["unset"] == R"({"enum":["limit"],"type":"string"})");
  CHECK_FALSE(schemas.contains("item"));
}

TEST_CASE("the OpenAPI document locates the times in tables and in a workflow's effects") {
  auto described = shop_schema();
  const schema_type time{.unit = "ms since 1970"};
  const schema_type visit{.kind = type_kind::structure, .name = "visit"};
  described.structs["visit"]["at"].type = time;
  described.effects["pack"].result = visit;
  auto& tables = described.actors["order"].tables;
  tables["seen"] = {.kind = type_kind::map, .element = {time}};
  tables["visits"] = {.kind = type_kind::map, .element = {visit}};
  described.actors["stock"].is_workflow = true;
  auto paths = nlohmann::json::parse(openapi_document(described))["paths"];
  auto& orders = paths["/actors/v1/shop/order"]["get"];
  auto& runs = paths["/actors/v1/shop/stock"]["get"];
  CHECK(orders["x-troupe-table-times"].dump() ==
        R"([{"seen":["time"],"visits":[1]},{"at":"time"}])");
  CHECK(runs["x-troupe-effect-times"].dump() == R"([{"pack.result":1},{"at":"time"}])");
  CHECK_FALSE(orders.contains("x-troupe-effect-times"));
  CHECK_FALSE(runs.contains("x-troupe-table-times"));
}

TEST_CASE("the OpenAPI document describes each field type, and its references resolve") {
  const auto defined = troupe::app("all").actors<holder>().definition();
  auto document = nlohmann::json::parse(openapi_document(defined.value()->schema));
  const auto leaves = document.flatten();
  for (const auto& leaf : leaves.items()) {
    if (!leaf.key().ends_with("$ref")) continue;
    CHECK(
        document.contains(nlohmann::json::json_pointer(leaf.value().get<std::string>().substr(1))));
  }
  auto& fields = document["components"]["schemas"]["everything"]["properties"];
  CHECK(fields["tiny"].dump() ==
        R"({"default":0,"format":"int32","maximum":127,"minimum":-128,"type":"integer"})");
  CHECK(fields["wait"]["description"] == "In s.");
  CHECK(fields["blob"]["format"] == "byte");
  CHECK(fields["maybe"]["nullable"] == true);
  CHECK(fields["counts"]["additionalProperties"]["type"] == "integer");
  CHECK(fields["path"]["items"]["$ref"] == "#/components/schemas/point");
}

}  // namespace typed_tests::schemas
