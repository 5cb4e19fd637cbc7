#include <cmath>
#include <nlohmann/json.hpp>
#include <random>

#include "durable/encoding/json.hpp"
#include "tests/durable/typed/samples.hpp"

namespace typed_tests::encoding {

std::string hex(std::string_view bytes) {
  std::string out;
  for (const unsigned char byte : bytes) {
    out += {"0123456789abcdef"[byte >> 4U], "0123456789abcdef"[byte & 15U]};
  }
  return out;
}

struct renamed {
  int across = 1;
  int down = 0;
  TROUPE_NAMED_FIELDS(renamed, "point", "x", across, "y", down)
};

struct extended {
  int x = 1;
  int y = 0;
  std::vector<point> added;
  TROUPE_NAMED_FIELDS(extended, "point", "x", x, "y", y, "added", added)
};

struct with_retired {
  int now = 0;
  int old = 0;
  TROUPE_FIELDS(with_retired, now)
  TROUPE_RETIRED_FIELDS(old)
};

struct wide {
  int a = 0, b = 0, c = 0, d = 0, e = 0, f = 0, g = 0, h = 0;
  int i = 0, j = 0, k = 0, l = 0, m = 0, n = 0, o = 0, p = 0;
  TROUPE_FIELDS(wide, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p)
};

constexpr std::string_view filled_json =
    R"({"at":1000,"blob":"AP8=","counts":{"a":-1,"b":2},"flag":true,"high":18446744073709551615,)"
    R"("low":-9223372036854775808,"maybe":null,"origin":{"x":1,"y":0},"paint":-1,)"
    R"("path":[{"x":1,"y":2},{"x":1,"y":0}],"ratio":0.5,"text":"é","tiny":-128,"wait":-200})";

TEST_CASE("a struct is a msgpack map in name order without its default fields") {
  CHECK(hex(encode_value(everything{})) == "80");
  CHECK(hex(encode_value(point{2, -3})) == "82a17802a179fd");
  CHECK(hex(encode_value(filled())) ==
        "8e"
        "a26174cd03e8"
        "a4626c6f62c40200ff"
        "a6636f756e747382a161ffa16202"
        "a4666c6167c3"
        "a468696768cfffffffffffffffff"
        "a36c6f77d38000000000000000"
        "a56d61796265c0"
        "a66f726967696e80"
        "a57061696e74ff"
        "a4706174689281a1790280"
        "a5726174696fcb3fe0000000000000"
        "a474657874a2c3a9"
        "a474696e79d080"
        "a477616974d1ff38");
  CHECK(hex(encode_value(-std::nan("1"))) == "cb7ff8000000000000");
}

TEST_CASE("decoding restores every field, including those that are emptier than their default") {
  const auto bytes = encode_value(filled());
  const auto decoded = decode_value<everything>(bytes);
  REQUIRE(decoded);
  CHECK(encode_value(*decoded) == bytes);
  CHECK(decoded->origin.x == 1);
  CHECK_FALSE(decoded->maybe);
  CHECK_FALSE(decoded->counts.contains("default"));
}

TEST_CASE("a struct with more than 15 stored fields gets a longer map header") {
  const auto bytes = encode_value(wide{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16});
  CHECK(hex(bytes).starts_with("de0010a16101"));
  CHECK(decode_value<wide>(bytes)->p == 16);
}

TEST_CASE("renaming in C++ or adding a field changes no stored bytes") {
  CHECK(encode_value(renamed{2, 3}) == encode_value(point{2, 3}));
  CHECK(encode_value(extended{2, 3, {}}) == encode_value(point{2, 3}));
}

TEST_CASE("an old client skips a new field, but a shard rejects it by name") {
  const auto bytes = encode_value(extended{2, 3, {{-70000, 1}}});
  CHECK(decode_value<point>(bytes)->y == 3);
  const auto [all, type] = describe_type<point>();
  CHECK(has(check_value(all, type, bytes), error_code::invalid_argument, "'added' is unknown"));
}

TEST_CASE("a retired field is stored, but clients neither see nor set it") {
  const auto [all, type] = describe_type<with_retired>();
  const auto bytes = encode_value(with_retired{1, 2});
  CHECK(decode_value<with_retired>(bytes)->old == 2);
  CHECK(*value_to_json(all, type, bytes) == R"({"now":1})");
  CHECK(has(check_value(all, type, bytes), error_code::invalid_argument, "'old' is retired"));
  CHECK(has(value_from_json(all, type, R"({"old":0})"), error_code::invalid_argument, "'old'"));
}

TEST_CASE("corrupt bytes that pass the schema check can be decoded, and truncated ones fail") {
  const auto [all, type] = describe_type<everything>();
  const auto valid = encode_value(filled());
  for (std::size_t size = 0; size < valid.size(); ++size) {
    REQUIRE_FALSE(decode_value<everything>(valid.substr(0, size)));
    REQUIRE(check_value(all, type, valid.substr(0, size)).code == error_code::invalid_argument);
  }
  CHECK_FALSE(decode_value<everything>(valid + "x"));
  std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed)
  int accepted = 0;
  for (int round = 0; round < 3000; ++round) {
    auto bytes = valid;
    const auto at = random() % bytes.size();
    bytes[at] = static_cast<char>(random());
    const bool is_decoded = decode_value<everything>(bytes).has_value();
    if (check_value(all, type, bytes).code != error_code::ok) continue;
    ++accepted;
    REQUIRE(is_decoded);
    REQUIRE(value_to_json(all, type, bytes));
  }
  CHECK(accepted > 100);
}

TEST_CASE("a value that is too deep, too large or has too many structs is rejected") {
  const auto [all, type] = describe_type<tree>();
  const auto deepest = encode_value(tree_of_height(value_depth_max / 2));
  CHECK(decode_value<tree>(deepest));
  CHECK(check_value(all, type, deepest).code == error_code::ok);
  CHECK(value_from_json(all, type, *value_to_json(all, type, deepest)).value() == deepest);
  CHECK_THROWS_AS(encode_value(tree_of_height(value_depth_max / 2 + 1)), std::length_error);

  const auto too_deep = "\x81\xa8" + std::string("children") + "\x91" + deepest;
  CHECK(has(decode_value<tree>(too_deep), error_code::invalid_argument, "levels deep"));
  CHECK(has(check_value(all, type, too_deep), error_code::invalid_argument, "levels deep"));
  CHECK(has(value_from_json(all, type, std::string(100'000, '[')), error_code::invalid_argument,
            "levels deep"));

  const tree bushy{std::vector<tree>(value_structs_max + 1)};
  CHECK(has(check_value(all, type, encode_value(bushy)), error_code::invalid_argument, "65536"));
  CHECK(check_value(all, type, std::string(value_bytes_max + 1, 'x')).code ==
        error_code::too_large);
  CHECK(has(value_from_json(all, type, std::string(3 << 20, ' ')), error_code::too_large, "JSON"));
}

TEST_CASE("JSON has all fields, and converts to the same bytes as the struct") {
  const auto [all, type] = describe_type<everything>();
  CHECK(*value_to_json(all, type, encode_value(filled())) == filled_json);
  CHECK(*value_from_json(all, type, filled_json) == encode_value(filled()));

  const auto defaults = *value_to_json(all, type, encoded_defaults);
  CHECK_THAT(defaults, Catch::Contains(R"("maybe":7,"origin":{"x":5,"y":5})"));
  CHECK(*value_from_json(all, type, defaults) == encoded_defaults);
  CHECK(*value_from_json(all, type, "") == encoded_defaults);
  CHECK(*value_to_json(all, {}, encoded_nothing) == "null");
}

TEST_CASE("JSON output stops at its limit, also if only defaults make it long") {
  const auto [all, type] = describe_type<everything>();
  const auto bytes = encode_value(filled());
  const auto size = std::string_view(filled_json).size();
  CHECK(value_to_json(all, type, bytes, size));
  CHECK(has(value_to_json(all, type, bytes, size - 1), error_code::too_large, "limit"));

  schema wide;
  wide.structs["page"]["text"] = {{type_kind::text},
                                  troupe::raft::bytes(encode_value(std::string(10'000, 'x')))};
  const schema_type page{.kind = type_kind::structure, .name = "page"};
  const schema_type pages{.kind = type_kind::list, .element = {page}};
  const auto default_pages = "\xdc\xff\xff" + std::string(65'535, '\x80');
  CHECK(has(value_to_json(wide, pages, default_pages), error_code::too_large, "8388608"));
}

TEST_CASE("bytes as JSON count with their padding and quotes towards the limit") {
  const schema none;
  const schema_type type{type_kind::bytes};
  for (const std::string text : {R"("")", R"("/w==")", R"("+/8=")", R"("Ilz/")"}) {
    const auto bytes = value_from_json(none, type, text).value();
    CHECK(value_to_json(none, type, bytes, text.size()).value() == text);
    CHECK(has(value_to_json(none, type, bytes, text.size() - 1), error_code::too_large, "limit"));
  }
}

TEST_CASE("a string as JSON has each byte as the JSON library writes it") {
  const schema none;
  for (int byte = 0; byte < 256; ++byte) {
    const std::string text{'a', static_cast<char>(byte), 'z'};
    const auto expected =
        nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
    const auto bytes = encode_value(text);
    CAPTURE(byte);
    CHECK(value_to_json(none, {type_kind::text}, bytes, expected.size()).value() == expected);
    CHECK_FALSE(value_to_json(none, {type_kind::text}, bytes, expected.size() - 1));
  }
}

TEST_CASE("a double as JSON has the digits that the JSON library writes") {
  const schema none;
  for (const double number : {0.0, -0.0, 1.0, 0.1, -2.5e-5, 1e15, 1e21, 5e-324, -1.7e308}) {
    CHECK(value_to_json(none, {type_kind::real}, encode_value(number)).value() ==
          nlohmann::json(number).dump());
  }
}

TEST_CASE("JSON has members in name order, and the last of a repeated name, at every level") {
  const auto [all, type] = describe_type<std::map<std::string, point>>();
  // {b: {y: 2, x: 3, y: 4}, a: {x: 5}, "": {}, a: {y: 6}}
  const std::string bytes =
      "\x84\xa1\x62\x83\xa1y\x02\xa1x\x03\xa1y\x04\xa1\x61\x81\xa1x\x05\xa0\x80"
      "\xa1\x61\x81\xa1y\x06";
  CHECK(value_to_json(all, type, bytes).value() ==
        R"({"":{"x":1,"y":0},"a":{"x":1,"y":6},"b":{"x":3,"y":4}})");
  CHECK(value_to_json(all, type, "\x80", 2).value() == "{}");
  CHECK_FALSE(value_to_json(all, type, "\x80", 1));
}

TEST_CASE("a string that is not UTF-8 and a NaN still give valid JSON") {
  const schema none;
  CHECK(*value_to_json(none, {type_kind::text}, encode_value(std::string("a\xff"))) ==
        "\"a\uFFFD\"");
  CHECK(*value_to_json(none, {type_kind::real}, encode_value(std::nan(""))) == "null");
}

TEST_CASE("a JSON error names the field and what it must be") {
  const auto [all, type] = describe_type<everything>();
  for (const auto& [text, message] : std::map<std::string, std::string>{
           {R"({"path":[{},{"z":1}]})", "field 'path[1].z' is unknown"},
           {R"({"origin":{"z":1}})", "the fields of point are: x, y"},
           {R"({"tiny":128})", "field 'tiny' must be an integer from -128 to 127"},
           {R"({"tiny":-129})", "field 'tiny' must be an integer"},
           {R"({"tiny":1.5})", "field 'tiny' must be an integer"},
           {R"({"high":-1})", "field 'high' must be an integer from 0 to 18446744073709551615"},
           {R"({"low":9223372036854775808})", "field 'low' must be an integer"},
           {R"({"counts":{"a":"1"}})", "field 'counts.a' must be an integer"},
           {R"({"wait":"2s"})", "field 'wait' must be an integer, in the unit s"},
           {R"({"at":"today"})", "field 'at' must be an integer, in the unit ms since 1970"},
           {R"({"flag":1})", "field 'flag' must be true or false"},
           {R"({"text":null})", "field 'text' must be a string"},
           {R"({"blob":"*"})", "field 'blob' must be a string in Base64"},
           {R"({"path":{}})", "field 'path' must be an array"},
           {R"({"ratio":1e999})", "too large"},
           {"[]", "the value must be an object"},
           {R"({"a)", "is not valid JSON at byte"}}) {
    CHECK(has(value_from_json(all, type, text), error_code::invalid_argument, message));
  }
}

TEST_CASE("a key is 1 to 256 bytes of UTF-8") {
  CHECK(check_key("key", std::string(256, 'k')).code == error_code::ok);
  CHECK(check_key("key", "é€😀").code == error_code::ok);
  for (const std::string& key :
       std::vector<std::string>{"", std::string(257, 'k'), "\xc3", "\xc0\x80", "\xe0\x80\x80",
                                "\xed\xa0\x80", "\xf4\x90\x80\x80", "\xe2\x28\xa1"}) {
    CHECK(check_key("key", key).code == error_code::invalid_argument);
  }
}

}  // namespace typed_tests::encoding
