// Ending a sign-in: DELETE /admin/v1/sign-in.
#include "http/access/client_check.hpp"
#include "processors/accounts.hpp"
#include "processors/configuration/token_rows.hpp"
#include "tests/http/secured_server.hpp"
#include "tests/processors/applied_group.hpp"

namespace sign_out_test {

using namespace troupe;
using namespace troupe::test;

namespace auth = processors::auth;

namespace {

struct browser {
  std::string front;
  std::string cookie;  ///< NAME=VALUE

  [[nodiscard]] http_headers headers() const {
    return {{"accessToken", front}, {"Cookie", cookie}};
  }
  [[nodiscard]] std::string cookie_removal() const {
    return cookie.substr(0, cookie.find('=')) + "=; Path=/; HttpOnly; SameSite=Strict; Max-Age=0";
  }
};

struct with_browsers : secured_server {
  with_browsers() { add_user("ann", "clerks", "@actor:shop:*", "r"); }

  [[nodiscard]] browser sign_in() const {
    ++*server.now_ms;
    const auto r = form("POST", "/nacos/v1/auth/login", "username=ann&password=secret&token=split");
    REQUIRE(r.status == 200);
    const auto cookie = r.header("Set-Cookie");
    return {nlohmann::json::parse(r.body)["accessToken"].get<std::string>(),
            cookie.substr(0, cookie.find(';'))};
  }
  [[nodiscard]] http_reply sign_out(const http_headers& by) const {
    return send("DELETE", "/admin/v1/sign-in", by);
  }
  [[nodiscard]] unsigned status_with(const http_headers& by) const {
    return get("/admin/v1/me", by).status;
  }
};

}  // namespace

TEST_CASE_METHOD(with_browsers, "signing out ends only that sign-in, and deletes its cookie",
                 "[access]") {
  const auto program = as("ann");
  const auto earlier = sign_in();
  const auto ended = sign_in();
  const auto later = sign_in();
  const auto r = sign_out(ended.headers());
  CHECK(r.body == R"({"user":"ann"})");
  CHECK(r.header("Set-Cookie") == ended.cookie_removal());
  CHECK(nlohmann::json::parse(get("/admin/v1/me", ended.headers()).body)["message"] ==
        "token expired!");
  CHECK(status_with(earlier.headers()) == 200);
  CHECK(status_with(later.headers()) == 200);
  CHECK(status_with(program) == 200);
}

TEST_CASE_METHOD(with_browsers, "no number of sign-outs ends a program's token", "[access]") {
  const auto program = as("ann");
  const auto oldest = sign_in();
  CHECK(sign_out(program).status == 400);
  for (std::size_t i = 0; i < auth::sign_outs_per_user_max; ++i) {
    REQUIRE(sign_out(sign_in().headers()).status == 200);
  }
  CHECK(status_with(program) == 200);
  CHECK(status_with(oldest.headers()) == 403);
  CHECK(status_with(sign_in().headers()) == 200);
}

TEST_CASE_METHOD(with_browsers, "a sign-out that fails still deletes the cookie", "[access]") {
  const auto one = sign_in();
  server.cluster->lose_leaders(true);
  const auto r = sign_out(one.headers());
  CHECK(r.status == 503);
  CHECK(r.header("Set-Cookie") == one.cookie_removal());
}

TEST_CASE_METHOD(with_browsers, "signing out ends what the sign-in has opened", "[access]") {
  const auto& accounts = server.cluster->accounts;
  // Connections compare the expiry with the system clock.
  const auto who = std::make_shared<http::authenticator>(settings(), accounts, nullptr);
  const auto token = who->token_for({"ann", accounts->find("ann").value().revision}, true).value();
  const auto checked = who->by_token(token).value();
  error admitted;
  http::check_client_account(who)({"", token}, "", [&](error e) { admitted = std::move(e); });
  REQUIRE(admitted.code == error_code::ok);
  const auto rejection = [&] {
    return http::check_client_request(*accounts, admitted.message, {}, nullptr).message;
  };
  CHECK_FALSE(checked.is_revoked(*accounts));
  CHECK(rejection() != "token expired!");
  REQUIRE(sign_out({{"accessToken", token}}).status == 200);
  CHECK(checked.is_revoked(*accounts));
  CHECK(rejection() == "token expired!");
  who->stop();
}

TEST_CASE("a node that loads the accounts again knows their sign-outs", "[access]") {
  const auto table = std::make_shared<http::account_table>();
  applied_group<processors::accounts> g(table);
  const auto hash = "$2b$10$" + std::string(53, '.');
  REQUIRE(g.apply(auth::encode(auth::user_command{auth::verb_user_add, "ann", hash})).success);
  const auth::token_command ends{auth::verb_token_sign_out, "ann", {}, {}, 5};
  REQUIRE(g.apply(auth::encode_token_command(ends)).success);
  g.load();
  CHECK(table->has_signed_out("ann", 5));
  CHECK_FALSE(table->has_signed_out("ann", 4));
  CHECK_FALSE(table->has_signed_out("bob", 5));
}

}  // namespace sign_out_test
