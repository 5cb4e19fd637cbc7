// Which native clients are admitted, based on the HTTP server's accounts.
#include "http/access/client_check.hpp"

#include <future>

#include "codec/catalog.hpp"
#include "durable/encoding/schema.hpp"
#include "durable/protocol.hpp"
#include "processors/configuration/account_messages.hpp"
#include "tests/http/secured_server.hpp"

namespace client_check_test {

using namespace troupe;
using namespace troupe::test;

TEST_CASE_METHOD(secured_server, "only administrators and users of actors may connect natively",
                 "[access]") {
  add_user("ann", "developer", "*:*:*", "rw");
  add_user("bob", "clerk", "@actor:shop:order/*", "r");
  const auto who = std::make_shared<http::authenticator>(
      settings(), server.cluster->accounts, [] { return 1'700'000'000'000; },
      http::password_hasher::settings{1, 4, 4});
  const auto check = http::check_client_account(who);
  const auto told = [&](const std::string& user, const std::string& secret) {
    std::promise<error> answer;
    check({user, secret}, "127.0.2.7", [&](error e) { answer.set_value(std::move(e)); });
    const auto e = answer.get_future().get();
    CHECK((e.code == error_code::ok || e.code == error_code::refused));
    return e.code == error_code::ok ? "welcome " + e.message.substr(0, e.message.find('\0'))
                                    : e.message;
  };
  CHECK(told("nacos", "secret") == "welcome nacos");
  CHECK(told("", admin_token()) == "welcome nacos");
  CHECK(told("nacos", "wrong") == "the user name or the password is wrong");
  CHECK(told("ann", "secret") == "authorization failed!");
  CHECK(told("", token_of("ann")) == "authorization failed!");
  CHECK(told("bob", "secret") == "welcome bob");
  CHECK(told("", "rubbish") == "token invalid!");
  CHECK(told("nacos", "") == "the user name or the password is wrong");
  CHECK(told("", "").rfind("clients must authenticate", 0) == 0);
  who->stop();
}

TEST_CASE_METHOD(secured_server, "a native user may send only permitted actor requests",
                 "[access]") {
  using kind = codec::request_kind;
  add_user("ann", "developer", "*:*:*", "rw");
  add_user("bob", "reader", "@actor:shop:order/a*", "r");
  add_user("eve", "writer", "@actor:*:*", "w");
  const auto shop = std::make_shared<durable::schema>();
  auto& indexes = shop->actors["order"].indexes;
  const auto allowed = [&](kind how, const std::string& group, const std::string& bytes) {
    codec::request r;
    r.kind = how;
    r.group = group;
    r.data = raft::bytes(bytes);
    const auto schema_of = [&](const std::string& app) { return app == "shop" ? shop : nullptr; };
    std::string users;
    for (const std::string user : {"nacos", "ann", "bob", "eve", ""}) {
      const auto checked =
          http::check_client_request(*server.cluster->accounts, user, r, schema_of);
      if (checked.code == error_code::ok) users += user + ';';
    }
    return users;
  };
  const auto call = encode(durable::call_command{{"order", "a1"}});
  const auto query = encode(durable::actor_query{{"order", "a1"}});
  CHECK(allowed(kind::propose, "shop", call) == "nacos;eve;");
  CHECK(allowed(kind::query, "shop", query) == "nacos;bob;");
  CHECK(allowed(kind::query_local, "shop", encode(durable::poll_query{{"order", "a1"}})) ==
        "nacos;bob;");
  CHECK(allowed(kind::query, "shop", encode(durable::actor_query{{"order", "b1"}})) == "nacos;");
  CHECK(allowed(kind::query, "shop", encode(durable::actors_query{"order", "", 9, "a"})) ==
        "nacos;bob;");
  CHECK(allowed(kind::query, "shop", encode(durable::actors_query{"order", "a"})) == "nacos;");
  const auto with_states = encode(durable::actors_query{"order", "", 9, "a", {}, true});
  CHECK(allowed(kind::query, "shop", with_states) == "nacos;");
  indexes = {"phase"};
  CHECK(allowed(kind::query, "shop", with_states) == "nacos;");
  CHECK(allowed(kind::propose, "shop:3", call) == "nacos;eve;");
  CHECK(allowed(kind::query, "shop:3", query) == "nacos;bob;");
  CHECK(allowed(kind::propose, "shop:directory", call) == "nacos;");
  CHECK(allowed(kind::query_local, "shop:shards", "") == "nacos;ann;bob;eve;;");
  CHECK(allowed(kind::propose, "kv", call) == "nacos;");
  CHECK(allowed(kind::propose, "shop", encode(durable::start_command{})) == "nacos;");
  CHECK(allowed(kind::query, "shop", encode(durable::inspect_query{{"order", "a1"}})) == "nacos;");

  indexes = {};
  const std::pair<std::string, std::string> narrow[] = {
      {"call:pay", encode(durable::actor_query{{"order", "a1"}, "pay"})},
      {"watch", encode(durable::poll_query{{"order", "a1"}})},
      {"list", encode(durable::actors_query{"order", "", 9, "a"})},
      {"states", with_states}};
  auto& accounts = *server.cluster->accounts;
  for (const auto& granted : narrow) {
    const processors::auth::permission one{"developer", "@actor:shop:order/a*", granted.first};
    accounts.permission_put(one);
    for (const auto& [action, bytes] : narrow) {
      INFO(granted.first << " for " << action);
      CHECK(allowed(kind::query, "shop", bytes).starts_with("nacos;ann;") ==
            (action == granted.first));
    }
    CHECK(allowed(kind::propose, "shop", encode(durable::call_command{{"order", "a1"}, "pay"}))
              .starts_with("nacos;ann;") == (granted.first == "call:pay"));
    accounts.permission_erased(one);
  }
  const auto start_and_pay = encode(durable::call_command{{"order", "a1"}, "start.pay"});
  for (const auto& actions :
       {std::pair{"call:start*", "call:pay"}, std::pair{"call:pay", "call:start"}}) {
    const processors::auth::permission first{"developer", "@actor:shop:order/a*", actions.first};
    const processors::auth::permission second{"developer", "@actor:shop:order/a*", actions.second};
    accounts.permission_put(first);
    CHECK_FALSE(allowed(kind::propose, "shop", start_and_pay).starts_with("nacos;ann;"));
    accounts.permission_put(second);
    CHECK(allowed(kind::propose, "shop", start_and_pay).starts_with("nacos;ann;"));
    accounts.permission_erased(first);
    accounts.permission_erased(second);
  }
  for (const auto how : {kind::propose_session, kind::transfer, kind::change, kind::members}) {
    CHECK(allowed(how, "shop", call) + allowed(how, "shop", query) == "nacos;nacos;");
  }
}

TEST_CASE_METHOD(secured_server, "a native user may change only permitted groups", "[access]") {
  using action = codec::catalog_action;
  add_user("ann", "developer", "*:*:*", "rw");
  add_user("bob", "reader", "@group:tenant:*", "r");
  add_user("eve", "writer", "@group:tenant:eu-*", "rw");
  const auto allowed = [&](const std::string& group, const codec::catalog_request& asked) {
    codec::request r;
    r.kind = codec::request_kind::query_local;
    r.group = group;
    r.data = raft::bytes(codec::encode_catalog_request(asked));
    const auto is_kind = [](const std::string& name) { return name == "tenant"; };
    std::string users;
    for (const std::string user : {"nacos", "ann", "bob", "eve"}) {
      const auto why =
          http::check_client_request(*server.cluster->accounts, user, r, nullptr, is_kind);
      if (why.code == error_code::ok) users += user + ';';
    }
    return users;
  };
  const std::string catalog(codec::catalog_name);
  CHECK(allowed(catalog, {action::create, "tenant:eu-1"}) == "nacos;eve;");
  CHECK(allowed(catalog, {action::remove, "tenant:us-1"}) == "nacos;");
  CHECK(allowed(catalog, {action::remove, "kv"}) == "nacos;");
  CHECK(allowed(catalog, {action::list, "tenant"}) == "nacos;bob;");
  CHECK(allowed(catalog, {action::find, "tenant:eu-1@7"}) == "nacos;bob;eve;");
  permit("developer", "@group:tenant:us-1", "query");
  CHECK(allowed(catalog, {action::find, "tenant:us-1"}) == "nacos;ann;bob;");
  CHECK(allowed(catalog, {action::find, "tenant:us-10"}) == "nacos;bob;");
  CHECK(allowed(catalog, {action::list, "tenant"}) == "nacos;bob;");
  permit("writer", "@group:tenant:*", "w");
  CHECK(allowed(catalog, {action::place, "tenant"}) == "nacos;");
  CHECK(allowed(catalog, {action::set_quota, "tenant"}) == "nacos;");
  CHECK(allowed(catalog, {action::set_quota, "tenant:eu-1"}) == "nacos;");
  CHECK(allowed("tenant:eu-1", {}) == "nacos;");
  CHECK(allowed("tenant:shards", {}) == "nacos;");
}

TEST_CASE_METHOD(secured_server, "a native user may use only permitted groups", "[access]") {
  using kind = codec::request_kind;
  auto& accounts = *server.cluster->accounts;
  add_user("ann", "service", "*:*:*", "rw");
  const auto is_kind = [](const std::string& name) { return name == "tenant"; };
  const auto schema_of = [](const std::string&) { return std::make_shared<durable::schema>(); };
  const auto check = [&](kind how, const std::string& group) {
    codec::request r;
    r.kind = how;
    r.group = group;
    return http::check_client_request(accounts, "ann", r, schema_of, is_kind).code;
  };
  const std::map<kind, std::string> needs{
      {kind::propose, "command"}, {kind::propose_session, "command"},
      {kind::query, "query"},     {kind::query_local, "query"},
      {kind::transfer, ""},       {kind::change, ""}};
  const std::map<std::string, bool> groups{
      {"tenant:acme", true},    {"tenant:acme@7", true}, {"tenant:acme2", false},
      {"tenant:acm", false},    {"tenant:Acme", false},  {"tenant:acme2@7", false},
      {"tenant:acme:x", false}, {"tenant", false},       {"kv", false}};
  for (const std::string granted : {"command", "query", "r", "w", "rw"}) {
    const processors::auth::permission one{"service", "@group:tenant:acme", granted};
    accounts.permission_put(one);
    for (const auto& [how, needed] : needs) {
      for (const auto& [group, is_covered] : groups) {
        CAPTURE(granted, how, group);
        const bool is_permitted = is_covered && granted == needed;
        CHECK(check(how, group) == (is_permitted ? error_code::ok : error_code::refused));
      }
    }
    accounts.permission_erased(one);
  }
  accounts.permission_put({"service", "@group:*:*", "command"});
  CHECK(check(kind::propose, "shop:0") == error_code::refused);  // the shard of an app
}

}  // namespace client_check_test
