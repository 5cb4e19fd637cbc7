// Locks over gRPC.
#include "tests/http/secured_server.hpp"
#include "tests/nacos/grpc/nacos_rig.hpp"

namespace nacos_locks_test {

using namespace troupe;
using test::json;
using test::nacos_client;
using test::nacos_rig;

namespace {

json operate(nacos_client& c, const char* what, const json& instance) {
  return c.ask("LockOperationRequest", {{"lockOperationEnum", what}, {"lockInstance", instance}},
               "LockOperationResponse");
}

}  // namespace

TEST_CASE("a lock outlives its client's connection and expires after its hold time") {
  nacos_rig rig;
  const json lock{{"key", "l"}, {"expiredTime", 5'000}, {"lockType", "NACOS_LOCK"}};
  {
    nacos_client c(rig, "one");
    const auto taken = operate(c, "ACQUIRE", lock);
    CHECK(taken["success"] == true);
    CHECK(taken["result"] == true);
    CHECK(taken["fence"] == 1);
  }
  nacos_client c(rig, "two");
  const auto refused = operate(c, "ACQUIRE", lock);
  CHECK(refused ==
        json{{"resultCode", 200}, {"errorCode", 0}, {"success", true}, {"result", false}});
  *rig.web.now_ms += 5'000;
  CHECK(operate(c, "ACQUIRE", {{"key", "l"}})["result"] == true);
  *rig.web.now_ms += 29'999;
  CHECK(operate(c, "ACQUIRE", lock)["result"] == false);
  CHECK(operate(c, "RELEASE", lock)["result"] == true);
  CHECK(operate(c, "RELEASE", lock)["result"] == false);
}

TEST_CASE("invalid lock requests are rejected, and all fail without a leader") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  for (const auto& [what, instance] :
       {std::pair("ACQUIRE", json::object()), std::pair("STEAL", json{{"key", "l"}}),
        std::pair("ACQUIRE", json{{"key", "l"}, {"lockType", "other"}})}) {
    const auto refused = operate(c, what, instance);
    CHECK(refused["errorCode"] == 400);
    CHECK(refused["result"] == false);
  }
  rig.web.cluster->fail_with(error{error_code::no_leader, "", {}});
  const auto failed = operate(c, "ACQUIRE", {{"key", "l"}});
  CHECK(failed["errorCode"] == 500);
  CHECK(failed["message"] == "no_leader");
}

TEST_CASE("with authentication on, only signed-in users acquire locks") {
  nacos_rig rig(test::secured_server::settings());
  nacos_client c(rig, "one");
  CHECK(operate(c, "ACQUIRE", {{"key", "l"}})["errorCode"] == 403);
}

}  // namespace nacos_locks_test
