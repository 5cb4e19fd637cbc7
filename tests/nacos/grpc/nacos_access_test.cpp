// Access control over gRPC, which follows the rules of the HTTP interface.
#include "tests/http/secured_server.hpp"
#include "tests/nacos/grpc/nacos_rig.hpp"

namespace nacos_access_test {

using namespace troupe;
using test::json;
using test::nacos_client;
using test::nacos_rig;

namespace {

const test::http_headers as_form = {{"Content-Type", "application/x-www-form-urlencoded"}};

/// With an administrator "nacos" whose password is "secret".
struct secured_rig : nacos_rig {
  secured_rig() : nacos_rig(test::secured_server::settings()) {
    REQUIRE(web.send("POST", "/nacos/v1/auth/users/admin", "password=secret", as_form).status ==
            200);
  }
  std::string token() {
    const auto r =
        web.send("POST", "/nacos/v1/auth/login", "username=nacos&password=secret", as_form);
    return json::parse(r.body)["accessToken"];
  }
};

}  // namespace

TEST_CASE(
    "without a token a request is rejected with its own response type, but connecting works") {
  secured_rig rig;
  nacos_client c(rig, "one");
  CHECK(c.ask("ServerCheckRequest", json::object(), "ServerCheckResponse")["success"] == true);
  CHECK(c.ask("HealthCheckRequest", json::object(), "HealthCheckResponse")["success"] == true);
  const auto refused = c.ask("SubscribeServiceRequest", {{"serviceName", "a"}, {"subscribe", true}},
                             "SubscribeServiceResponse");
  CHECK(refused["errorCode"] == 403);
  CHECK(refused["message"] == "user not found!");
  CHECK(refused["serviceInfo"]["lastRefTime"] == 0);
  const json listened{
      {"configListenContexts", json::array({{{"dataId", "a"}, {"group", "g"}, {"md5", ""}}})}};
  const auto deaf = c.ask("ConfigBatchListenRequest", listened, "ConfigChangeBatchListenResponse");
  CHECK(deaf["errorCode"] == 403);
  CHECK(deaf["changedConfigs"] == json::array());
}

TEST_CASE("requests are accepted with a token or with a username and password") {
  secured_rig rig;
  nacos_client c(rig, "one");
  SECTION("a token") {
    c.headers = {{"accesstoken", rig.token()}};
  }
  SECTION("a password") {
    c.headers = {{"username", "nacos"}, {"password", "secret"}};
  }
  CHECK(c.ask("ServiceQueryRequest", {{"serviceName", "a"}}, "QueryServiceResponse")["success"] ==
        true);
  c.headers = {{"accessToken", "x"}};
  CHECK(c.ask("ServiceQueryRequest", {{"serviceName", "a"}}, "QueryServiceResponse")["errorCode"] ==
        403);
}

TEST_CASE("the server identity header is ignored over gRPC") {
  secured_rig rig;
  nacos_client c(rig, "one");
  c.headers = {{"Troupe-Server", "swordfish"}};
  CHECK(c.ask("ServiceQueryRequest", {{"serviceName", "a"}}, "QueryServiceResponse")["errorCode"] ==
        403);
}

}  // namespace nacos_access_test
