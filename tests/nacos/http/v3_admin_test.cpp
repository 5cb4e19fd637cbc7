// The Nacos 3 aliases of earlier routes: nacos/behaviour#versions.
#include <nlohmann/json.hpp>

#include "tests/http/running_server.hpp"
#include "tests/http/secured_server.hpp"

namespace v3_admin_test {

using namespace troupe;
using namespace troupe::test;

namespace {

using json = nlohmann::json;

const std::string admin = "/nacos/v3/admin";

/// The data of a Result.
json data_of(const http_reply& r) {
  INFO(r.status << ' ' << r.body);
  const auto said = json::parse(r.body);
  REQUIRE(said.at("code") == 0);
  return said.at("data");
}

}  // namespace

TEST_CASE("Nacos 3: services and instances") {
  const running_server s;
  const std::string orders = "?serviceName=orders&groupName=g&namespaceId=dev";
  const std::string at = orders + "&ip=127.0.0.1&port=80&ephemeral=false";
  const auto instance = admin + "/ns/instance";
  CHECK(data_of(s.send("POST", instance + at)) == "ok");
  CHECK(data_of(s.send("PUT", instance + "/partial" + at + "&weight=3")) == "ok");
  CHECK(data_of(s.get(instance + at)).at("weight") == 3.0);
  CHECK(data_of(s.get(instance + "/list" + orders)).size() == 1);
  const auto page = data_of(s.get(admin + "/ns/service/list?namespaceId=dev&pageSize=1"));
  CHECK(page.at("totalCount") == 1);
  CHECK(page.at("pagesAvailable") == 1);
  CHECK(page.at("pageItems").at(0).at("name") == "orders");
  CHECK(data_of(s.get(admin + "/ns/service" + orders)).at("groupName") == "g");
  CHECK(data_of(s.get(admin + "/ns/service/subscribers" + orders)).at("totalCount") == 0);
  CHECK(data_of(s.get(admin + "/ns/health/checkers")).contains("TCP"));
  CHECK(data_of(s.get(admin + "/ns/ops/metrics")).at("status") == "UP");
  CHECK(data_of(s.send("DELETE", instance + at)) == "ok");
  const auto missing = s.get(admin + "/ns/service?groupName=g");
  CHECK(missing.status == 400);
  CHECK(json::parse(missing.body).at("code") == 10000);
}

TEST_CASE("Nacos 3: configurations and their history") {
  const running_server s;
  const std::string key = "?dataId=a&groupName=g&namespaceId=dev";
  const auto config = admin + "/cs/config";
  CHECK(data_of(s.send("POST", config + key + "&content=1&type=Json")) == true);
  CHECK(data_of(s.send("POST", config + key + "&content=2")) == true);
  const auto shown = data_of(s.get(config + key));
  CHECK(shown.at("content") == "2");
  CHECK(shown.at("groupName") == "g");
  CHECK(shown.at("namespaceId") == "dev");
  const auto list = data_of(s.get(config + "/list?namespaceId=dev&dataId=*"));
  CHECK(list.at("totalCount") == 1);
  CHECK_FALSE(list.at("pageItems").at(0).contains("content"));
  const auto changes = data_of(s.get(admin + "/cs/history/list" + key));
  CHECK(changes.at("totalCount") == 2);
  CHECK(changes.at("pageItems").at(0).at("createTime") == 1'700'000'000'000);
  CHECK(data_of(s.get(admin + "/cs/history" + key + "&nid=2")).at("content") == "1");
  CHECK(s.get(config + "/beta" + key).status == 404);
  const auto read = data_of(s.get("/nacos/v3/client/cs/config" + key));
  CHECK(read.at("content") == "2");
  CHECK(read.at("contentType") == "json");
  CHECK(read.at("beta") == false);
  CHECK(data_of(s.send("DELETE", config + "/batch?ids=1")) == true);
  const auto gone = s.get("/nacos/v3/client/cs/config" + key);
  CHECK(gone.status == 200);
  CHECK(json::parse(gone.body).at("code") == 20004);
  CHECK(s.get(config + key).status == 404);
}

TEST_CASE("Nacos 3: namespaces, state and accounts") {
  const running_server s;
  CHECK(data_of(s.send("POST", admin + "/core/namespace?namespaceId=dev&namespaceName=Dev")) ==
        true);
  CHECK(data_of(s.get(admin + "/core/namespace/list")).size() == 2);
  CHECK(data_of(s.get(admin + "/core/namespace/check?namespaceId=dev")) == 1);
  CHECK(data_of(s.get(admin + "/core/namespace/check?namespaceId=x&customNamespaceId=dev")) == 0);
  CHECK(data_of(s.get(admin + "/core/state")).at("auth_enabled") == "false");
  CHECK(data_of(s.get(admin + "/core/state/readiness")) == "ok");
  CHECK(data_of(s.send("POST", "/nacos/v3/auth/user?username=ann&password=x")) ==
        "create user ok!");
  CHECK(data_of(s.get("/nacos/v3/auth/user/list?pageNo=1&pageSize=9")).at("totalCount") == 1);
  const auto again = s.send("POST", "/nacos/v3/auth/user?username=ann&password=x");
  CHECK(again.status == 400);
  CHECK(json::parse(again.body).at("data") == "caused: user 'ann' already exist!;");
}

TEST_CASE_METHOD(secured_server,
                 "Nacos 3: a parameter under its older name bypasses no access check", "[access]") {
  add_user("ann", "developer", "dev:g:config/mine", "rw");
  const auto ann = as("ann");
  const std::string mine = "dataId=mine&groupName=g&namespaceId=dev";
  const auto publish = [&](const std::string& query) {
    return send("POST", admin + "/cs/config?content=1&" + query, ann).status;
  };
  CHECK(publish(mine) == 200);
  CHECK(publish("group=h&tenant=test&" + mine) == 200);
  CHECK(get("/nacos/v1/cs/configs?dataId=mine&group=h&tenant=test", as("nacos")).status == 404);
  CHECK(publish("dataId=mine&group=g&tenant=dev") == 403);
  CHECK(get(admin + "/core/namespace/list", ann).status == 403);
}

}  // namespace v3_admin_test
