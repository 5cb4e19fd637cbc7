// The life cycle of gRPC client sessions.
#include "tests/nacos/grpc/nacos_rig.hpp"

namespace nacos_sessions_test {

using namespace troupe;
using test::json;
using test::nacos_client;
using test::nacos_rig;

TEST_CASE("a client connects: check, setup, health") {
  nacos_rig rig;
  nacos_client c(rig, "one", nullptr);
  const auto check = c.ask("ServerCheckRequest", json::object(), "ServerCheckResponse");
  CHECK(check == json{{"resultCode", 200},
                      {"errorCode", 0},
                      {"success", true},
                      {"connectionId", "one"},
                      {"supportAbilityNegotiation", true}});
  c.say("ConnectionSetupRequest", {{"clientVersion", "Nacos-Java-Client:v2.5.1"}});
  const auto health = c.ask("HealthCheckRequest", json::object(), "HealthCheckResponse");
  CHECK(health == json{{"resultCode", 200}, {"errorCode", 0}, {"success", true}});
}

TEST_CASE("the ability table is sent only to clients that send theirs") {
  nacos_rig rig;
  nacos_client old(rig, "old", {{"abilityTable", nullptr}});
  CHECK(old.link->waiting() == 0);
  nacos_client newer(rig, "newer", {{"abilityTable", json::object()}});
  const auto ack = newer.next("SetupAckRequest");
  CHECK(ack["abilityTable"] ==
        json{{"supportPersistentInstanceByGrpc", true}, {"fuzzyWatch", true}, {"lock", true}});
  CHECK(ack["headers"] == json::object());
}

TEST_CASE("a second setup changes nothing") {
  nacos_rig rig;
  nacos_client c(rig, "one", {{"abilityTable", json::object()}});
  c.next("SetupAckRequest");
  c.say("ConnectionSetupRequest", {{"abilityTable", json::object()}});
  CHECK(c.link->waiting() == 0);
}

TEST_CASE("a client without a stream must reconnect and fails its health check") {
  nacos_rig rig;
  nacos_client c(rig, "one", nullptr);
  const auto refused = c.ask("ServiceQueryRequest", {{"serviceName", "a"}}, "ErrorResponse");
  CHECK(refused == json{{"resultCode", 500},
                        {"errorCode", 301},
                        {"success", false},
                        {"message", "Connection is unregistered."}});
  CHECK(c.ask("HealthCheckRequest", json::object(), "ErrorResponse")["errorCode"] == 500);
  c.say("ConnectionSetupRequest", json::object());
  CHECK(c.ask("HealthCheckRequest", json::object(), "HealthCheckResponse")["success"] == true);
  c.leave();
  CHECK(c.ask("HealthCheckRequest", json::object(), "ErrorResponse")["errorCode"] == 500);
}

TEST_CASE("an unknown type or an unparsable body gets an ErrorResponse") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  CHECK(c.ask("ServerReloadRequest", json::object(), "ErrorResponse")["errorCode"] == 302);
  const std::string deep(100'000, '[');
  std::string many = R"({"a":[0)";
  for (int i = 0; i < 300'000; ++i) many += ",0";
  for (const auto& body : {std::string("{"), std::string("[]"), R"({"a":)" + deep, many + "]}"}) {
    const auto m = c.send("ServiceQueryRequest", body);
    CHECK(m.type == "ErrorResponse");
    CHECK(json::parse(m.body)["errorCode"] == 502);
  }
  CHECK(c.ask("HealthCheckRequest", json::object(), "HealthCheckResponse")["success"] == true);
}

TEST_CASE("an idle client is probed and stays connected if it responds") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  rig.pass(19'000);
  CHECK(c.link->waiting() == 0);
  rig.pass(2'000);
  const auto asked = c.next("ClientDetectionRequest");
  CHECK_FALSE(test::has_null(asked));
  CHECK(asked["headers"] == json::object());
  rig.pass(10'000);
  CHECK_FALSE(c.link->has_ended());
  CHECK(c.ask("HealthCheckRequest", json::object(), "HealthCheckResponse")["success"] == true);
}

TEST_CASE("an unresponsive client loses its session and its connection") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  rig.pass(21'000);
  CHECK(c.link->next().type == "ClientDetectionRequest");
  rig.pass(3'000);
  CHECK_FALSE(c.link->has_ended());
  rig.pass(4'000);
  CHECK(c.link->has_ended());
  CHECK(c.ask("HealthCheckRequest", json::object(), "ErrorResponse")["errorCode"] == 500);
}

TEST_CASE("a pause of the node does not count against its clients") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  rig.pass(10'000);
  *rig.web.now_ms += 30'000;
  rig.clients->tick();
  CHECK(c.link->waiting() == 0);
  CHECK_FALSE(c.link->has_ended());
}

TEST_CASE("a node that is still starting sends clients to the next node") {
  nacos_rig rig;
  rig.web.cluster->reasons = {"nacos_config: has not applied what was committed"};
  nacos_client c(rig, "one", nullptr);
  const auto refused = c.ask("ServerCheckRequest", json::object(), "ErrorResponse");
  CHECK(refused["errorCode"] == 300);
  CHECK(refused["message"] == "Server is starting,please try later.");
  rig.web.cluster->reasons.clear();
  CHECK(c.ask("ServerCheckRequest", json::object(), "ServerCheckResponse")["success"] == true);
}

}  // namespace nacos_sessions_test
