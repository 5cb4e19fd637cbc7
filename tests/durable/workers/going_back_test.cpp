// What a shard does after an operator has gone back to an earlier version.
#include <catch2/catch.hpp>

#include "durable/encoding/json.hpp"
#include "durable/encoding/level_4_merge.hpp"
#include "durable/workers/version_changes.hpp"
#include "tests/durable/workers/worker_shard.hpp"

namespace troupe::durable::worker_test {
namespace {

/// Version 2 also has the handler `audit`, a parameter, an enum value and the type `Extra`.
json wider_app(std::uint32_t version) {
  auto described = described_app(version);
  auto& log = described["actors"]["Log"];
  log["fields"]["mood"] = {{"type", {{"enum", {"calm", "busy"}}}}};
  if (version == 1) return described;
  log["fields"]["mood"]["type"]["enum"].push_back("wild");
  log["handlers"]["audit"] = {{"kind", "api"}};
  log["handlers"]["copy"]["params"]["twice"] = {{"type", "bool"}};
  described["actors"]["Extra"]["handlers"]["go"] = {{"kind", "internal"}};
  return described;
}

struct upgraded_shard : worker_shard {
  explicit upgraded_shard(const json& newer = wider_app(2), const json& older = wider_app(1),
                          codec::group_level first_level = codec::newest_group_level)
      : worker_shard(registered(older), 0, {}, first_level), first(app), second(registered(newer)) {
    stamp.time_ms += 1'000;
    REQUIRE(apply(declare_command{second->encoded_schema, {}, {{"shop", "w2"}}}).success);
    app = second;
  }

  reply activate(const registration_ptr& wanted) {
    const activation_request by{"ann", "", true, wanted == second ? "" : wanted->encoded_schema};
    auto done = apply(declare_command{second->encoded_schema, {}, by});
    if (done.success) app = wanted;
    return done;
  }
  /// Calls the actor, whose handler then gives this result.
  void handle(const std::string& key, json result) {
    call(call_of(key, "x"));
    result["value"] = "";
    REQUIRE(finish(turn_of(key), json::array({result}).dump()).empty());
  }
  [[nodiscard]] json state_of(const std::string& key) const {
    const auto found = read<inspect_reply>(inspect_query{{"Log", key}});
    const auto& type = second->schema.actors.at("Log").state;
    return json::parse(value_to_json(second->schema, type, found.state).value());
  }
  [[nodiscard]] std::string held(const actor_address& actor) const {
    const auto found = search({{{actor}}}).held;
    return found.empty() ? "" : found.front().lacked;
  }

  const registration_ptr first;
  const registration_ptr second;
};

json app_with_lifetime(std::uint32_t version, std::uint64_t ms) {
  auto described = wider_app(version);
  described["actors"]["Log"]["expiry_ms"] = ms;
  if (ms != 0) described["workflow_retention_ms"] = described["idempotency_key_ttl_ms"] = ms;
  return described;
}

schema stored_schema_of(const worker_shard& s) {
  return decode_schema(s.query(encode(schema_query{})).data).value();
}

json send_to(const char* key, const char* name, const json& params = json::object()) {
  return {{"do", "send"}, {"type", "Log"}, {"key", key}, {"name", name}, {"params", params}};
}

/// The state `stored` of version 2, after a handler of version 1 has changed it to `changed`.
json after_version_1(const char* stored, const char* changed) {
  auto described = json::parse(R"({"actors":{"A":{"fields":{
    "one":{"type":{"struct":"Item"}}, "maybe":{"type":{"optional":{"struct":"Item"}}},
    "list":{"type":{"list":{"struct":"Item"}}}, "map":{"type":{"map":{"struct":"Item"}}}}}},
    "structs":{"Item":{"id":{"type":"string"},"n":{"type":"int64"},"unit":{"type":"string"}}}})");
  const auto earlier = registered(described)->schema;
  described["version"] = 2;
  described["structs"]["Item"]["tag"] = {{"type", "string"}};
  const auto newest = registered(described)->schema;
  const auto& type = earlier.actors.at("A").state;
  const auto merged = merge_at_level_4(earlier, type, value_from_json(newest, type, stored).value(),
                                       value_from_json(earlier, type, changed).value());
  const auto text = value_to_json(newest, type, merged).value();
  CHECK(value_from_json(newest, type, text).value() == merged);
  return json::parse(text);
}

/// The tags of a list whose items a, b and c have the tags A, B and C.
std::string tags_after(const char* changed) {
  const auto* const stored = R"({"list":[{"id":"a","unit":"kg","tag":"A"},
    {"id":"b","unit":"kg","tag":"B"}, {"id":"c","unit":"kg","tag":"C"}]})";
  auto items = json::array();
  for (const char* at = changed; *at != '\0'; ++at) {
    if (*at != '+') items.push_back({{"id", std::string(1, *at)}, {"unit", "kg"}});
    if (*at == '+') items.back()["n"] = 1;
  }
  std::string tags;
  const auto state = after_version_1(stored, json{{"list", items}}.dump().c_str());
  for (const auto& item : state.at("list")) {
    tags += item.at("tag") == "" ? "-" : item.at("tag").get<std::string>();
  }
  return tags;
}

}  // namespace

TEST_CASE("a turn has the values of retired fields until its actor is migrated") {
  worker_shard s;
  s.call(s.call_of("a", "x"));
  s.finish(s.turn_of("a"), R"([{"value":"","state":{"lines":["old"]}}])");
  auto described = described_app(2);
  described["actors"]["Log"]["fields"]["lines"]["retired"] = true;
  s.app = registered(described);
  REQUIRE(s.apply(declare_command{s.app->encoded_schema}).success);

  s.call(s.call_of("a", "x"));
  const auto turn = s.turn_of("a");
  CHECK(turn["state"] == json::parse(R"({"note":""})"));
  CHECK(turn["state_with_retired"] == json::parse(R"({"lines":["old"],"note":""})"));
  s.finish(turn, R"([{"value":"","state":{"note":"old"}}])");
  s.call(s.call_of("a", "x"));
  CHECK_FALSE(s.turn_of("a").contains("state_with_retired"));
}

TEST_CASE("an earlier version keeps the fields and the version of an actor, and does not migrate") {
  upgraded_shard s(wider_app(2), wider_app(1),
                   GENERATE(codec::group_level::level_4, codec::group_level::level_5));
  s.handle("a", {{"state", {{"lines", {"new"}}, {"note", "kept"}}}});
  REQUIRE(s.activate(s.first).success);
  s.restart();
  CHECK(s.summary.version == served_version{1, s.first->schema_hash, 2});

  s.call(s.call_of("a", "x"));
  const auto turn = s.turn_of("a");
  CHECK(turn["state_version"] == 1);
  CHECK(!turn["state"].contains("note"));
  s.finish(turn, R"([{"value":"","state":{"lines":["new","old"]}}])");
  CHECK(s.state_of("a") == json{{"lines", {"new", "old"}}, {"mood", "calm"}, {"note", "kept"}});

  REQUIRE(s.activate(s.second).success);
  CHECK(s.summary.version == served_version{2, s.second->schema_hash, 2});
  s.call(s.call_of("a", "x"));
  CHECK(s.turn_of("a")["state_version"] == 2);
}

TEST_CASE("at level 4, unknown fields stay in nested structs, and leave with what contains them") {
  const auto state = after_version_1(
      R"({"one":{"tag":"1"},"maybe":{"tag":"2"},"map":{"x":{"tag":"3"},"y":{"tag":"4"}}})",
      R"({"maybe":null,"map":{"x":{"n":5},"z":{}}})");
  CHECK(state["one"]["tag"] == "1");
  CHECK(state["maybe"].is_null());
  CHECK((state["map"]["x"]["tag"] == "3" && state["map"]["x"]["n"] == 5));
  CHECK((state["map"]["z"]["tag"] == "" && !state["map"].contains("y")));
}

TEST_CASE("at level 4, unknown fields in a list follow their elements") {
  // A plus marks an item that the handler has changed.
  CHECK(tags_after("cab") == "CAB");
  CHECK(tags_after("bcd") == "BC-");
  CHECK(tags_after("ab+c") == "ABC");
  CHECK(tags_after("a+b+c+") == "ABC");
  CHECK(tags_after("abc+d") == "ABC-");
  CHECK(tags_after("da+bc") == "-ABC");
  CHECK(tags_after("b+c") == "BC");
  CHECK(tags_after("ac+d") == "AC-");
  CHECK(tags_after("b+a+c") == "BAC");
  CHECK(tags_after("acb+") == "ACB");
  CHECK(tags_after("") == "");
}

TEST_CASE("work that the earlier version cannot run waits, and other work overtakes it") {
  upgraded_shard s;
  const auto is_parameter = GENERATE(false, true);
  const auto unknown =
      is_parameter ? send_to("a", "copy", {{"twice", true}}) : send_to("a", "audit");
  s.handle("sender", {{"actions", {unknown, send_to("a", "copy", {{"line", "second"}})}}});
  s.advance(0);
  REQUIRE(s.activate(s.first).success);
  CHECK(s.turn_of("a").is_null());
  CHECK(s.held({"Log", "a"}) ==
        (is_parameter ? "a parameter of handler Log.copy" : "handler Log.audit"));

  s.call(s.call_of("a", "x"));
  CHECK(s.summary.turns.woken == std::vector<actor_address>{{"Log", "a"}});
  const auto turn = s.turn_of("a");
  REQUIRE(turn["items"].size() == 1);
  CHECK(turn["items"][0]["kind"] == "call");
  s.finish(turn, R"([{"retry_ms":0}])");
  s.finish(turn, R"([{"value":"","state":{"lines":["x"]}}])");
  s.finish(turn, R"([{"value":"","state":{"lines":["again"]}}])");
  CHECK(s.lines("a") == std::vector<std::string>{"x"});
  CHECK(s.turn_of("a").is_null());

  REQUIRE(s.activate(s.second).success);
  const auto items = s.turn_of("a")["items"];
  REQUIRE(items.size() == 2);
  CHECK(items[0]["name"] == unknown["name"]);
  CHECK(items[1]["params"]["line"] == "second");
  CHECK(s.dead_letters().empty());
}

TEST_CASE("a timer, an actor type and an enum value that the earlier version lacks are held") {
  upgraded_shard s;
  s.handle("a", {{"actions", json::parse(R"([
    {"do":"set_timer","timer":"t","name":"audit","after_ms":10},
    {"do":"send","type":"Extra","key":"e","name":"go"}])")}});
  s.handle("wild", {{"state", {{"mood", "wild"}}}});
  REQUIRE(s.activate(s.first).success);
  s.advance(10);
  s.call(s.call_of("wild", "x"));
  CHECK(s.held({"Log", "a"}) == "handler Log.audit");
  CHECK(s.held({"Extra", "e"}) == "the actor type Extra");
  CHECK(s.held({"Log", "wild"}) == "an enum value in the state of Log");
  CHECK(s.turn_of("wild").is_null());
  CHECK(s.apply(call_command{{"Log", "a"}, "audit", "\x80"}).code == error_code::invalid_argument);

  s.handle("a", {{"actions", json::parse(R"([{"do":"cancel_timer","timer":"t"}])")}});
  CHECK(s.held({"Log", "a"}).empty());
  CHECK(s.status().backlogs.inboxes.count == 2);
}

TEST_CASE("the results of a version are ignored after going back, and it stays inactive") {
  upgraded_shard s;
  s.call(s.call_of("a", "x"));
  const auto turn = s.turn_of("a");
  REQUIRE(s.activate(s.first).success);
  s.app = s.second;
  s.finish(turn, R"([{"value":"","state":{"lines":["bad"]}}])");
  CHECK(s.lines("a").empty());
  REQUIRE(s.apply(declare_command{s.second->encoded_schema, {}, {{"shop", "w2"}}}).success);
  CHECK(s.summary.version.active == 1);

  const auto third = registered(wider_app(3));
  REQUIRE(s.apply(declare_command{third->encoded_schema, {}, {{"shop", "w3"}}}).success);
  CHECK(s.summary.version == served_version{3, third->schema_hash, 3});
}

TEST_CASE("going back also ends the later version's expiry") {
  auto newer = wider_app(2);
  newer["actors"]["Log"]["expiry_ms"] = 60'000;
  upgraded_shard s(newer);
  s.handle("a", {{"state", {{"lines", {"x"}}}}});
  REQUIRE(s.activate(s.first).success);
  s.advance(600'000);
  CHECK(s.lines("a").size() == 1);
  REQUIRE(s.activate(s.second).success);
  s.advance(0);
  s.advance(600'000);
  CHECK(s.lines("a").empty());
}

TEST_CASE("after going back, the longer lifetime of the two versions holds") {
  const auto long_ms = GENERATE(std::uint64_t{0}, std::uint64_t{900'000});
  const auto is_newer_longer = GENERATE(true, false);
  upgraded_shard s(app_with_lifetime(2, is_newer_longer ? long_ms : 5'000),
                   app_with_lifetime(1, is_newer_longer ? 5'000 : long_ms));
  s.handle("a", {{"state", {{"lines", {"x"}}}}});
  REQUIRE(s.activate(s.first).success);
  const auto& longer = (is_newer_longer ? s.second : s.first)->schema;
  CHECK(stored_schema_of(s).workflow_retention_ms == longer.workflow_retention_ms);
  CHECK(stored_schema_of(s).idempotency_key_ttl_ms == longer.idempotency_key_ttl_ms);
  s.advance(600'000);
  CHECK(s.lines("a").size() == 1);
  s.advance(600'000);
  CHECK(s.lines("a").size() == (long_ms == 0 ? 1 : 0));
}

TEST_CASE("going further back keeps the lifetime of the version between, and the newest indexes") {
  auto third = app_with_lifetime(3, 5'000);
  third["actors"]["Log"]["indexes"] = {"note"};
  upgraded_shard s(third, app_with_lifetime(1, 5'000));
  REQUIRE(s.activate(registered(app_with_lifetime(2, 900'000))).success);
  REQUIRE(s.activate(s.first).success);
  CHECK(stored_schema_of(s).actors.at("Log").expiry_ms == 900'000);
  CHECK(stored_schema_of(s).actors.at("Log").indexes == std::vector<std::string>{"note"});
  REQUIRE(s.activate(s.second).success);
  CHECK(encode_schema(stored_schema_of(s)) == s.second->encoded_schema);
}

TEST_CASE("level 4 takes the earlier lifetime, until the command is repeated at level 5") {
  upgraded_shard s(app_with_lifetime(2, 900'000), app_with_lifetime(1, 5'000),
                   codec::group_level::level_4);
  REQUIRE(s.activate(s.first).success);
  CHECK(stored_schema_of(s).actors.at("Log").expiry_ms == 5'000);
  s.level = codec::group_level::level_5;
  REQUIRE(s.activate(s.first).success);
  CHECK(stored_schema_of(s).actors.at("Log").expiry_ms == 900'000);
}

TEST_CASE("a preview names what the earlier version lacks, and the lifetimes that get shorter") {
  const auto first = registered(wider_app(1))->schema;
  const auto second = registered(app_with_lifetime(2, 5'000))->schema;
  CHECK(lacked_parts(first, second) ==
        std::vector<std::string>{"actor type Extra", "handler Log.audit",
                                 "value wild of field Log.mood", "field Log.copy.twice"});
  CHECK(lacked_parts(second, first).empty());
  CHECK(shortened_lifetimes(first, second).size() == 3);
  CHECK(shortened_lifetimes(second, first).empty());
}

TEST_CASE("a preview names a later value of an enum that is the type of a table's rows") {
  const auto with_table = [](std::uint32_t version, const json& names) {
    auto described = described_app(version);
    described["actors"]["Log"]["tables"]["moods"]["value"]["enum"] = names;
    return registered(described)->schema;
  };
  CHECK(lacked_parts(with_table(1, json::array({"calm"})),
                     with_table(2, json::array({"calm", "wild"}))) ==
        std::vector<std::string>{"value wild of table Log.moods"});
}

TEST_CASE("going back is refused if a field of the earlier version was retired") {
  auto newer = wider_app(2);
  newer["actors"]["Log"]["fields"]["mood"]["retired"] = true;
  upgraded_shard s(newer);
  const auto refused = s.activate(s.first);
  CHECK(refused.code == error_code::refused);
  CHECK_THAT(refused.error, Catch::Contains("Log.mood"));
  CHECK(s.read<versions_reply>(versions_query{}).active == 2);
}

TEST_CASE("each activation is recorded once, with its time, account and worker") {
  upgraded_shard s;
  s.stamp.time_ms += 5;
  s.activate(s.first);
  s.activate(s.first);
  const auto all = s.read<versions_reply>(versions_query{});
  CHECK(all.active == 1);
  CHECK(all.schemas.at(1) == s.first->encoded_schema);
  REQUIRE(all.history.size() == 2);
  const auto facts = [](const activation& a) {
    return std::tuple(a.version, a.time_ms, a.account, a.worker, a.is_by_operator);
  };
  CHECK(facts(all.history[0]) == facts({2, 1'001'000, "shop", "w2", false}));
  CHECK(facts(all.history[1]) == facts({1, 1'001'005, "ann", "", true}));

  for (std::uint32_t version = 3; version < 3 + activations_max; ++version) {
    s.apply(declare_command{registered(wider_app(version))->encoded_schema, {}, {{"shop", "w"}}});
  }
  const auto later = s.read<versions_reply>(versions_query{});
  CHECK((later.history.size() == activations_max && later.schemas.size() == kept_schemas_max));
}

TEST_CASE("below feature level 4 a shard writes no record of versions") {
  worker_shard s;
  s.level = codec::group_level::level_3;
  const auto second = registered(described_app(2))->encoded_schema;
  CHECK(s.apply(declare_command{second, {}, {{"shop", "w"}}}).code == error_code::no_leader);
  REQUIRE(s.apply(declare_command{second}).success);
  CHECK(!s.state.keys().contains("V"));
}

TEST_CASE("only an extension changes the schema of a version, and it may only add") {
  worker_shard s;
  s.call(s.call_of("a", "x"));
  const auto first = s.app;
  const auto wider = registered(wider_app(1));
  activation_request by{"", "w"};
  CHECK_FALSE(s.apply(declare_command{wider->encoded_schema, {}, by}).success);
  by.is_extension = true;
  for (int repeat = 0; repeat < 2; ++repeat) {
    REQUIRE(s.apply(declare_command{wider->encoded_schema, {}, by}).success);
  }
  CHECK(s.summary.version.schema_hash == wider->schema_hash);
  CHECK(s.read<versions_reply>(versions_query{}).schemas.at(1) == wider->encoded_schema);
  CHECK_THAT(s.apply(declare_command{first->encoded_schema, {}, by}).error,
             Catch::Contains("mood"));
  s.app = wider;
  CHECK(s.turn_of("a").at("state").at("mood") == "calm");
}

}  // namespace troupe::durable::worker_test
