#include <cmath>
#include <limits>
#include <nlohmann/json.hpp>
#include <random>

#include "durable/encoding/json.hpp"
#include "durable/encoding/openapi.hpp"
#include "durable/encoding/row_type.hpp"
#include "tests/durable/typed/samples.hpp"

// An enum field whose default has no name is one of the cases.
// NOLINTBEGIN(bugprone-invalid-enum-default-initialization)
namespace typed_tests::field_types {

using namespace std::string_literals;
constexpr auto invalid = error_code::invalid_argument;

enum class phase : std::int8_t { lost = -1, pending, reserved };
TROUPE_ENUM(phase, lost, pending, reserved)

struct assorted {
  enum size { small = 1, large };
  friend TROUPE_ENUM(size, small, large);

  float ratio = 0;
  phase now = phase::pending;
  size fit{};
  std::array<std::uint8_t, 2> pair{};
  std::set<int, std::greater<>> numbers;
  std::set<std::string> words;
  std::map<std::int64_t, bool> by_id;
  std::map<phase, int> by_phase;
  std::variant<std::monostate, point, std::string> either;
  std::optional<phase> before;
  TROUPE_FIELDS(assorted, ratio, now, fit, pair, numbers, words, by_id, by_phase, either, before)
};

assorted filled_assorted() {
  return {0.1F,
          phase::reserved,
          {},
          {1, 2},
          {200, -1, 3},
          {"b", "aa"},
          {{10, true}, {9, false}, {-2, true}},
          {{phase::lost, 1}},
          point{2, 0},
          phase::lost};
}

template <class T>
std::string json_of(const T& value, int64_form wide = int64_form::number) {
  const auto [all, type] = describe_type<T>();
  return value_to_json(all, type, encode_value(value), json_output_bytes_max, wide).value();
}

template <class T>
troupe::outcome<std::string> from_json(std::string_view text) {
  const auto [all, type] = describe_type<T>();
  return value_from_json(all, type, text);
}

/// An app whose one handler takes and returns a T.
template <class T>
schema echo_schema() {
  auto [all, type] = describe_type<T>();
  all.app = "a";
  all.actors["echo"].handlers["say"] = {type, type, true, false};
  return all;
}

TEST_CASE("floats, arrays, sets, integer maps, variants and named enums have fixed bytes") {
  CHECK(encode_value(0.5F) == "\xca\x3f\0\0\0"s);
  CHECK(encode_value(-std::nanf("1")) == "\xca\x7f\xc0\0\0"s);
  CHECK(encode_value(phase::reserved) == "\x01");
  const auto value = filled_assorted();
  CHECK(encode_value(value.pair) == "\x92\x01\x02");
  CHECK(encode_value(value.numbers) == "\x93\xff\x03\xcc\xc8");
  CHECK(encode_value(value.by_id) == "\x83\xfe\xc3\x09\xc2\x0a\xc3");
  CHECK(encode_value(value.either) == "\x81\xa5point\x81\xa1x\x02");
  CHECK(encode_value(assorted{}) == encoded_defaults);
  const auto decoded = decode_value<assorted>(encode_value(value)).value();
  CHECK(decoded.numbers == value.numbers);
  CHECK(encode_value(decoded) == encode_value(value));
}

TEST_CASE("JSON in any order gives the bytes of the equal set, map, variant or enum") {
  const auto text = json_of(filled_assorted());
  CHECK(text == R"({"before":"lost","by_id":{"-2":true,"9":false,"10":true},"by_phase":{"lost":1},)"
                R"("either":{"point":{"x":2,"y":0}},"fit":0,"now":"reserved","numbers":[-1,3,200],)"
                R"("pair":[1,2],"ratio":0.1,"words":["aa","b"]})");
  CHECK(from_json<assorted>(text).value() == encode_value(filled_assorted()));
  CHECK(from_json<assorted>(json_of(assorted{})).value() == encoded_defaults);
  CHECK(from_json<phase>("1").value() == encode_value(phase::reserved));
  using nested = std::set<std::vector<int>>;
  CHECK(from_json<nested>("[[1,2],[3],[]]").value() == encode_value(nested{{3}, {}, {1, 2}}));
  for (const float value : {std::numeric_limits<float>::max(), 7.038531e-26F, 1e-45F, -0.0F}) {
    CHECK(from_json<float>(json_of(value)).value() == encode_value(value));
  }
}

TEST_CASE("a bad float, array, set, key, variant or enum is rejected by the field's name") {
  for (const auto& [text, message] : std::map<std::string, std::string>{
           {R"({"ratio":1e39})", "'ratio' must be a number from"},
           {R"({"now":"paid"})", "'now' must be one of: lost, pending, reserved"},
           {R"({"now":2})", "'now' must be one of"},
           {R"({"fit":"huge"})", "'fit' must be one of: small, large"},
           {R"({"pair":[1]})", "'pair' must have 2 elements, not 1"},
           {R"({"words":["a","a"]})", "'words' has an element twice"},
           {R"({"by_id":{"01":true}})", "'by_id.01.(key)' must be an integer"},
           {R"({"by_id":{"1":1}})", "'by_id.1' must be true or false"},
           {R"({"by_phase":{"5":1}})", "'by_phase.(key)' must be one of"},
           {R"({"by_phase":{"0":1,"pending":1}})", "'by_phase' has a key twice"},
           {R"({"either":{}})", "'either' must have exactly one of the members: monostate, point"},
           {R"({"either":{"line":1}})", "'either.line' is unknown"},
           {R"({"either":{"point":{"z":1}}})", "'either.point.z' is unknown"}}) {
    CHECK(has(from_json<assorted>(text), invalid, message));
  }
  CHECK(has(decode_value<std::array<int, 1>>("\x92\x01\x02"), invalid, "must have 1 elements"));
}

TEST_CASE("corrupt sets, maps and variants that pass the schema check can be decoded") {
  const auto [all, type] = describe_type<assorted>();
  std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed)
  const auto valid = encode_value(filled_assorted());
  int accepted = 0;
  for (int round = 0; round < 2000; ++round) {
    auto bytes = valid;
    const auto at = random() % bytes.size();
    bytes[at] = static_cast<char>(random());
    const bool is_decoded = decode_value<assorted>(bytes).has_value();
    if (check_value(all, type, bytes).code != error_code::ok) continue;
    ++accepted;
    REQUIRE(is_decoded);
    REQUIRE(value_to_json(all, type, bytes));
  }
  CHECK(accepted > 50);
}

TEST_CASE("a small message cannot stand for many large arrays") {
  const auto [all, type] = describe_type<std::vector<std::optional<std::array<int, 4096>>>>();
  CHECK(check_value(all, type, "\xdc\x01\x01" + std::string(257, '\xc0')).code == error_code::ok);
  CHECK(has(check_value(all, type, "\xdc\x10\x01" + std::string(4097, '\xc0')), invalid,
            "elements of arrays"));
}

TEST_CASE("a 64-bit integer may be a decimal string, and is written as one on request") {
  const auto text = json_of(filled(), int64_form::string);
  CHECK_THAT(text,
             Catch::Contains(R"("high":"18446744073709551615","low":"-9223372036854775808")"));
  CHECK_THAT(text, Catch::Contains(R"("tiny":-128)"));
  CHECK(from_json<everything>(text).value() == encode_value(filled()));
  for (const auto* bad : {R"("")", R"("-")", R"("-0")", R"("1x")", R"(" 1")", R"("1e3")",
                          R"("9223372036854775808")", R"("-9223372036854775809")"}) {
    CHECK(has(from_json<std::int64_t>(bad), invalid, "must be an integer"));
  }
  CHECK_FALSE(from_json<std::uint64_t>(R"("18446744073709551616")"));
}

struct row_v1 {
  std::int8_t now = 0;
  std::variant<int, point> either;
  TROUPE_NAMED_FIELDS(row_v1, "row", "now", now, "either", either)
};

struct row_v2 {
  phase now = phase::pending;
  std::variant<int, std::vector<row_v2>, point> either;
  TROUPE_NAMED_FIELDS(row_v2, "row", "now", now, "either", either)
};

TEST_CASE("a new version may add names to an enum and alternatives to a variant") {
  const auto old_schema = echo_schema<row_v1>();
  auto new_schema = echo_schema<row_v2>();
  CHECK(has(check_compatible(old_schema, new_schema), invalid,
            "alternative list of field row.either is present"));
  new_schema.version = 2;
  CHECK(check_compatible(old_schema, new_schema).code == error_code::ok);
  CHECK(encode_value(row_v1{1, point{}}) == encode_value(row_v2{phase::reserved, point{}}));

  auto renamed = new_schema;
  renamed.version = 3;
  renamed.structs["row"]["now"].type.names[1] = "held";
  CHECK(has(check_compatible(new_schema, renamed), invalid,
            "value 1 of field row.now is 'reserved' in the stored version 2 but 'held'"));

  const row_type first(type_of<row_v1>());
  const row_type second(type_of<row_v2>());
  CHECK_FALSE(row_type_difference(first.structs, "a", second.structs, "b"));
  CHECK(row_type_difference(second.structs, "b", first.structs, "a"));
}

TEST_CASE("a schema keeps the new field types, and reports that they need feature level 3") {
  const auto described = echo_schema<assorted>();
  CHECK(encode_schema(decode_schema(encode_schema(described)).value()) == encode_schema(described));
  CHECK(level_3_feature_of(described) == "the type of field assorted.before");
  CHECK_FALSE(level_3_feature_of(echo_schema<everything>()));
  CHECK(encode_value(schema_type_of(type_of<std::map<std::uint8_t, std::array<bool, 2>>>())) ==
        "\x83\xa7"
        "element\x91\x83\xa7"
        "element\x91\x81\xa4kind\x01\xa4kind\x08\xa6length\x02\xa3key\x91\x82\xa4"
        "bits\x08\xa4kind\x03\xa4kind\x09");
}

TEST_CASE("the OpenAPI document describes the new field types, and null only in responses") {
  auto described = echo_schema<assorted>();
  described.actors["echo"].is_workflow = true;
  auto document = nlohmann::json::parse(openapi_document(described));
  auto& fields = document["components"]["schemas"]["assorted"]["properties"];
  CHECK(fields["now"].dump() ==
        R"({"default":"pending","enum":["lost","pending","reserved"],"type":"string"})");
  CHECK_FALSE(fields["fit"].contains("default"));
  CHECK(fields["before"]["enum"].back().is_null());
  CHECK(fields["pair"]["minItems"] == 2);
  CHECK(fields["words"]["uniqueItems"] == true);
  CHECK(fields["either"]["properties"]["point"]["$ref"] == "#/components/schemas/point");
  CHECK(fields["ratio"]["nullable"] == true);
  auto& request = document["components"]["schemas"]["assorted-input"]["properties"];
  CHECK(request["ratio"]["format"] == "float");
  CHECK_FALSE(request["ratio"].contains("nullable"));
  CHECK(document["paths"]["/actors/v1/a/echo/{key}/say"]["post"]["x-troupe-workflow"] == true);
}

TEST_CASE("the OpenAPI document can have a base path, and strings for 64-bit integers") {
  auto plain = nlohmann::json::parse(openapi_document(echo_schema<everything>()));
  CHECK(plain["components"]["schemas"]["everything"]["properties"]["high"]["format"] == "int64");
  CHECK_FALSE(plain.contains("servers"));
  auto document = nlohmann::json::parse(
      openapi_document(echo_schema<everything>(), {"/nacos", int64_form::string}));
  CHECK(document["servers"].dump() == R"([{"url":"/nacos"}])");
  auto& high = document["components"]["schemas"]["everything"]["properties"]["high"];
  CHECK(high["type"] == "string");
  CHECK(high["default"] == "0");
  auto& form = document["paths"]["/actors/v1/a/echo/{key}/say"]["post"]["parameters"].back();
  CHECK(form["name"] == "int64");
  CHECK(form["required"] == true);
}

using change = std::function<void(schema&)>;

schema schema_with_options() {
  auto described = echo_schema<assorted>();
  auto& actor = described.actors["echo"];
  actor.state = actor.handlers["say"].message;
  actor.indexes = {"now", "before"};
  described.starts = {{"echo", "k", "say", troupe::raft::bytes("\x80")}};
  return described;
}

TEST_CASE("only a new version may change options, and none may change is_workflow") {
  const auto stored = schema_with_options();
  for (const auto& [message, apply] : std::map<std::string, change>{
           {"indexes of echo is [now, before] in the stored version 1 but []",
            [](schema& s) { s.actors["echo"].indexes.clear(); }},
           {"the expiry of echo is unset", [](schema& s) { s.actors["echo"].expiry_ms = 5; }},
           {"workflow_retention is 604800000 ms", [](schema& s) { s.workflow_retention_ms = 5; }},
           {"start 1 is say for echo/k in the stored version 1 but missing",
            [](schema& s) { s.starts.clear(); }},
           {"but has another message", [](schema& s) { s.starts[0].message = {}; }}}) {
    auto changed = stored;
    apply(changed);
    CHECK(has(check_compatible(stored, changed), invalid, message));
    changed.version = 2;
    CHECK(check_compatible(stored, changed).code == error_code::ok);
  }
  auto changed = stored;
  changed.version = 2;
  changed.actors["echo"].is_workflow = true;
  CHECK(has(check_compatible(stored, changed), invalid, "echo is no workflow"));
}

schema_field struct_field(const std::string& name) {
  return {{.kind = type_kind::structure, .name = name}, troupe::raft::bytes("\x80")};
}

TEST_CASE("a schema with an invalid option, name, type or default is rejected by name") {
  REQUIRE(decode_schema(encode_schema(schema_with_options())));
  const auto indexes = [](const std::vector<std::string>& names) {
    return [names](schema& s) { s.actors["echo"].indexes = names; };
  };
  for (const auto& [message, apply] : std::map<std::string, change>{
           {"has 5 indexes", indexes({"a", "b", "c", "d", "e"})},
           {"index 'z' of echo is not one of its fields", indexes({"z"})},
           {"index 'now' of echo is listed twice", indexes({"now", "now"})},
           {"index 'words' of echo has the type set<string>", indexes({"words"})},
           {"the expiry of echo is -1 ms", [](schema& s) { s.actors["echo"].expiry_ms -= 1; }},
           {"has an unknown actor type", [](schema& s) { s.starts[0].type = "z"; }},
           {"the start 'z' of echo/k has no handler", [](schema& s) { s.starts[0].name = "z"; }},
           {"needs a key", [](schema& s) { s.starts[0].key.clear(); }},
           {"has an invalid message", [](schema& s) { s.starts[0].message = {}; }},
           {"actor type 'a/b' has an invalid name", [](schema& s) { s.actors["a/b"] = {}; }},
           {"struct 'a b' has an invalid name", [](schema& s) { s.structs["a b"] = {}; }},
           {"field point.x has an invalid type",
            [](schema& s) { s.structs["point"]["x"].type.kind = type_kind::variant; }},
           {"value '7' of field point.x has an invalid name",
            [](schema& s) { s.structs["point"]["x"].type.names[1] = "7"; }},
           {"field point.x has an invalid default",
            [](schema& s) { s.structs["point"]["x"].default_value = troupe::raft::bytes("\xc0"); }},
           {"struct 'point' contains itself",
            [](schema& s) { s.structs["point"]["z"] = struct_field("point"); }},
           {"is nested too deeply", [](schema& s) {
              for (int i = 0; i < 1000; ++i) {
                s.structs["s" + std::to_string(i + 1)]["f"] = struct_field("s" + std::to_string(i));
              }
              s.structs["s0"] = {};
            }}}) {
    auto changed = schema_with_options();
    apply(changed);
    CHECK(has(decode_schema(encode_schema(changed)), invalid, message));
  }
}

}  // namespace typed_tests::field_types
// NOLINTEND(bugprone-invalid-enum-default-initialization)
