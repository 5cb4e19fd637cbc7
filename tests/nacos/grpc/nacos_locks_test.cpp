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

json reentrant(const char* owner, int wait_ms = 0) {
  return {{"key", "l"},
          {"lockType", "REENTRANT"},
          {"owner", owner},
          {"expiredTime", -1},
          {"waitTime", wait_ms}};
}

}  // namespace

TEST_CASE("plain and reentrant locks are renewed by their owner") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  CHECK(operate(c, "ACQUIRE", {{"key", "l"}})["result"] == true);
  CHECK(operate(c, "RENEW", {{"key", "l"}})["result"] == true);
  CHECK(operate(c, "ACQUIRE", reentrant("a"))["lockResult"] ==
        json{{"success", true}, {"reentrantCount", 1}});
  CHECK(operate(c, "ACQUIRE", reentrant("a"))["lockResult"]["reentrantCount"] == 2);
  CHECK(operate(c, "RENEW", reentrant("a"))["result"] == true);
  CHECK(operate(c, "RENEW", reentrant("b"))["result"] == false);
  rig.web.cluster->fail_with(error{error_code::no_leader, "", {}});
  const json renewal{{"lockOperationEnum", "RENEW"}, {"lockInstance", reentrant("a")}};
  CHECK(c.send("LockOperationRequest", renewal.dump()).type == "ErrorResponse");
}

TEST_CASE("a waiting client is notified when the lock is released or expires, until it asks") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  operate(c, "ACQUIRE", reentrant("a"));
  CHECK(operate(c, "ACQUIRE", reentrant("b", 1'800'000))["lockResult"]["waitPosition"] == 0);
  if (GENERATE(true, false)) {
    CHECK(operate(c, "RELEASE", reentrant("a"))["lockResult"]["reentrantCount"] == 0);
  } else {
    *rig.web.now_ms += 30'000;
  }
  // The fake cluster serves requests in order, so this response follows the reply to the query.
  const auto notify_after = [&](std::uint64_t ms) {
    *rig.web.now_ms += ms;
    rig.clients->locks_changed();
    operate(c, "RELEASE", {{"key", "other"}});
    return c.link->waiting();
  };
  REQUIRE(notify_after(0) == 1);
  const auto notice = c.next("LockNotificationRequest");
  CHECK(notice["lockKey"] == "l");
  CHECK(notice["owner"] == "b");
  CHECK(notice["notificationType"] == "AVAILABLE");
  CHECK(notify_after(299) == 0);
  CHECK(notify_after(1) == 1);
  CHECK(operate(c, "ACQUIRE", reentrant("b", 1'800'000))["result"] == true);
  operate(c, "RELEASE", reentrant("b"));
  CHECK(notify_after(300) == 1);
}

TEST_CASE("behind a proxy, a client cannot release the lock of another") {
  nacos_rig rig;
  nacos_client holder(rig, "one");
  nacos_client other(rig, "two", json::object(), "127.0.0.8");
  nacos_client reconnected(rig, "three");
  operate(holder, "ACQUIRE", {{"key", "l"}});
  CHECK(operate(other, "RELEASE", {{"key", "l"}})["result"] == false);
  CHECK(operate(reconnected, "RELEASE", {{"key", "l"}})["result"] == true);
}

TEST_CASE("an owner does not stand for a connection or an address of the same name") {
  nacos_rig rig;
  nacos_client holder(rig, "one", json::object(), "127.0.0.1");
  nacos_client other(rig, "two");
  operate(holder, "ACQUIRE", {{"key", "l"}});
  for (const auto& name : {holder.link->id(), holder.link->remote_ip()}) {
    CHECK(operate(other, "RELEASE", {{"key", "l"}, {"owner", name}})["result"] == false);
  }
  CHECK(operate(holder, "RELEASE", {{"key", "l"}})["result"] == true);

  const json longest{{"key", "l"}, {"owner", std::string(250, 'o')}};
  CHECK(operate(holder, "ACQUIRE", longest)["result"] == true);
  CHECK(operate(other, "RELEASE", longest)["result"] == true);
}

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
        std::pair("ACQUIRE", json{{"key", "l"}, {"expiredTime", "soon"}}),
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
