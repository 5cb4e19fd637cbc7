// Service tokens, the end of tokens, and what a node says while its accounts are not current.
#include "http/access/service_token.hpp"

#include <future>

#include "groups/requests/shard_names.hpp"
#include "http/access/client_check.hpp"
#include "nacos/operations/read_grant.hpp"
#include "processors/configuration/account_messages.hpp"
#include "tests/http/secured_server.hpp"

namespace service_token_test {

using namespace troupe;
using namespace troupe::test;
using nlohmann::json;

namespace {

struct with_tokens : secured_server {
  with_tokens() { add_user("shop", "workers", "@actor:shop:*", "rw"); }

  [[nodiscard]] http_reply tokens(const std::string& method, const std::string& query) const {
    return send(method, "/admin/v1/tokens?" + query, admin);
  }
  [[nodiscard]] std::string create(const std::string& name) const {
    const auto made = tokens("POST", "user=shop&name=" + name);
    REQUIRE(made.status == 200);
    return json::parse(made.body)["token"];
  }
  static http_headers bearer(const std::string& token) {
    return {{"Authorization", "Bearer " + token}};
  }
  [[nodiscard]] unsigned status_with(const std::string& token) const {
    return get("/admin/v1/me", bearer(token)).status;
  }

  const http_headers admin = as("nacos");
};

}  // namespace

TEST_CASE_METHOD(with_tokens, "a service token lasts until it or its user is removed", "[access]") {
  const auto one = create("one");
  const auto two = create("two");
  *server.now_ms += 1'000;
  REQUIRE(form("PUT", "/nacos/v1/auth/users", "username=shop&newPassword=b", admin).status == 200);
  CHECK(status_with(one) == 200);
  CHECK(json::parse(tokens("GET", "user=shop").body)["tokens"] ==
        json::parse(R"([{"user":"shop","name":"one","created_ms":1700000000000},
                        {"user":"shop","name":"two","created_ms":1700000000000}])"));
  CHECK(tokens("GET", "user=nacos").body == R"({"tokens":[]})");

  CHECK(tokens("DELETE", "user=shop&name=one").status == 200);
  CHECK(status_with(create("one")) == 200);
  CHECK(status_with(one) == 403);
  CHECK(status_with(two) == 200);

  REQUIRE(send("DELETE", "/nacos/v1/auth/users?username=shop", admin).status == 200);
  add_user("shop", "others", "@actor:shop:*", "rw");
  CHECK(status_with(two) == 403);
}

TEST_CASE_METHOD(with_tokens, "a service token does not expire", "[access]") {
  const auto token = create("one");
  *server.now_ms += 1'000'000'000'000;
  CHECK(status_with(token) == 200);
}

TEST_CASE_METHOD(with_tokens, "invalid requests about tokens are rejected", "[access]") {
  const auto token = create("one");
  const auto code = [&](const char* method, const std::string& query) {
    return json::parse(tokens(method, query).body).value("code", "");
  };
  CHECK(code("POST", "user=shop&name=one") == "refused");
  CHECK(code("POST", "user=absent&name=one") == "refused");
  CHECK(code("DELETE", "user=shop&name=typo") == "not_found");
  CHECK(code("GET", "user=absent") == "not_found");
  for (const auto* query : {"name=a", "user=shop", "user=shop&name=a%20b", "user=shop&name=-a"}) {
    CHECK(code("POST", query) == "invalid_argument");
  }
  CHECK(status_with(token) == 200);
}

TEST_CASE_METHOD(with_tokens, "a service token cannot obtain other credentials", "[access]") {
  const auto by = bearer(create("one"));
  CHECK(send("POST", "/admin/v1/tokens?user=shop&name=more", by).status == 403);
  CHECK(form("PUT", "/nacos/v1/auth/users", "username=shop&newPassword=b", by).status == 403);
}

TEST_CASE_METHOD(with_tokens, "a revocation ends native connections and pushes", "[access]") {
  const auto token = create("one");
  const auto& accounts = server.cluster->accounts;
  const auto who = std::make_shared<http::authenticator>(settings(), accounts, nullptr);
  error admitted;
  http::check_client_account(who)({"", token}, "", [&](error e) { admitted = std::move(e); });
  REQUIRE(admitted.code == error_code::ok);
  codec::request shard_count;
  shard_count.kind = codec::request_kind::query_local;
  shard_count.group = groups::shard_count_name("shop");
  const auto request = [&] {
    const auto checked =
        http::check_client_request(*accounts, admitted.message, shard_count, nullptr);
    // Otherwise a session would take the denial for the outcome of its command.
    CHECK((checked.reason == error_reason::access_denied) == (checked.code == error_code::refused));
    return checked.code;
  };
  const http::read_grant grant(accounts, std::make_shared<http::credential>(*who->by_token(token)));
  CHECK(request() == error_code::ok);
  CHECK(grant.is_valid());
  REQUIRE(tokens("DELETE", "user=shop&name=one").status == 200);
  CHECK(request() == error_code::refused);
  CHECK_FALSE(grant.is_valid());
  who->stop();
}

TEST_CASE("a token of another cluster with the same key and revision is rejected", "[access]") {
  const secured_server one;
  const secured_server other;
  CHECK(other.get("/admin/v1/me", other.as("nacos")).status == 200);
  CHECK(other.get("/admin/v1/me", one.as("nacos")).status == 403);
}

TEST_CASE_METHOD(with_tokens, "a node whose accounts may be stale returns 503 instead of 403",
                 "[access]") {
  const auto known = create("one");
  const http::token_signer signer(*settings().key, std::chrono::seconds(60));
  const auto statuses = [&] {
    const auto now_s = *server.now_ms / 1'000;
    return std::vector{
        status_with(*http::make_service_token()),
        status_with(*signer.sign({"newcomer", 9}, now_s)),
        status_with(*signer.sign({"shop", 999}, now_s)),
        form("POST", "/nacos/v1/auth/login", "username=newcomer&password=secret").status,
        form("POST", "/nacos/v1/auth/login", "username=shop&password=newer").status,
        get("/kv/v1/key", bearer(known)).status};
  };
  server.cluster->lose_leaders(true);
  CHECK(statuses() == std::vector<unsigned>(6, 503));
  CHECK(json::parse(get("/kv/v1/key", bearer(known)).body)["retriable"] == true);
  CHECK(tokens("GET", "").status == 503);
  // These need no newer accounts.
  CHECK(status_with(known) == 200);
  CHECK(status_with(token_of("shop")) == 200);
  CHECK(status_with("rubbish") == 403);
  CHECK(get("/admin/v1/me").status == 403);
  server.cluster->lose_leaders(false);
  CHECK(statuses() == std::vector<unsigned>(6, 403));
}

TEST_CASE_METHOD(with_tokens, "a token that the node is about to apply is accepted", "[access]") {
  namespace auth = processors::auth;
  const auto token = *http::make_service_token();
  const auto hash = http::hash_of_secret(token);
  server.cluster->hold("nacos_config");
  auto added = server.cluster->group("nacos_config")
                   .propose(encode_token_command(
                       auth::token_command{auth::verb_token_add, "shop", "late", {hash, 1}}));
  http::authenticator who(settings(), server.cluster->accounts, nullptr);
  who.confirm_with(std::make_shared<http::account_barrier>());
  who.barrier()->read_from(server.cluster);
  std::promise<std::string> user;
  who.by_token(token, [&](const auto& found) { user.set_value(found ? found->user : ""); });
  server.cluster->release();
  CHECK(user.get_future().get() == "shop");
  CHECK(added.get());
  who.stop();
}

}  // namespace service_token_test
