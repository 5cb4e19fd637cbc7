// Strict clients drop a message with a missing or mistyped field. Covers every response and push.
#include "nacos/operations/naming_services.hpp"
#include "tests/nacos/grpc/nacos_rig.hpp"

namespace nacos_strict_readers_test {

using namespace troupe;
using test::json;
using test::nacos_client;
using test::nacos_rig;

namespace {

struct request_of {
  const char* type;
  const char* answer;
  json least;  ///< only the required fields
  json wrong;  ///< an invalid request
  json also;   ///< extra fields of its rejection
};

const json one_instance{{"ip", "127.0.0.1"}, {"port", 80}};

json no_hosts(const char* name) {
  return {{"name", name},           {"groupName", "DEFAULT_GROUP"},
          {"clusters", ""},         {"cacheMillis", 10'000},
          {"hosts", json::array()}, {"lastRefTime", 0},
          {"checksum", ""},         {"allIPs", false},
          {"allIps", false},        {"reachProtectionThreshold", false},
          {"valid", true}};
}

const request_of requests[] = {
    {"InstanceRequest",
     "InstanceResponse",
     {{"serviceName", "a"}, {"type", "registerInstance"}, {"instance", one_instance}},
     {{"serviceName", "a"}, {"type", "registerInstance"}, {"instance", {{"ip", "127.0.0.1"}}}},
     {{"type", "registerInstance"}}},
    {"BatchInstanceRequest",
     "BatchInstanceResponse",
     {{"serviceName", "a"},
      {"type", "batchRegisterInstance"},
      {"instances", json::array({one_instance})}},
     {{"serviceName", "a"},
      {"type", "batchRegisterInstance"},
      {"instances", json::array({{{"ip", "127.0.0.1"}}})}},
     {{"type", "batchRegisterInstance"}}},
    {"PersistentInstanceRequest",
     "InstanceResponse",
     {{"serviceName", "b"}, {"type", "registerInstance"}, {"instance", one_instance}},
     {{"type", "registerInstance"}, {"instance", one_instance}},
     {{"type", "registerInstance"}}},
    {"ServiceQueryRequest",
     "QueryServiceResponse",
     {{"serviceName", "none"}},
     {{"serviceName", "b a d"}},
     {{"serviceInfo", no_hosts("b a d")}}},
    {"SubscribeServiceRequest",
     "SubscribeServiceResponse",
     {{"serviceName", "none"}},
     {{"serviceName", "b a d"}},
     {{"serviceInfo", no_hosts("b a d")}}},
    {"ServiceListRequest",
     "ServiceListResponse",
     json::object(),
     {{"groupName", "b a d"}},
     {{"count", 0}, {"serviceNames", json::array()}}},
    {"ConfigPublishRequest",
     "ConfigPublishResponse",
     {{"dataId", "a"}, {"group", "g"}, {"content", "1"}},
     {{"dataId", "a"}, {"group", "g"}},
     json::object()},
    {"ConfigQueryRequest",
     "ConfigQueryResponse",
     {{"dataId", "a"}, {"group", "g"}},
     {{"dataId", "a"}},
     {{"beta", false}, {"isBeta", false}, {"lastModified", 0}}},
    {"ConfigRemoveRequest",
     "ConfigRemoveResponse",
     {{"dataId", "a"}, {"group", "g"}},
     {{"dataId", "a"}},
     json::object()},
    {"ConfigBatchListenRequest",
     "ConfigChangeBatchListenResponse",
     {{"configListenContexts", json::array({{{"dataId", "a"}, {"group", "g"}}})}},
     {{"configListenContexts", json::array({{{"dataId", "a"}}})}},
     {{"changedConfigs", json::array()}}},
};

/// Sets every optional field to null.
json with_nulls(json least) {
  for (const auto* name : {"headers", "requestId", "module", "namespace", "groupName", "clusters",
                           "cluster", "tenant", "tag", "casMd5", "additionMap", "healthyOnly"}) {
    if (!least.contains(name)) least[name] = nullptr;
  }
  if (least.contains("instance")) least["instance"]["metadata"] = nullptr;
  return least;
}

}  // namespace

TEST_CASE("each request is accepted with only its required fields") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  for (const auto& r : requests) {
    for (const auto& body : {r.least, with_nulls(r.least)}) {
      INFO(r.type << ' ' << body);
      const auto answer = c.ask(r.type, body, r.answer);
      CHECK(answer["resultCode"] == 200);
      CHECK(answer["errorCode"] == 0);
      CHECK(answer["success"] == true);
      CHECK_FALSE(test::has_null(answer));
    }
  }
}

TEST_CASE("a rejection has the normal response type and every field that clients read") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  for (const auto& r : requests) {
    INFO(r.type);
    auto answer = c.ask(r.type, r.wrong, r.answer);
    CHECK_FALSE(answer["message"].get<std::string>().empty());
    answer.erase("message");
    json expected{{"resultCode", 500}, {"errorCode", 400}, {"success", false}};
    expected.update(r.also);
    CHECK(answer == expected);
  }
}

TEST_CASE("every push has an ID, headers and a module, and no null") {
  nacos_rig rig;
  nacos_client c(rig, "one", {{"abilityTable", json::object()}});
  c.ask("SubscribeServiceRequest", {{"serviceName", "a"}, {"subscribe", true}},
        "SubscribeServiceResponse");
  c.ask("ConfigBatchListenRequest",
        {{"configListenContexts", json::array({{{"dataId", "a"}, {"group", "g"}}})}},
        "ConfigChangeBatchListenResponse");
  c.ask("InstanceRequest", requests[0].least, "InstanceResponse");
  c.ask("ConfigPublishRequest", {{"dataId", "a"}, {"group", "g"}, {"content", "1"}},
        "ConfigPublishResponse");
  std::set<std::string> types;
  std::set<std::string> numbers;
  while (types.size() < 4) {
    rig.pass_until([&] { return c.link->waiting() != 0; });
    const auto m = c.link->next();
    const auto body = json::parse(m.body);
    INFO(m.type << ' ' << m.body);
    CHECK(body["headers"] == json::object());
    CHECK(body["module"].is_string());
    CHECK(body["requestId"].is_string());
    CHECK_FALSE(test::has_null(body));
    if (types.insert(m.type).second) CHECK(numbers.insert(body["requestId"]).second);
  }
  CHECK(types == std::set<std::string>{"SetupAckRequest", "NotifySubscriberRequest",
                                       "ConfigChangeNotifyRequest", "ClientDetectionRequest"});
}

TEST_CASE("a client that requests all services gets 25,000 at once") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  constexpr int count = 25'000;
  naming::host h;
  h.ip = "127.0.0.1";
  h.port = 80;
  h.cluster = "DEFAULT";
  h.ephemeral = true;
  for (int i = 0; i < count; ++i) {
    rig.web.naming.catalogue->put_ephemeral({"public", "DEFAULT_GROUP", "s" + std::to_string(i)},
                                            h);
  }
  const auto all = c.ask("ServiceListRequest", {{"pageNo", 1}, {"pageSize", 2'147'483'647}},
                         "ServiceListResponse");
  CHECK(all["count"] == count);
  CHECK(all["serviceNames"].size() == count);
}

}  // namespace nacos_strict_readers_test
