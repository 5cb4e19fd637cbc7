// Permissions for the actors of an app with a group for each tenant.
#include <catch2/catch.hpp>

#include "durable/encoding/schema.hpp"
#include "durable/protocol.hpp"
#include "http/access/client_check.hpp"
#include "processors/configuration/account_messages.hpp"

namespace tenant_permissions_test {

using namespace troupe;
using kind = codec::request_kind;

namespace {

/// The app `log` has tenants, and `shop` has none.
class tenant_accounts {
 public:
  tenant_accounts() {
    accounts.find_tenants_with([](const std::string& app) { return app == "log"; });
    accounts.check_groups_with([this](const std::string& group) { return group != unconfirmed; });
    accounts.role_bound("ann", "own");
  }

  void grant(std::string_view resource, std::string_view action = "rw") {
    accounts.permission_put({"own", resource, action});
  }
  [[nodiscard]] bool may_call(const std::string& app, const std::string& name) const {
    return accounts.permits("ann", {"@actor", app, name, true}, http::access_mode::write);
  }
  [[nodiscard]] error_code check(kind how, const std::string& group, std::string data) const {
    codec::request r;
    r.kind = how;
    r.group = group;
    r.data = raft::bytes(std::move(data));
    const auto schema_of = [](const std::string&) { return std::make_shared<durable::schema>(); };
    const auto is_kind = [](const std::string& name) { return name == "log"; };
    return http::check_client_request(accounts, "ann", r, schema_of, is_kind).code;
  }
  [[nodiscard]] error_code call(const std::string& group, const std::string& key) const {
    return check(kind::propose, group, encode(durable::call_command{{"part", key}}));
  }
  [[nodiscard]] std::vector<std::string> ending_with(std::string_view name) const {
    std::vector<std::string> resources;
    for (const auto& row : accounts.permissions_naming(name)) resources.push_back(row.resource);
    return resources;
  }

  http::account_table accounts;
  std::string unconfirmed;
};

}  // namespace

TEST_CASE_METHOD(tenant_accounts, "a wildcard for the type does not reach into another tenant",
                 "[tenants]") {
  grant("@actor:*:*/acme/*");
  CHECK(may_call("log", "part/acme/a"));
  CHECK_FALSE(may_call("log", "part/zeta/acme/a"));
  CHECK(may_call("shop", "part/zeta/acme/a"));
  grant("@actor:log:part/z*");
  CHECK(may_call("log", "part/zeta/acme/a"));
}

TEST_CASE_METHOD(tenant_accounts, "a permission for one tenant waits until its group is confirmed",
                 "[tenants]") {
  grant("@actor:log:part/acme/*");
  unconfirmed = "log:acme";
  CHECK_FALSE(may_call("log", "part/acme/a"));
  CHECK_FALSE(accounts.are_groups_current("ann"));
  CHECK(call("log:acme", "acme/a") == error_code::no_leader);
  grant("@actor:log:part/ac*");
  CHECK(may_call("log", "part/acme/a"));
}

TEST_CASE_METHOD(tenant_accounts, "only the permissions that name a tenant end with it",
                 "[tenants]") {
  for (const auto* resource :
       {"@actor:log:*/acme/*", "@actor:log:part/acme", "@group:log:acme", "@actor:log:part/acme*",
        "@actor:log:part/acme-eu/*", "@actor:log:*", "@actor:*:part/acme/*", "@actor:log:part/*",
        "@actor:logs:part/acme/*"}) {
    grant(resource);
  }
  using list = std::vector<std::string>;
  CHECK(ending_with("log:acme") ==
        list{"@actor:log:*/acme/*", "@actor:log:part/acme", "@group:log:acme"});
  CHECK(ending_with("log").size() == 4);
  accounts.permission_erased({"own", "@actor:log:part/acme-eu/*", "rw"});
  CHECK(ending_with("log:acme-eu").empty());
}

TEST_CASE_METHOD(tenant_accounts, "a permission may name a tenant by its exact name", "[tenants]") {
  const auto split = [this](std::string_view written) {
    const auto exact = accounts.split_exact_resource(written);
    return exact ? exact->group + ' ' + exact->plain : "";
  };
  CHECK(split("@actor:log:part/acme@17/*") == "log:acme@17 @actor:log:part/acme/*");
  CHECK(split("@actor:log:*/acme@17") == "log:acme@17 @actor:log:*/acme");
  CHECK(split("@group:log:acme@17") == "log:acme@17 @group:log:acme");
  for (const auto* plain :
       {"@actor:log:part/acme/ann@17", "@actor:shop:part/ann@17",
        "@actor:log:", "@actor:log:part/acme@", "@actor:log:acme@17", "@group:log:acme", "x"}) {
    CAPTURE(plain);
    CHECK(split(plain).empty());
  }
}

TEST_CASE_METHOD(tenant_accounts, "a native user reaches a tenant only through its own actors",
                 "[tenants]") {
  grant("@group:log:*", "command");
  grant("@group:log:*", "query");
  CHECK(call("log:acme", "acme/a") == error_code::refused);
  CHECK(check(kind::query, "log:acme", "raw") == error_code::refused);
  CHECK(check(kind::query_local, "log:shards", "raw") == error_code::refused);
  CHECK(check(kind::query_local, "log:shards", "") == error_code::ok);

  grant("@actor:log:part/acme/*");
  for (const auto* group : {"log:acme", "log:acme@17", "log"}) {
    CHECK(call(group, "acme/a") == error_code::ok);
  }
  for (const auto* group : {"log:zeta", "log:acme2", "log:0", "log:shards"}) {
    CHECK(call(group, "acme/a") == error_code::refused);
  }
  CHECK(call("log:zeta", "zeta/a") == error_code::refused);
  const auto list = encode(durable::actors_query{"part", "", 9, "acme/"});
  CHECK(check(kind::query, "log:acme", list) == error_code::ok);
  CHECK(check(kind::query, "log:zeta", list) == error_code::refused);
}

}  // namespace tenant_permissions_test
