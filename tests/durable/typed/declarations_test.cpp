// The errors and warnings that an app gets at its start.
#include <algorithm>

#include "durable/api/declaration_warnings.hpp"
#include "tests/durable/typed/samples.hpp"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
#include "tests/durable/typed/declarations.hpp"
#pragma GCC diagnostic pop

namespace typed_tests::declarations {

TEST_CASE("a struct whose members are all stored, retired or transient is accepted") {
  const auto places = unlisted_members_of_complete_structs();
  CHECK(places == std::vector<string>(places.size()));
}

template <class T>
string error_of_app_with() {
  const auto defined = troupe::app("odd").actors<incomplete::holder<T>>().definition();
  return defined ? "" : defined.error().message;
}

TEST_CASE("an app with an unlisted member is rejected, and the error says where to look") {
  CHECK_THAT(error_of_app_with<incomplete::small>(),
             Catch::Contains("struct small: a member after 'a' is not stored"));
  CHECK_THAT(error_of_app_with<incomplete::dynamic>(), Catch::Contains("TROUPE_TRANSIENT_FIELDS"));
#if __has_builtin(__builtin_clear_padding)
  CHECK_THAT(error_of_app_with<incomplete::tiny>(), Catch::Contains("a member after 'b'"));
#endif
  CHECK(error_of_app_with<base>().empty());
}

TEST_CASE("without a padding mask, only a gap that alignment cannot explain is a member") {
  const struct_layout layout{.size_bytes = 24, .alignment = 8};
  CHECK_FALSE(find_unlisted_member(layout, {{0, 1}, {8, 9}, {20, 1}}));
  CHECK_FALSE(find_unlisted_member(layout, {{8, 16, true}}));
  CHECK(find_unlisted_member(layout, {{8, 16}}) == "at the start");
  CHECK(find_unlisted_member(layout, {{0, 4, false, "a"}, {12, 12}}) == "after 'a'");
  CHECK(find_unlisted_member(layout, {{0, 16, false, "a"}}) == "after 'a'");
}

TEST_CASE("a transient member is neither stored nor part of the schema") {
  complete::caches value;
  value.table[1][1] = 1;
  CHECK(encode_value(value) == encoded_defaults);
  CHECK(describe_type<complete::caches>().all.structs.at("caches").size() == 1);
}

TEST_CASE("an app whose hooks and handlers can all run gets no warning") {
  CHECK(warnings_of(*sound_app().definition().value()) == std::vector<string>{});
}

TEST_CASE("an app gets one warning for each hook, handler and struct that would be ignored") {
  const std::vector<string> expected = {
      "actor both: a message has both",
      "actor deaf: a handler for a response_of<T> never runs",
      "actor inner: the handlers have no public list",
      "actor narrow: the result of migrate",
      "actor no_api: the handlers have no public list",
      "actor rejects: the result of migrate",
      "actor spare: the handler for base receives no messages",
      "actor spare: the handler for pong receives no messages",
      "actor twice: migrate never runs",
      "actor typo: migrate never runs",
      "actor waits: the handler for response_of<double> never runs",
      "struct counted: a default changes"};
  auto warnings = warnings_of(*mistaken_app().definition().value());
  std::ranges::sort(warnings);
  CAPTURE(warnings);
  REQUIRE(warnings.size() == expected.size());
  for (std::size_t i = 0; i < expected.size(); ++i) {
    CHECK_THAT(warnings[i], Catch::StartsWith("app odd: " + expected[i]));
  }
}

TEST_CASE("the value type of a table is checked before any handler has used it") {
  const auto warnings = warnings_of_row_types();
  REQUIRE(warnings.size() == 1);
  CHECK_THAT(warnings.front(), Catch::StartsWith("table rows: struct counted: a default changes"));
}

}  // namespace typed_tests::declarations
