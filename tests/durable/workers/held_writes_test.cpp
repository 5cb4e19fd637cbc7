// Which results of an earlier version commit with the later version's fields, and which wait.
#include <array>
#include <catch2/catch.hpp>
#include <cctype>

#include "durable/encoding/json.hpp"
#include "durable/reshard/reshard.hpp"
#include "tests/durable/workers/worker_shard.hpp"

namespace troupe::durable::worker_test::held_writes {
namespace {

/// From version 2 on, a Payout has `approved`.
registration_ptr payout_app(std::uint32_t version) {
  auto described = described_app(version);
  described.merge_patch(json::parse(R"({"actors":{"Log":{
    "fields":{"one":{"type":{"struct":"Payout"}}, "maybe":{"type":{"optional":{"struct":"Payout"}}},
      "open":{"type":{"list":{"struct":"Payout"}}}, "done":{"type":{"list":{"struct":"Payout"}}},
      "map":{"type":{"map":{"struct":"Payout"}}}, "order":{"type":{"struct":"Order"}},
      "union":{"type":"json"}},
    "tables":{"rows":{"value":{"struct":"Payout"}}, "unions":{"value":"json"}},
    "handlers":{"pay":{"kind":"internal","params":{"it":{"type":{"optional":{"struct":"Payout"}}}},
                       "result":{"struct":"Payout"}}}}},
    "structs":{"Payout":{"to":{"type":"string"}},
               "Order":{"id":{"type":"int64"},"payout":{"type":{"struct":"Payout"}}}}})"));
  if (version > 1) described["structs"]["Payout"]["approved"] = {{"type", "bool"}};
  return registered(described);
}

/// Expands @a to a payout to a, and @A to the same payout with `approved`.
std::string expanded(std::string text) {
  for (auto at = text.find('@'); at != std::string::npos; at = text.find('@')) {
    json payout{{"to", std::string(1, static_cast<char>(std::tolower(text[at + 1])))}};
    if (std::isupper(text[at + 1]) != 0) payout["approved"] = true;
    text.replace(at, 2, payout.dump());
  }
  return text;
}

/// Version 3 has stored the state and run the actions, and version 1 is active.
struct desk : worker_shard {
  explicit desk(const std::string& stored, const std::string& actions = "")
      : worker_shard(payout_app(1)) {
    activate(3);
    REQUIRE(commits(stored, actions));
    activate(1);
  }

  void activate(std::uint32_t version) {
    app = payout_app(version);
    const activation_request by{"ann", "", true, version == 3 ? "" : app->encoded_schema};
    REQUIRE(apply(declare_command{newest->encoded_schema, {}, by}).success);
  }
  bool commits(const std::string& members, const std::string& actions = "") {
    call(call_of("a", "x"));
    const auto result =
        R"([{"value":"","state":{)" + members + R"(},"actions":[)" + actions + "]}]";
    REQUIRE(finish(turn_of("a"), expanded(result)).empty());
    return !summary.turns.calls.empty();
  }
  [[nodiscard]] bool has(const std::string& members) const {
    const auto& type = newest->schema.actors.at("Log").state;
    return read<inspect_reply>(inspect_query{{"Log", "a"}}).state ==
           value_from_json(newest->schema, type, expanded('{' + members + '}')).value();
  }
  [[nodiscard]] std::string held() const { return search({{{{"Log", "a"}}}}).held.at(0).lacked; }

  const registration_ptr newest = payout_app(3);
};

std::string put(const std::string& row, const std::string& value) {
  return R"({"do":"put","table":"rows","row":")" + row + R"(","value":)" + value + '}';
}

}  // namespace

TEST_CASE("a write keeps the later fields of the values that it leaves unchanged") {
  const std::vector<std::array<const char*, 3>> writes{
      {R"("open":[@A,@b])", R"("open":[@c,@b,@a])", R"("open":[@c,@b,@A])"},
      {R"("open":[@A,@B])", R"("open":[@b])", R"("open":[@B])"},
      {R"("open":[@A,@A])", R"("open":[@a])", R"("open":[@A])"},
      {R"("open":[@A,@b])", R"("open":[@a,@c])", R"("open":[@A,@c])"},
      {R"("open":[@a,@A])", R"("open":[@a,@a,@c])", R"("open":[@a,@A,@c])"},
      {R"("map":{"x":@A})", R"("map":{"x":@a,"y":@b})", R"("map":{"x":@A,"y":@b})"},
      {R"("maybe":@A,"one":@B,"note":"n")", R"("one":@b)", R"("one":@B,"note":"n")"},
      {R"("one":{"approved":true})", R"("maybe":@a)", R"("one":{"approved":true},"maybe":@a)"},
      {R"("union":{"card":1})", R"("union":{"iban":2})", R"("union":{"iban":2})"}};
  for (const auto& [stored, written, merged] : writes) {
    CAPTURE(stored, written);
    desk s(stored);
    CHECK(s.commits(written));
    CHECK(s.has(merged));
  }
}

TEST_CASE("a write waits if it edits, moves or copies a value with later fields") {
  const std::vector<std::array<const char*, 2>> writes{
      {R"("open":[@A])", R"("open":[@e])"},
      {R"("open":[@A])", R"("done":[@a])"},
      {R"("open":[@A])", R"("open":[@a,@a])"},
      {R"("open":[@A,@b])", R"("open":[@b,@a],"done":[@a])"},
      {R"("open":[@A,@a])", R"("open":[@a])"},
      {R"("open":[@A,@b,@a])", R"("open":[@b,@a,@a])"},
      {R"("one":@A)", R"("one":@e)"},
      {R"("one":@A)", ""},
      {R"("maybe":@A)", R"("maybe":@e)"},
      {R"("map":{"x":@A})", R"("map":{"x":@e})"},
      {R"("map":{"x":@A})", R"("map":{"y":@a})"},
      {R"("order":{"id":1,"payout":{"approved":true}})", R"("order":{"id":2})"},
      {R"("union":[@A,@b])", R"("union":[@a])"}};
  for (const auto& [stored, written] : writes) {
    CAPTURE(stored, written);
    desk s(stored);
    CHECK_FALSE(s.commits(written));
    CHECK(s.has(stored));
  }
}

TEST_CASE("rows, messages and timers follow the same rule as the state") {
  const std::string erase = R"({"do":"erase","table":"rows","row":"x"})";
  const std::string clear = R"({"do":"clear","table":"rows"})";
  const std::string send =
      R"({"do":"send","type":"Log","key":"b","name":"pay","params":{"it":@a}})";
  const std::string destroy = R"({"do":"destroy"})";
  const auto commits = [](const std::string& actions) {
    return desk(R"("one":@B)", put("x", "@A")).commits(R"("one":@b)", actions);
  };
  CHECK(commits(put("x", "@a") + ',' + put("y", "@e")));
  CHECK(commits(erase));
  CHECK(commits(clear));
  CHECK(commits(destroy));
  CHECK_FALSE(commits(put("x", "@e")));
  CHECK_FALSE(commits(put("y", "@b")));
  CHECK_FALSE(commits(erase + ',' + put("y", "@a")));
  CHECK_FALSE(commits(clear + ',' + put("x", "@a")));
  CHECK_FALSE(commits(erase + ',' + send));
  CHECK_FALSE(commits(destroy + ',' + send));
  CHECK_FALSE(
      commits(R"({"do":"set_timer","timer":"t","name":"pay","after_ms":1,"params":{"it":@b}})"));
}

TEST_CASE("a write that waits is reported and overtaken, and runs once a later version is active") {
  desk s(R"("open":[@A])");
  REQUIRE_FALSE(s.commits(R"("open":[@e])"));
  REQUIRE_FALSE(s.commits(R"("open":[@f])"));
  CHECK(s.commits(R"("open":[@a,@b])"));

  const auto view = s.state.view();
  persistence::memory_space moved;
  persistence::memory_batch batch(moved);
  REQUIRE(reshard(std::array<const state_view*, 1>{view.get()}, std::array<state_batch*, 1>{&batch},
                  true, 1)
              .message.empty());
  moved.apply(batch.take_changes());
  s.roll_back(moved.keys());
  REQUIRE(s.apply(start_command{}).success);
  CHECK(s.turn_of("a").is_null());
  CHECK_THAT(s.held(), Catch::Contains("Log.add"));

  s.activate(GENERATE(2U, 3U));
  REQUIRE(s.turn_of("a")["items"].size() == 2);
  s.finish(s.turn_of("a"), R"([{"value":""},{"value":""}])");
  CHECK(s.summary.turns.calls.size() == 2);
  CHECK(s.status().backlogs.inboxes.bytes == 0);
}

TEST_CASE("a response with a later field waits") {
  desk s("", R"({"do":"request","type":"Log","key":"b","name":"pay","tag":"t"})");
  s.activate(3);
  s.advance(0);
  s.finish(s.turn_of("b"), expanded(R"([{"value":@A}])"));
  s.advance(0);
  s.activate(1);
  CHECK(s.turn_of("a").is_null());
  CHECK_THAT(s.held(), Catch::Contains("Log.pay"));
}

TEST_CASE("a write waits if it clears a table of json values and adds an object") {
  const std::string clear = R"({"do":"clear","table":"unions"})";
  const std::string row = R"({"do":"put","table":"unions","row":"x","value":)";
  CHECK(desk("", row + "@A}").commits("", clear));
  CHECK_FALSE(desk("", row + "@A}").commits("", clear + ',' + row + "@a}"));
}

TEST_CASE("the app's own message waits if the earlier version finds it invalid, unlike a call") {
  const auto* const invalid = R"([{"reject":"is not a field","code":"invalid_argument"}])";
  const bool is_invalid = GENERATE(false, true);
  desk s("", R"({"do":"send","type":"Log","key":"b","name":"pay"})");
  s.advance(0);
  REQUIRE(s.finish(s.turn_of("b"), is_invalid ? invalid : R"([{"reject":"no"}])").empty());
  CHECK(s.dead_letters().empty() == is_invalid);
  CHECK(s.turn_of("b").is_null());

  s.call(s.call_of("a", "x"));
  s.finish(s.turn_of("a"), invalid);
  CHECK(s.summary.turns.calls.size() == 1);
  s.activate(3);
  CHECK(s.turn_of("b").is_null() == !is_invalid);
}

}  // namespace troupe::durable::worker_test::held_writes
