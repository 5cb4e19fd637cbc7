// How results appear in a test's output, and in the exception for a missing value.
#include <catch2/catch.hpp>

#include "actors/apply_command.hpp"
#include "persistence/memory_state.hpp"
#include "troupe/group.hpp"
#include "troupe/outcome.hpp"

namespace troupe::result_printing_test {

TEST_CASE("Catch2 prints results, errors and codes by name") {
  using Catch::Detail::stringify;
  struct unprintable {};
  CHECK(stringify(error_code::refused) == "refused");
  CHECK(stringify(error_code{999}) == "999");
  CHECK(stringify(error_reason::app_stopped) == "app_stopped");
  CHECK(stringify(reject("sold out").error()) == "refused: sold out");
  CHECK(stringify(result(reject("sold out"))) == "refused: sold out");
  CHECK(stringify(result(response{raft::bytes("7"), {}, {}})) == R"(ok: "7")");
  CHECK(stringify(outcome<raft::term>(raft::term(4))) == "ok: 4");
  CHECK(stringify(outcome<unprintable>(unprintable{})) == "ok");
  CHECK(stringify(outcome<void>()) == "ok");
}

TEST_CASE("reading the value of an error names it, except in a command below level 5") {
  const outcome<std::string> failed = reject("sold out");
  const auto text_at = [&](feature_level level) {
    persistence::memory_state state;
    const actors::logged_command entry({}, raft::entry_type::data, level);
    const auto read = [&](const command&, state_batch&) { return reply::ok(*failed); };
    return actors::apply_command(entry, *state.begin(), read).error;
  };
  CHECK_THAT(text_at(feature_level::level_5), Catch::Contains("refused: sold out"));
  CHECK(text_at(feature_level::level_4) ==
        "the processor failed: std::get: wrong index for variant");
  CHECK_THROWS_AS(*failed, std::bad_variant_access);
  CHECK_THROWS_WITH(*failed, "the result has no value: refused: sold out");
}

}  // namespace troupe::result_printing_test
