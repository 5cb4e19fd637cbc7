// The command and the row that end a sign-in.
#include <catch2/catch.hpp>

#include "codec/applied_level.hpp"
#include "processors/accounts.hpp"
#include "processors/configuration/token_rows.hpp"
#include "tests/processors/applied_group.hpp"

namespace sign_outs_test {

using namespace troupe;
using namespace troupe::test;

namespace auth = processors::auth;

namespace {

std::string sign_out(std::uint64_t id) {
  return auth::encode_token_command({auth::verb_token_sign_out, "ann", {}, {}, id});
}

std::string change_ann(std::string_view verb) {
  const auto hash = "$2b$10$" + std::string(53, '.');
  return auth::encode(auth::user_command{verb, "ann", hash});
}

struct with_ann {
  with_ann() { REQUIRE(g.apply(change_ann(auth::verb_user_add)).success); }

  [[nodiscard]] std::string row() const {
    const auto found = g.keys().find("voann");
    return found == g.keys().end() ? std::string() : std::string(found->second);
  }

  applied_group<processors::accounts> g;
};

}  // namespace

TEST_CASE_METHOD(with_ann, "the command and the row of a sign-out have these bytes") {
  CHECK(hex(sign_out(5)) == "950101ae" + hex("TOKEN_SIGN_OUT") + "a3616e6e05");
  REQUIRE(g.apply_together({sign_out(258), sign_out(5), sign_out(5)}));
  CHECK(hex(row()) == "00000000000000050000000000000102");
}

TEST_CASE_METHOD(with_ann, "below level 8, a sign-out is refused like an unknown token command") {
  const auto misspelt = [](std::string text) {
    return text.replace(text.find("SIGN_OUT"), 8, "SIGN_OFF");
  };
  const codec::applying_at applying(feature_level::level_7);
  const auto refused = g.apply(sign_out(5));
  REQUIRE_FALSE(refused.success);
  CHECK(misspelt(refused.error) == g.apply(misspelt(sign_out(5))).error);
}

TEST_CASE_METHOD(with_ann, "a user's sign-outs take limited space, and none is forgotten") {
  const std::uint64_t last = 4 * auth::sign_outs_per_user_max;
  for (std::uint64_t id = 2; id <= last; id += 2) REQUIRE(g.apply(sign_out(id)).success);
  REQUIRE(g.apply(sign_out(1)).success);
  CHECK(row().size() == 8 * auth::sign_outs_per_user_max);
  for (std::uint64_t id = 1; id <= last + 1; ++id) {
    INFO(id);
    CHECK(auth::is_signed_out(row(), id) == (id % 2 == 0 || id <= last / 2 + 1));
  }
}

TEST_CASE_METHOD(with_ann, "sign-outs are deleted with the password or the user") {
  REQUIRE(g.apply_together({sign_out(5), change_ann(auth::verb_user_update)}));
  CHECK(row().empty());
  REQUIRE(g.apply_together({sign_out(6), change_ann(auth::verb_user_remove), sign_out(7)}));
  CHECK(row().empty());
}

TEST_CASE("a restore keeps the sign-outs of an account whose tokens it keeps") {
  using rows = persistence::rows_by_key;
  const rows before{{"uann", "p"}, {auth::sign_outs_key("ann"), "kept"}};
  const rows saved{{"u", "1"}, {"uann", "p"}};
  CHECK(auth::token_rows_after(before, saved, raft::log_index{9}) ==
        rows{{auth::sign_outs_key("ann"), "kept"}});
}

}  // namespace sign_outs_test
