// Prometheus service discovery, and the forms of credentials: nacos/behaviour#metrics,
// #authentication.
#include <nlohmann/json.hpp>

#include "tests/http/secured_server.hpp"

namespace prometheus_targets_test {

using namespace troupe;
using namespace troupe::test;

namespace {

using json = nlohmann::json;

const std::string instance = "/nacos/v1/ns/instance?serviceName=orders&ip=127.0.0.1";

http_headers basic(const std::string& pair) {
  return {{"Authorization", "Basic " + http::base64_encode(pair)}};
}

}  // namespace

TEST_CASE("each Prometheus target has its own metadata as labels with valid names") {
  const running_server s;
  const auto metadata = R"({"app.base-path":"/m","2 é":"x","__meta_serviceName":"other"})";
  REQUIRE(s.send("POST", instance + "&port=80&metadata=" + http::percent_encode(metadata)).body ==
          "ok");
  REQUIRE(s.send("POST", instance + "&port=81&enabled=false").body == "ok");
  const auto groups = json::parse(s.get("/nacos/prometheus").body);
  REQUIRE(groups.size() == 2);
  json labels{{"__meta_namespaceId", "public"},
              {"__meta_groupName", "DEFAULT_GROUP"},
              {"__meta_serviceName", "orders"},
              {"__meta_clusterName", "DEFAULT"}};
  CHECK(groups[1] == json{{"targets", {"127.0.0.1:81"}}, {"labels", labels}});
  labels["app_base_path"] = "/m";
  labels["_2___"] = "x";
  CHECK(groups[0] == json{{"targets", {"127.0.0.1:80"}}, {"labels", labels}});
}

TEST_CASE_METHOD(secured_server, "Prometheus gets the targets that its user may read", "[access]") {
  add_user("ann", "developer", "dev:*:*", "r");
  for (const auto* id : {"dev", "test"}) {
    REQUIRE(send("POST", instance + "&port=80&namespaceId=" + id, as("nacos")).body == "ok");
  }
  CHECK(json::parse(get("/nacos/prometheus", basic("nacos:secret")).body).size() == 2);
  const auto own = json::parse(get("/nacos/prometheus", basic("ann:secret")).body);
  REQUIRE(own.size() == 1);
  CHECK(own[0]["labels"]["__meta_namespaceId"] == "dev");
  CHECK(get("/nacos/prometheus/namespaceId/test", basic("ann:secret")).body == "[]");
  CHECK(get("/nacos/prometheus").status == 403);
}

TEST_CASE_METHOD(secured_server, "credentials are checked in every form that Nacos accepts",
                 "[access]") {
  const std::string list = "/nacos/v1/ns/instance/list?serviceName=orders";
  const auto token = admin_token();
  for (const bool is_right : {true, false}) {
    const std::string password = is_right ? "secret" : "wrong";
    const auto bearer = "Bearer%20" + (is_right ? token : "wrong");
    const auto status = is_right ? 200U : 403U;
    CHECK(get(list, basic("nacos:" + password)).status == status);
    CHECK(get(list, {{"username", "nacos"}, {"password", password}}).status == status);
    CHECK(get(list + "&username=nacos", {{"password", password}}).status == status);
    CHECK(get(std::string(list).append("&Authorization=").append(bearer)).status == status);
  }
  // The Basic credentials of a proxy do not hide the client's own.
  CHECK(get(list + "&accessToken=" + token, basic("proxy:other")).status == 200);
  CHECK(get(list + "&username=nacos&password=secret", basic("proxy:other")).status == 200);
  CHECK(get(list, basic("nacos")).status == 403);
  CHECK(get(list, {{"Authorization", "Basic !"}}).status == 403);
}

TEST_CASE_METHOD(secured_server, "a forwarded address does not escape the limit on wrong passwords",
                 "[access]") {
  // The users have hashes of the lowest cost. On a busy machine, a check at the usual cost can take
  // as long as the limit needs to allow another attempt.
  constexpr int users = 100;
  const auto account = "hash=$2b$04$" + std::string(53, '.') + "&username=user";
  const auto admin = as("nacos");
  for (int i = 1; i <= users; ++i) {
    const auto imported = form("POST", "/admin/v1/import/user", account + std::to_string(i), admin);
    REQUIRE(imported.status == 200);
  }
  // Each user is tried once, so only the limit per address can be reached.
  unsigned status = 403;
  for (int i = 1; i <= users && status == 403; ++i) {
    auto headers = basic("user" + std::to_string(i) + ":wrong");
    headers.emplace_back("X-Forwarded-For", "127.0.1." + std::to_string(i));
    status = get("/nacos/prometheus", headers).status;
  }
  CHECK(status == 429);
}

}  // namespace prometheus_targets_test
