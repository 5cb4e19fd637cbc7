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

TEST_CASE("Nacos 3: instances, services and clients have the field names of Nacos 3") {
  const running_server s;
  const std::string orders = "?serviceName=orders&groupName=g&namespaceId=dev";
  const std::string at = orders + "&ip=127.0.0.1&port=80&ephemeral=false&clusterName=east";
  CHECK(data_of(s.send("POST", admin + "/ns/instance" + at + "&enabled=false")) == "ok");
  const auto instance = data_of(s.get(admin + "/ns/instance" + at));
  CHECK(instance.at("enabled") == false);
  CHECK(instance.at("ephemeral") == false);
  const auto service = data_of(s.get(admin + "/ns/service" + orders));
  CHECK(service.at("namespaceId") == "dev");
  CHECK(service.at("clusterMap").at("east").at("useInstancePortForCheck") == true);
  const auto listed =
      data_of(s.get(admin + "/ns/service/list?namespaceId=dev&withInstances=true")).at("pageItems");
  CHECK(listed.at(0).at("serviceName") == "orders");
  CHECK(listed.at(0).at("clusterMap").at("east").at("hosts") == json::array({instance}));
  CHECK(data_of(s.get(admin + "/ns/client/publish/list?clientId=127.0.0.1:80%23false")) ==
        json::parse(R"([{"namespaceId":"dev","groupName":"g","serviceName":"orders",
                         "publisherInfo":{"ip":"127.0.0.1","port":80,"clusterName":"east"}}])"));
  CHECK(json::parse(s.send("PUT", admin + "/ns/cluster" + orders).body).at("code") == 10000);
  CHECK(s.get(admin + "/ns/instance/list?serviceName=unknown").status == 404);
  CHECK(json::parse(s.send("PUT", admin + "/ns/instance/partial" + orders + "&ip=a&port=1").body)
            .at("code") == 20004);
}

TEST_CASE("after v1, an instance list takes several clusters in clusterName") {
  const running_server s;
  const std::string instance = "/nacos/v2/ns/instance?serviceName=orders&ip=127.0.0.1";
  for (const auto* at : {"&port=1&clusterName=a", "&port=2&clusterName=b", "&port=3"}) {
    CHECK(data_of(s.send("POST", instance + at)) == "ok");
  }
  const std::string list = "/ns/instance/list?serviceName=orders&clusterName=a,b";
  CHECK(data_of(s.get("/nacos/v2" + list)).at("hosts").size() == 2);
  CHECK(data_of(s.get("/nacos/v3/client" + list)).size() == 2);
  CHECK(s.get("/nacos/v2" + list + "%20c").status == 400);
}

TEST_CASE("Nacos 3: details of a configuration are kept, cleared and changed as asked") {
  const running_server s;
  const std::string key = "?dataId=a&groupName=g&namespaceId=dev";
  const auto config = admin + "/cs/config";
  const auto after = [&](const char* method, const std::string& target) {
    CHECK(data_of(s.send(method, config + target)) == true);
    return data_of(s.get(config + key));
  };
  CHECK(s.send("PUT", config + "/metadata" + key + "&desc=d").status == 404);
  auto shown = after("POST", key + "&content=1&type=yaml&appName=shop&config_tags=x&username=ann" +
                                 "&encryptedDataKey=k");
  CHECK(shown.at("configTags") == "x");
  CHECK(shown.at("createUser") == "ann");
  shown["desc"] = "d";
  shown["configTags"] = "y";
  CHECK(after("PUT", "/metadata" + key + "&desc=d&configTags=y&content=2&appName=") == shown);
  CHECK(after("POST", key + "&content=2").at("appName") == "shop");
  CHECK(after("POST", key + "&content=3&appName=").at("appName") == "");
  const auto old = data_of(s.get(admin + "/cs/history/previous" + key + "&id=1"));
  CHECK(json::parse(old.at("extInfo").get<std::string>()).at("c_desc") == "d");
  CHECK(data_of(s.get(admin + "/cs/history/configs?namespaceId=dev")).at(0).at("groupName") == "g");
  CHECK(json::parse(s.send("POST", config + key + "&content=").body).at("code") == 10000);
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
  const auto namespaces = data_of(s.get(admin + "/core/namespace/list"));
  CHECK(namespaces.at(0).at("namespace") == "public");
  CHECK(namespaces.at(1).at("type") == 1);
  CHECK(data_of(s.get(admin + "/core/loader/current")) == json::object());
  CHECK(data_of(s.get(admin + "/core/loader/cluster")).at("threshold").is_string());
  CHECK(data_of(s.get(admin + "/ns/ops/switches")).at("pushVersionOfCsharp") == "0.9.0");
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
