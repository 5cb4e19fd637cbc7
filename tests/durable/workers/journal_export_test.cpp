// The export of a worker's runs.
#include <catch2/catch.hpp>

#include "durable/workers/journal_json.hpp"
#include "tests/durable/workers/live_shard.hpp"

namespace troupe::durable::worker_test {
namespace {

reply ask_for_journal(const live_shard& s, const std::string& type, const std::string& from = {}) {
  return s.query(encode(query_of({.journal = {{{type, "a"}, from}}})));
}

journal_page journal_page_at(const live_shard& s, const std::string& from = {}) {
  return decode_journal_page(ask_for_journal(s, "Flow", from).data).value();
}

json exported_json(const live_shard& s, const journal_page& page) {
  return json::parse(journal_page_json(*definition_of(*s.app), s.app->schema, {"Flow", "a"}, page,
                                       fidelity::plain));
}

}  // namespace

TEST_CASE("an exported live run has the seed and records of a turn with the whole journal") {
  live_shard s;
  CHECK(journal_page_at(s).state.empty());
  s.start("a", step_record(1, "effect") + ',' + attempt_record(1));
  s.send("a", "go", {{"text", "x"}});
  const json whole = flow_turn(s, "a", "w")["run"];
  CHECK(exported_json(s, journal_page_at(s)) == json{{"app", s.app->schema.app},
                                                     {"type", "Flow"},
                                                     {"key", "a"},
                                                     {"phase", "running"},
                                                     {"version", 1},
                                                     {"error", ""},
                                                     {"seed", whole["seed"]},
                                                     {"records", whole["records"]}});
  CHECK(ask_for_journal(s, "Log").code == error_code::invalid_argument);
}

TEST_CASE("the pages of a live run end where the journal did at the first one") {
  live_shard s;
  s.start("a", step_record(1, "effect") + ',' + step_record(2, "effect") + ',' +
                   result_record(1, "completed", std::string(std::size_t{1} << 20U, '1')));
  const auto saved = s.state.keys();
  s.send("a", "go", {{"text", "x"}});
  const auto first = journal_page_at(s);
  CHECK(exported_json(s, first)["records"].size() == 4);

  s.send("a", "go", {{"text", std::string(5000, 'y')}});
  json second = exported_json(s, journal_page_at(s, first.next));
  CHECK(second.size() == 1);
  REQUIRE(second["records"].size() == 1);
  CHECK(second["records"][0]["number"] == 5);
  CHECK(second["records"][0]["value"]["text"] == "x");

  s.roll_back(saved);
  s.send("a", "go", {{"text", "z"}});
  CHECK(ask_for_journal(s, "Flow", first.next).code == error_code::refused);
}

}  // namespace troupe::durable::worker_test
