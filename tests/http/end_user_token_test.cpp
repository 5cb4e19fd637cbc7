// Tokens for end users: their signature and expiry, and that only the routes of actors take them.
#include "http/access/end_user_token.hpp"

#include <future>

#include "http/access/client_check.hpp"
#include "tests/http/secured_server.hpp"

namespace end_user_token_test {

using namespace troupe;
using namespace troupe::test;

namespace {

constexpr std::uint64_t issued_ms = 1'700'000'000'000;

http::end_user_claims claims_of(const std::string& subject) {
  return {"shop", subject, issued_ms + 1'000, {}, {{"order", {}, "", {"rw"}}}};
}

struct with_end_user : secured_server {
  with_end_user() {
    auto claims = claims_of("nacos");
    claims.issuer = who->issuer_of({}, "nacos").value();
    token = who->end_users().sign(claims);
  }

  [[nodiscard]] std::string recognised(const std::string& sent) const {
    std::string text;
    who->by_end_user_token(
        sent, [&](const auto& found) { text = found ? (*found)->caller() : found.error().text; });
    return text;
  }

  std::uint64_t now_ms = issued_ms;
  const std::shared_ptr<http::authenticator> who = std::make_shared<http::authenticator>(
      settings(), server.cluster->accounts, [this] { return now_ms; });
  std::string token;
};

}  // namespace

TEST_CASE_METHOD(with_end_user, "an end user's token needs its signature, and expires",
                 "[access]") {
  CHECK(recognised(token) == "user:nacos");
  const auto forged = http::end_user_signer(std::nullopt).sign(claims_of("eve"));
  CHECK(recognised(forged) == "Invalid signature");
  CHECK(recognised(forged.substr(0, forged.rfind('.')) + token.substr(token.rfind('.'))) ==
        "Invalid signature");
  for (std::size_t size = 0; size < token.size(); ++size) {
    CHECK(recognised(token.substr(0, size)) != "user:nacos");
  }
  now_ms += 1'000;
  CHECK(recognised(token) == "token expired!");
}

TEST_CASE("without a key, a token is read unsigned, but must be well-formed", "[access]") {
  const http::end_user_signer open(std::nullopt);
  CHECK(open.read(open.sign(claims_of("é")), issued_ms).value()->caller() == "user:é");
  for (const auto* payload : {"", "{", "[]", "{}", R"({"can":[1],"exp":1})"}) {
    CHECK_FALSE(open.read("troupe-user." + http::base64_encode(payload) + ".unsigned", 0));
  }
}

TEST_CASE_METHOD(with_end_user, "no end user shares a caller with an older account", "[access]") {
  server.cluster->accounts->user_put("user:nacos", {"hash", raft::log_index{3}});
  CHECK(recognised(token).starts_with("an account has the name"));
}

TEST_CASE_METHOD(with_end_user, "an end user's token passes only where none is needed",
                 "[access]") {
  int rejected = 0;
  for (auto [method, path] : server.routes()) {
    if (const auto open = path.find('{'); open != std::string::npos) {
      path.replace(open, path.find('}') + 1 - open, "a");
    }
    if (send(method, path).status != 403) continue;
    INFO(method << ' ' << path);
    CHECK(send(method, path, {{"Authorization", "Bearer " + token}}).status == 403);
    CHECK(send(method, path + "?accessToken=" + token).status == 403);
    CHECK(form(method, path, "accessToken=" + token).status == 403);
    ++rejected;
  }
  CHECK(rejected > 100);

  // As gRPC and the peer port check it.
  CHECK(who->by_token(token).error().text == http::not_for_end_users().text);
  std::promise<error> native;
  http::check_client_account(who)({"", token}, "",
                                  [&](error e) { native.set_value(std::move(e)); });
  CHECK(native.get_future().get().code == error_code::refused);
}

}  // namespace end_user_token_test
