// Pushes of service changes to gRPC clients.
#include "tests/nacos/grpc/nacos_rig.hpp"

namespace nacos_pushes_test {

using namespace troupe;
using test::json;
using test::nacos_client;
using test::nacos_rig;

namespace {

constexpr const char* push = "NotifySubscriberRequest";

/// Each call is one change: a new address would be an addition and a removal.
json enroll(nacos_client& c, int port, const json& metadata = json::object()) {
  const json instance{{"ip", "127.0.0.1"}, {"port", port}, {"metadata", metadata}};
  return c.ask("InstanceRequest",
               {{"serviceName", "orders"}, {"type", "registerInstance"}, {"instance", instance}},
               "InstanceResponse");
}

void withdraw(nacos_client& c) {
  c.ask("InstanceRequest", {{"serviceName", "orders"}, {"type", "deregisterInstance"}},
        "InstanceResponse");
}

json subscribe_alone(nacos_client& c, const std::string& clusters = {}, bool yes = true) {
  return c.ask("SubscribeServiceRequest",
               {{"serviceName", "orders"}, {"subscribe", yes}, {"clusters", clusters}},
               "SubscribeServiceResponse")["serviceInfo"];
}

/// Also consumes the push that follows each subscription.
json subscribe(nacos_client& c, const std::string& clusters = {}) {
  auto info = subscribe_alone(c, clusters);
  CHECK(c.late(push)["serviceInfo"]["hosts"] == info["hosts"]);
  return info;
}

}  // namespace

TEST_CASE("a subscriber of an unknown service is notified of its first instance") {
  nacos_rig rig;
  nacos_client watcher(rig, "watcher");
  const auto before = subscribe(watcher);
  nacos_client c(rig, "one");
  enroll(c, 80);
  const auto told = watcher.next(push);
  CHECK_FALSE(test::has_null(told));
  CHECK(told["headers"] == json::object());
  const auto& info = told["serviceInfo"];
  REQUIRE(info["hosts"].size() == 1);
  CHECK(info["hosts"][0]["port"] == 80);
  CHECK(info["lastRefTime"] > before["lastRefTime"]);
}

TEST_CASE("after subscribing, only the new subscriber is pushed the list") {
  nacos_rig rig;
  nacos_client other(rig, "other");
  nacos_client c(rig, "one");
  enroll(c, 80);
  subscribe(other);
  nacos_client watcher(rig, "watcher");
  subscribe_alone(watcher);
  rig.pass(400);
  CHECK(watcher.link->waiting() == 0);
  CHECK(watcher.late(push)["serviceInfo"]["hosts"].size() == 1);
  rig.pass(1'000);
  CHECK_FALSE(watcher.was_told());
  CHECK_FALSE(other.was_told());
}

TEST_CASE("each push has a later timestamp than the previous one, even if the clock is stopped") {
  nacos_rig rig;
  nacos_client watcher(rig, "watcher");
  nacos_client c(rig, "one");
  std::uint64_t last = subscribe(watcher)["lastRefTime"];
  for (int i = 1; i <= 20; ++i) {
    enroll(c, 80, {{"n", i}});
    const auto info = watcher.next(push)["serviceInfo"];
    CHECK(info["hosts"].at(0)["metadata"]["n"] == std::to_string(i));
    CHECK(info["lastRefTime"] > last);
    last = info["lastRefTime"];
  }
}

TEST_CASE("a list that only got shorter is delayed by half a second to hide re-registrations") {
  nacos_rig rig;
  nacos_client watcher(rig, "watcher");
  nacos_client c(rig, "one");
  enroll(c, 80, {{"v", "1"}});
  subscribe(watcher);
  withdraw(c);
  rig.pass(300);
  enroll(c, 80, {{"v", "2"}});
  const auto info = watcher.next(push)["serviceInfo"];
  REQUIRE(info["hosts"].size() == 1);
  CHECK(info["hosts"][0]["metadata"]["v"] == "2");
  withdraw(c);
  rig.pass_until([&] { return watcher.was_told(); });
  CHECK(watcher.next(push)["serviceInfo"]["hosts"].empty());
}

TEST_CASE("a client that moves to another connection causes no push") {
  nacos_rig rig;
  nacos_client watcher(rig, "watcher");
  nacos_client old(rig, "old");
  enroll(old, 80);
  subscribe(watcher);
  nacos_client newer(rig, "newer");
  enroll(newer, 80);
  old.leave();
  rig.pass(1'000);
  nacos_client another(rig, "another");
  enroll(another, 81);
  // The first push is for an actual difference.
  CHECK(watcher.next(push)["serviceInfo"]["hosts"].size() == 2);
}

TEST_CASE("a client with an unacknowledged push gets one more push, with the latest list") {
  nacos_rig rig;
  nacos_client watcher(rig, "watcher");
  subscribe(watcher);
  nacos_client c(rig, "one");
  enroll(c, 80);
  const auto first = json::parse(watcher.link->next().body);
  for (int i = 1; i <= 5; ++i) enroll(c, 80, {{"n", i}});
  rig.pass(200);
  CHECK(watcher.link->waiting() == 0);
  SECTION("it acknowledges") {
    watcher.acknowledge(first);
  }
  SECTION("it does not acknowledge") {
    rig.pass(6'000);
  }
  CHECK(watcher.next(push)["serviceInfo"]["hosts"].at(0)["metadata"]["n"] == "5");
}

TEST_CASE("a client may subscribe to a service with several sets of clusters") {
  nacos_rig rig;
  nacos_client watcher(rig, "watcher");
  subscribe(watcher, "DEFAULT");
  subscribe(watcher, "other");
  nacos_client c(rig, "one");
  enroll(c, 80);
  const auto info = watcher.next(push)["serviceInfo"];
  CHECK(info["clusters"] == "DEFAULT");
  CHECK(info["hosts"].size() == 1);
  subscribe(watcher, "");
  subscribe_alone(watcher, "DEFAULT", false);
  enroll(c, 81);
  CHECK(watcher.next(push)["serviceInfo"]["clusters"] == "");
}

TEST_CASE("pushes are held back while they are switched off") {
  nacos_rig rig;
  nacos_client watcher(rig, "watcher");
  subscribe(watcher);
  REQUIRE(rig.web.naming.switches->turn_here("pushEnabled", "false"));
  nacos_client c(rig, "one");
  enroll(c, 80);
  rig.pass(1'000);
  CHECK(watcher.link->waiting() == 0);
  REQUIRE(rig.web.naming.switches->turn_here("pushEnabled", "true"));
  rig.pass(200);
  CHECK(watcher.next(push)["serviceInfo"]["hosts"].size() == 1);
}

}  // namespace nacos_pushes_test
