// Fuzzy watches: the names of the services and configurations that match a pattern.
#include "nacos/grpc/requests/fuzzy_pattern.hpp"
#include "tests/nacos/grpc/nacos_rig.hpp"

namespace nacos_fuzzy_watch_test {

using namespace troupe;
using test::json;
using test::nacos_client;
using test::nacos_rig;

namespace {

const char* const services = "NamingFuzzyWatch";
const char* const configurations = "ConfigFuzzyWatch";

bool fits(const char* pattern, const grpc::resource_name& name) {
  return grpc::fuzzy_pattern::read(pattern).value().matches(name);
}

void enroll(nacos_client& c, const std::string& service, const char* type = "registerInstance") {
  c.ask(
      "InstanceRequest",
      {{"serviceName", service}, {"type", type}, {"instance", {{"ip", "127.0.0.1"}, {"port", 1}}}},
      "InstanceResponse");
}

json watch(nacos_client& c, const std::string& what, const std::string& pattern,
           const json& more = {{"initializing", true}}) {
  json body{{"groupKeyPattern", pattern}, {"watchType", "WATCH"}};
  body.update(more);
  return c.ask(what + "Request", body, what + "Response");
}

/// Collects the names from pushes until the end marker or the last push.
std::set<std::string> first_names(nacos_rig& rig, nacos_client& c, const std::string& what,
                                  const char* key) {
  std::set<std::string> all;
  for (;;) {
    rig.pass_until([&] { return c.link->waiting() != 0; });
    const auto told = c.next(what + "SyncRequest");
    CHECK_FALSE(test::has_null(told));
    if (told["syncType"] == "FINISH_FUZZY_WATCH_INIT_NOTIFY") return all;
    CHECK(told["syncType"] == "FUZZY_WATCH_INIT_NOTIFY");
    CHECK(told["currentBatch"] <= told["totalBatch"]);
    for (const auto& each : told["contexts"]) CHECK(all.insert(each[key]).second);
  }
}

}  // namespace

TEST_CASE("patterns match names by prefix, suffix or substring") {
  const grpc::resource_name name{"public", "g", "orders"};
  for (const auto* fitting : {"public>>g>>orders", "public>>*>>*", "public>>g>>ord*",
                              "public>>*>>*ers", "public>>g*>>*rde*", ">>g>>orders"}) {
    CHECK(fits(fitting, name));
  }
  for (const auto* other : {"dev>>g>>orders", "public>>h>>*", "public>>g>>order",
                            "public>>g>>rders*", "public>>g>>*rder"}) {
    CHECK_FALSE(fits(other, name));
  }
  for (const auto* none : {"", "public>>g", "public>>g>>", "a>>b>>c>>d"}) {
    CHECK_FALSE(grpc::fuzzy_pattern::read(none));
  }
}

TEST_CASE("a service watcher receives all existing names, then each addition and removal") {
  nacos_rig rig;
  std::vector<std::unique_ptr<nacos_client>> providers;
  std::set<std::string> expected;
  for (int i = 0; i < 25; ++i) {
    const auto name = "app-" + std::to_string(i);
    providers.push_back(std::make_unique<nacos_client>(rig, name));
    enroll(*providers.back(), name);
    expected.insert("public@@DEFAULT_GROUP@@" + name);
  }
  nacos_client other(rig, "other");
  enroll(other, "else");
  nacos_client watcher(rig, "watcher");
  CHECK(watch(watcher, services, "public>>DEFAULT_GROUP>>app*")["success"] == true);
  CHECK(first_names(rig, watcher, services, "serviceKey") == expected);
  enroll(other, "app-new");
  rig.pass_until([&] { return watcher.link->waiting() != 0; });
  const auto came = watcher.next("NamingFuzzyWatchChangeNotifyRequest");
  CHECK(came["serviceKey"] == "public@@DEFAULT_GROUP@@app-new");
  CHECK(came["changedType"] == "ADD_SERVICE");
  CHECK(came["syncType"] == "FUZZY_WATCH_RESOURCE_CHANGED");
  enroll(other, "app-new", "deregisterInstance");
  rig.pass_until([&] { return watcher.link->waiting() != 0; });
  CHECK(watcher.next("NamingFuzzyWatchChangeNotifyRequest")["changedType"] == "DELETE_SERVICE");
}

TEST_CASE("a client that reconnects receives missed names, and removals as changes") {
  nacos_rig rig;
  nacos_client provider(rig, "provider");
  enroll(provider, "a");
  enroll(provider, "b");
  nacos_client watcher(rig, "watcher");
  watch(watcher, services, "public>>*>>*",
        {{"initializing", false},
         {"receivedGroupKeys", {"public@@DEFAULT_GROUP@@a", "public@@DEFAULT_GROUP@@gone"}}});
  rig.pass_until([&] { return watcher.link->waiting() != 0; });
  const auto told = watcher.next("NamingFuzzyWatchSyncRequest");
  CHECK(told["syncType"] == "FUZZY_WATCH_DIFF_SYNC_NOTIFY");
  CHECK(told["contexts"] == json::array({{{"serviceKey", "public@@DEFAULT_GROUP@@b"},
                                          {"changedType", "ADD_SERVICE"}}}));
  rig.pass_until([&] { return watcher.link->waiting() != 0; });
  const auto gone = watcher.next("NamingFuzzyWatchChangeNotifyRequest");
  CHECK(gone["serviceKey"] == "public@@DEFAULT_GROUP@@gone");
  CHECK(gone["changedType"] == "DELETE_SERVICE");
  rig.pass(1'000);
  CHECK_FALSE(watcher.was_told());
}

TEST_CASE("configuration watches use keys that end with the namespace") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  const auto publish = [&](const char* id, const char* tenant) {
    c.ask("ConfigPublishRequest",
          {{"dataId", id}, {"group", "g"}, {"tenant", tenant}, {"content", "1"}},
          "ConfigPublishResponse");
  };
  publish("app.yaml", "");
  publish("app.json", "own");
  nacos_client watcher(rig, "watcher");
  watch(watcher, configurations, "public>>g>>app*");
  CHECK(first_names(rig, watcher, configurations, "groupKey") ==
        std::set<std::string>{"app.yaml+g+public"});
  publish("app-2", "public");
  rig.pass_until([&] { return watcher.link->waiting() != 0; });
  const auto came = watcher.next("ConfigFuzzyWatchChangeNotifyRequest");
  CHECK(came["groupKey"] == "app-2+g+public");
  CHECK(came["changeType"] == "ADD_CONFIG");
  c.ask("ConfigRemoveRequest", {{"dataId", "app-2"}, {"group", "g"}}, "ConfigRemoveResponse");
  rig.pass_until([&] { return watcher.link->waiting() != 0; });
  CHECK(watcher.next("ConfigFuzzyWatchChangeNotifyRequest")["changeType"] == "DELETE_CONFIG");
}

TEST_CASE("the end marker of the initial names is repeated until it is acknowledged") {
  nacos_rig rig;
  nacos_client watcher(rig, "watcher");
  watch(watcher, services, "public>>*>>none");
  rig.pass_until([&] { return watcher.link->waiting() != 0; });
  const auto first = json::parse(watcher.link->next().body);
  CHECK(first["syncType"] == "FINISH_FUZZY_WATCH_INIT_NOTIFY");
  rig.pass(5'000);
  CHECK_FALSE(watcher.was_told());
  rig.pass(1'100);
  rig.pass_until([&] { return watcher.link->waiting() != 0; });
  CHECK(watcher.next("NamingFuzzyWatchSyncRequest")["requestId"] == first["requestId"]);
}

TEST_CASE("exceeding the pattern or name limit returns the codes that clients expect") {
  nacos_rig rig;
  nacos_client watcher(rig, "watcher");
  nacos_client other(rig, "other");
  CHECK(watch(watcher, services, "everything")["errorCode"] == 400);
  CHECK(watch(watcher, services, "public>>*>>0", {{"watchType", "STOP"}})["errorCode"] == 400);
  for (int i = 0; i < 20; ++i) {
    CHECK(watch(watcher, services, "public>>*>>" + std::to_string(i))["errorCode"] == 0);
  }
  CHECK(watch(other, services, "public>>*>>7")["errorCode"] == 0);
  CHECK(watch(other, services, "public>>*>>20")["errorCode"] == 50310);
  watch(watcher, services, "public>>*>>0", {{"watchType", "CANCEL_WATCH"}});
  CHECK(watch(other, services, "public>>*>>20")["errorCode"] == 0);
  naming::host h;
  h.ip = "127.0.0.1";
  h.ephemeral = true;
  for (int i = 0; i < 501; ++i) {
    rig.web.naming.catalogue->put_ephemeral({"own", "g", std::to_string(i)}, h);
  }
  watcher.leave();
  nacos_client late(rig, "late");
  CHECK(watch(late, services, "own>>*>>*")["errorCode"] == 50311);
  CHECK(first_names(rig, late, services, "serviceKey").size() == 500);
}

}  // namespace nacos_fuzzy_watch_test
