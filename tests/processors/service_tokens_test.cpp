// The commands and rows of service tokens, and what a restore does to an account's tokens.
#include <catch2/catch.hpp>

#include "codec/applied_level.hpp"
#include "processors/accounts.hpp"
#include "processors/configuration.hpp"
#include "processors/configuration/token_rows.hpp"
#include "tests/processors/applied_group.hpp"

namespace service_tokens_test {

using namespace troupe;
using namespace troupe::test;
using namespace std::string_literals;

namespace auth = processors::auth;

namespace {

std::string add_token(const std::string& name) {
  return auth::encode_token_command({auth::verb_token_add, "ann", name, {std::string(64, '0'), 5}});
}

std::string add_ann() {
  const auto hash = "$2b$10$" + std::string(53, '.');
  return auth::encode(auth::user_command{auth::verb_user_add, "ann", hash});
}

}  // namespace

TEST_CASE("the commands and the record of a service token have these bytes") {
  const auto hash = "d940" + hex(std::string(64, '0'));
  CHECK(hex(add_token("a")) == "970101a9" + hex("TOKEN_ADD") + "a3616e6ea161" + hash + "05");
  CHECK(hex(auth::encode_token_command({auth::verb_token_remove, "ann", "a"})) ==
        "950101ac" + hex("TOKEN_REMOVE") + "a3616e6ea161");
  CHECK(hex(auth::encode_token_record({std::string(64, '0'), 5})) == "95010404" + hash + "05");
  CHECK(auth::token_key("ann", "a") == "vtann\0a"s);
  CHECK(auth::restore_key("ann") == "vrann");
}

TEST_CASE("below level 4, a token command is refused as by a release without tokens") {
  persistence::memory_state state;
  const command entry{
      .index = raft::log_index{1}, .term = raft::term{1}, .data = raft::bytes(add_token("a"))};
  const codec::applying_at applying(feature_level::level_3);
  const auto refused = processors::accounts().apply(entry, *state.begin());
  CHECK_FALSE(refused.success);
  CHECK(refused.error == processors::configuration({}).apply(entry, *state.begin()).error);
}

TEST_CASE("a user has a limited number of service tokens") {
  applied_group<processors::accounts> g;
  std::vector commands{add_ann()};
  for (std::size_t i = 0; i < auth::tokens_per_user_max; ++i) {
    commands.push_back(add_token(std::to_string(i)));
  }
  REQUIRE(g.apply_together(commands));
  CHECK_FALSE(g.apply(add_token("more")).success);
  REQUIRE(g.apply(auth::encode_token_command({auth::verb_token_remove, "ann", "7"})).success);
  CHECK(g.apply(add_token("more")).success);
}

TEST_CASE("a restore ends the tokens of exactly the accounts that it changes") {
  using rows = persistence::rows_by_key;
  const rows before{{"u", "3"},
                    {"usame", "p"},
                    {"usame2", "new"},
                    {"uremoved", "p"},
                    {auth::restore_key("same"), "earlier"},
                    {auth::restore_key("same2"), "earlier"},
                    {auth::restore_key("removed"), "earlier"},
                    {auth::token_key("same", "a"), "kept"},
                    {auth::token_key("same2", "a"), "ended"},
                    {auth::token_key("removed", "a"), "ended"}};
  const rows saved{{"u", "4"}, {"usame", "p"}, {"usame2", "old"}, {"uadded", "p"}};
  const auto index = "\0\0\0\0\0\0\0\x09"s;
  CHECK(auth::token_rows_after(before, saved, raft::log_index{9}) ==
        rows{{auth::restore_key("same"), "earlier"},
             {auth::token_key("same", "a"), "kept"},
             {auth::restore_key("same2"), index},
             {auth::restore_key("added"), index}});
}

}  // namespace service_tokens_test
