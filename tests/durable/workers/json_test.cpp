// Registrations, values and exchanges as JSON.
#include "durable/encoding/json.hpp"

#include <catch2/catch.hpp>

#include "durable/encoding/worker_json.hpp"
#include "tests/durable/workers/worker_shard.hpp"

namespace troupe::durable::worker_test {
namespace {

json app_with_field(const std::string& field) {
  auto described = described_app();
  described["structs"] = json::parse(R"({"Point":{
    "x":{"type":"int32","default":1},"next":{"type":{"optional":{"struct":"Point"}}}}})");
  described["actors"]["Log"]["fields"] = {{"f", json::parse(field)}};
  return described;
}

std::string state_after(const registration& app, const std::string& given) {
  const auto& type = app.schema.actors.at("Log").state;
  const auto bytes = value_from_worker(app.schema, type, json::parse(given));
  return bytes ? value_for_worker(app.schema, type, *bytes).value() : bytes.error().message;
}

}  // namespace

TEST_CASE("a value returns to a worker unchanged") {
  const auto [type, value] = GENERATE(table<std::string, std::string>({
      {R"("int64")", "9007199254740991"},
      {R"("int64")", R"("-9007199254740992")"},
      {R"("uint64")", R"("18446744073709551615")"},
      {R"({"list":"double"})", R"(["NaN","Infinity","-Infinity",0.1])"},
      {R"("json")", R"({"a":[1,null,"x"],"b":{}})"},
      {R"("json")", "null"},
      {R"("bytes")", R"("AP8=")"},
      {R"({"enum":["red","green"]})", R"("green")"},
      {R"({"map":{"optional":"time_ms"}})", R"({"a":null,"b":5})"},
      {R"({"struct":"Point"})", R"({"next":{"next":null,"x":0},"x":1})"},
  }));
  const auto state = R"({"f":)" + value + '}';
  CHECK(state_after(*registered(app_with_field(R"({"type":)" + type + '}')), state) == state);
}

TEST_CASE("a default that is a struct keeps the fields that differ from that struct's defaults") {
  const auto app = registered(app_with_field(R"({"type":{"struct":"Point"},"default":{"x":0}})"));
  CHECK(state_after(*app, "{}") == R"({"f":{"next":null,"x":0}})");
}

TEST_CASE("an integer in a client's untyped value is kept exactly, or rejected by name") {
  const auto app = registered(app_with_field(R"({"type":"json"})"));
  const auto& type = app->schema.actors.at("Log").state;
  const auto after = [&](const std::string& number) {
    const auto bytes = value_from_json(app->schema, type, R"({"f":[)" + number + "]}");
    return bytes ? value_to_json(app->schema, type, *bytes).value() : bytes.error().message;
  };
  for (const auto* kept : {"18446744073709551615", "-9223372036854775808",
                           R"(1767225600000000000,"123456789012345678901",1e+30)"}) {
    CHECK_THAT(after(kept), Catch::Contains(kept));
  }
  for (const auto* of_double :
       {"100000000000000000000", "-123456789012345680000", "18446744073709551616"}) {
    CHECK(json::parse(after(of_double)).at("f").at(0) == json::parse(of_double));
  }
  for (const auto* rounded : {"18446744073709551617", "-9223372036854775809"}) {
    CHECK_THAT(after(rounded), Catch::Contains("'f'") && Catch::Contains("beyond 64 bits"));
  }
}

TEST_CASE("a client's JSON needs each required parameter, even if its value is zero") {
  const auto app = registered(described_app());
  const auto& type = app->schema.actors.at("Log").handlers.at("add").message;
  CHECK(value_from_json(app->schema, type, R"({"line":""})").has_value());
  CHECK_THAT(value_from_json(app->schema, type, "{}").error().message,
             Catch::Contains("line") && Catch::Contains("required"));
}

TEST_CASE("a bad registration is rejected with the name of the member") {
  const auto [patch, named] = GENERATE(table<std::string, std::string>({
      {R"({"version":0})", "version"},
      {R"({"shards":3})", "shards"},
      {R"({"actors":null})", "actors"},
      {R"({"actor":{}})", "actor: is unknown"},
      {R"({"previous":"x"})", "previous"},
      {R"({"actors":{"a b":{}}})", "a b"},
      {R"({"actors":{"Log":{"timeout_ms":1}}})", "actors.Log.timeout_ms"},
      {R"({"actors":{"Log":{"indexes":["none"]}}})", "none"},
      {R"({"actors":{"Log":{"event":"int"}}})", "actors.Log.event"},
      {R"({"actors":{"Log":{"event":{"struct":"None"}}}})", "None"},
      {R"({"actors":{"Log":{"event":{"enum":["a","a"]}}}})", "twice"},
      {R"({"actors":{"Log":{"handlers":{"add":{"kind":"public"}}}}})", "add.kind"},
      {R"({"actors":{"Log":{"fields":{"lines":{"required":true}}}}})", "fields.lines"},
      {R"({"actors":{"Log":{"fields":{"lines":{"default":3}}}}})", "Log.lines.default"},
      {R"({"structs":{"Log":{}}})", "named Log"},
      {R"({"structs":{"S":{"s":{"type":{"struct":"S"}}}}})", "itself"},
      {R"({"structs":{"S":{"s":{"type":{"list":{"struct":"S"}},"default":[{}]}}}})", "itself"},
      {R"({"starts":[{"type":"Log","key":"a","name":"none"}]})", "none"},
  }));
  auto described = described_app();
  described.merge_patch(json::parse(patch));
  const auto parsed = parse_registration("logs", described.dump());
  REQUIRE(!parsed);
  CHECK_THAT(parsed.error().message, Catch::Contains(named));
}

TEST_CASE("a handler timeout changes the registration but not the schema") {
  auto described = described_app();
  const auto first = registered(described);
  described["actors"]["Log"]["timeout_ms"] = 500;
  CHECK(registered(described)->encoded_schema == first->encoded_schema);
  CHECK(registered(described)->name() != first->name());
}

TEST_CASE("a malformed exchange is rejected with its cause") {
  std::string many = "[";
  for (std::size_t i = 0; i < 1U << 20U; ++i) many += "0,";
  const auto app = registered(described_app());
  const std::vector<std::pair<std::string, std::string>> bodies{
      {"{", "not valid JSON"},
      {"[]", "must be an object"},
      {R"({"worker":""})", "worker"},
      {R"({"worker":"w","capacity":1025})", "capacity"},
      {R"({"worker":"w","wait_ms":-1})", "wait_ms"},
      {R"({"worker":"w","registration":"r","finished":{}})", "finished"},
      {std::string(100, '['), "nested"},
      {many, "values"}};
  for (const auto& [body, named] : bodies) {
    const auto parsed =
        parse_exchange(body, [&](const std::string& /*name*/) -> const auto& { return app; });
    REQUIRE(!parsed);
    CHECK_THAT(parsed.error().message, Catch::Contains(named));
  }
}

TEST_CASE("a bad id affects only its own turn") {
  worker_shard s;
  s.call(s.call_of("a", "x"));
  const auto id = s.turn_of("a")["id"];
  const auto parsed =
      parse_as(s.app, {{"running", {7, "AAAA", id}}, {"finished", {{{"id", "?"}}, {{"id", id}}}}});
  CHECK(parsed.problems.size() == 3);
  CHECK(parsed.request.running.size() == 1);
  CHECK(parsed.request.finished.size() == 1);
}

}  // namespace troupe::durable::worker_test
