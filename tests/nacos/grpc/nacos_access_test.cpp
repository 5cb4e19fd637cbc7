// Access control over gRPC, which follows the rules of the HTTP interface.
#include <set>

#include "nacos/grpc/requests/unary_call.hpp"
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
  void administer(const char* method, const std::string& target) {
    REQUIRE(web.send(method, "/nacos/v1/auth/" + target + "&accessToken=" + token()).status == 200);
  }
  /// Adds the user "dev", with the password "secret" and one permission.
  void add_user(const std::string& resource, const std::string& action) {
    administer("POST", "users?username=dev&password=secret");
    administer("POST", "roles?role=devs&username=dev");
    administer("POST", "permissions?role=devs&resource=" + resource + "&action=" + action);
  }
};

/// Subscribes to the service and the configuration "a", and watches the names of both kinds.
void subscribe_to_all(nacos_client& c) {
  const json listened{
      {"configListenContexts", json::array({{{"dataId", "a"}, {"group", "g"}, {"md5", ""}}})}};
  const json pattern{{"groupKeyPattern", "public>>*>>*"}};
  const std::pair<const char*, json> requests[] = {
      {"SubscribeServiceRequest", {{"serviceName", "a"}, {"subscribe", true}}},
      {"ConfigBatchListenRequest", listened},
      {"NamingFuzzyWatchRequest", pattern},
      {"ConfigFuzzyWatchRequest", pattern}};
  for (const auto& [type, body] : requests) {
    REQUIRE(json::parse(c.send(type, body.dump()).body)["success"] == true);
  }
}

/// Acknowledges the waiting pushes, and adds their types to `types`. Skips liveness probes.
void take_pushes(nacos_client& c, std::set<std::string>& types) {
  while (c.was_told()) {
    const auto m = c.link->next();
    c.acknowledge(json::parse(m.body));
    if (m.type != "ClientDetectionRequest") types.insert(m.type);
  }
}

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

TEST_CASE("a token may also be among the headers in the body") {
  secured_rig rig;
  nacos_client c(rig, "one");
  const json body{{"serviceName", "a"}, {"headers", {{"accessToken", rig.token()}}}};
  CHECK(c.ask("ServiceQueryRequest", body, "QueryServiceResponse")["success"] == true);
}

TEST_CASE("the address by which sign-ins are limited is the socket's, whatever a client declares") {
  const auto link = std::make_shared<test::fake_link>("one");
  grpc::session::client declared;
  declared.ip = "127.0.0.9";
  boost::asio::io_context io;
  const grpc::unary_call call(std::make_shared<grpc::request_kind>(), link,
                              std::make_shared<grpc::session>(link, "one", declared), {},
                              json::object(), {&io, {}}, {});
  CHECK(call.request().remote == "127.0.0.1");
  CHECK(call.request().client_address() == "127.0.0.9");
}

TEST_CASE("the server identity header is ignored over gRPC") {
  secured_rig rig;
  nacos_client c(rig, "one");
  c.headers = {{"Troupe-Server", "swordfish"}};
  CHECK(c.ask("ServiceQueryRequest", {{"serviceName", "a"}}, "QueryServiceResponse")["errorCode"] ==
        403);
}

TEST_CASE("each request needs permission for the resources that it reads or writes") {
  const json instance{{"ip", "127.0.0.1"}, {"port", 80}};
  const auto service = [&](const char* name, const char* type = "registerInstance") {
    return json{{"namespace", "test"}, {"groupName", "g"},     {"serviceName", name},
                {"type", type},        {"instance", instance}, {"subscribe", true}};
  };
  const auto config = [](const char* name) {
    return json{{"tenant", "test"}, {"group", "g"}, {"dataId", name}, {"content", "x"}};
  };
  const json pattern{{"groupKeyPattern", "test>>g>>a"}};
  const std::tuple<std::string, const char*, json> requests[] = {
      {"register", "InstanceRequest", service("a")},
      {"batch", "BatchInstanceRequest", service("a", "batchRegisterInstance")},
      {"persistent", "PersistentInstanceRequest", service("a", "deregisterInstance")},
      {"query", "ServiceQueryRequest", service("a")},
      {"subscribe", "SubscribeServiceRequest", service("a")},
      {"other-group", "ServiceQueryRequest", service("h@@a")},
      {"list", "ServiceListRequest", service("a")},
      {"watch-services", "NamingFuzzyWatchRequest", pattern},
      {"publish", "ConfigPublishRequest", config("a")},
      {"remove", "ConfigRemoveRequest", config("a")},
      {"get", "ConfigQueryRequest", config("a")},
      {"listen",
       "ConfigBatchListenRequest",
       {{"configListenContexts", json::array({config("a")})}}},
      {"listen-two",
       "ConfigBatchListenRequest",
       {{"configListenContexts", json::array({config("a"), config("b")})}}},
      {"watch-configs", "ConfigFuzzyWatchRequest", pattern}};
  const auto [resource, action, expected] = GENERATE(table<std::string, std::string, std::string>(
      {{"test:g:naming/a", "r", "query subscribe "},
       {"test:g:naming/a", "w", "register batch persistent "},
       {"test:g:naming/*", "r", "query subscribe list "},
       {"test:*:naming/*", "r", "query subscribe other-group list watch-services "},
       {"test:g:config/a", "r", "get listen "},
       {"test:g:config/a", "w", "publish remove "},
       {"test:*:config/*", "r", "get listen listen-two watch-configs "},
       {"public:*:*", "rw", ""}}));
  CAPTURE(resource, action);
  secured_rig rig;
  rig.add_user(resource, action);
  nacos_client c(rig, "one");
  c.headers = {{"username", "dev"}, {"password", "secret"}};
  std::string permitted;
  for (const auto& [name, type, body] : requests) {
    if (json::parse(c.send(type, body.dump()).body)["errorCode"] != 403) permitted += name + ' ';
  }
  CHECK(permitted == expected);
}

TEST_CASE("a connection receives no pushes while its user may not read") {
  const std::string permission = "permissions?role=devs&resource=public:*:*&action=r";
  const auto [method, revocation] = GENERATE_COPY(
      table<const char*, std::string>({{"DELETE", permission},
                                       {"DELETE", "roles?role=devs&username=dev"},
                                       {"DELETE", "users?username=dev"},
                                       {"PUT", "users?username=dev&newPassword=other"}}));
  CAPTURE(revocation);
  secured_rig rig;
  rig.add_user("public:*:*", "r");
  nacos_client dev(rig, "dev");
  nacos_client admin(rig, "admin");
  dev.headers = {{"username", "dev"}, {"password", "secret"}};
  admin.headers = {{"accessToken", rig.token()}};
  subscribe_to_all(dev);
  subscribe_to_all(admin);
  rig.administer(method, revocation);

  std::set<std::string> to_admin;
  std::set<std::string> to_dev;
  const auto await_pushes = [&](const std::set<std::string>& types, std::size_t count) {
    rig.pass_until([&] {
      take_pushes(admin, to_admin);
      take_pushes(dev, to_dev);
      return types.size() == count;
    });
  };
  json config{{"dataId", "a"}, {"group", "g"}, {"content", "1"}};
  admin.ask("InstanceRequest",
            {{"serviceName", "a"},
             {"type", "registerInstance"},
             {"instance", {{"ip", "127.0.0.1"}, {"port", 80}}}},
            "InstanceResponse");
  admin.ask("ConfigPublishRequest", config, "ConfigPublishResponse");
  await_pushes(to_admin, 4);
  // Rounds of pushes do not overlap, so a later push shows that the earlier rounds are complete.
  to_admin.clear();
  config["content"] = "2";
  admin.ask("ConfigPublishRequest", config, "ConfigPublishResponse");
  await_pushes(to_admin, 1);
  CHECK(to_dev.empty());

  if (revocation != permission) return;
  rig.administer("POST", permission);
  admin.ask("ConfigRemoveRequest", config, "ConfigRemoveResponse");
  await_pushes(to_dev, 4);
}

TEST_CASE("a deleted user is not notified of a lock") {
  secured_rig rig;
  rig.add_user("public:*:*", "r");
  nacos_client dev(rig, "dev");
  nacos_client admin(rig, "admin");
  dev.headers = {{"username", "dev"}, {"password", "secret"}};
  admin.headers = {{"accessToken", rig.token()}};
  const auto acquire = [](nacos_client& c, const char* owner) {
    const json lock{
        {"key", "l"}, {"lockType", "REENTRANT"}, {"owner", owner}, {"waitTime", 99'000}};
    const json request{{"lockOperationEnum", "ACQUIRE"}, {"lockInstance", lock}};
    REQUIRE(c.ask("LockOperationRequest", request, "LockOperationResponse")["success"] == true);
  };
  acquire(admin, "holder");
  acquire(dev, "a");
  acquire(admin, "b");
  rig.administer("DELETE", "users?username=dev");
  // When the hold expires, all waiters are notified in the order of their names.
  *rig.web.now_ms += 30'000;
  rig.clients->locks_changed();
  admin.next("LockNotificationRequest");
  CHECK(dev.link->waiting() == 0);
}

}  // namespace nacos_access_test
