// Naming over gRPC: instances tied to a connection, and service lists.
#include "tests/nacos/grpc/nacos_rig.hpp"
#include "tests/nacos/http/naming_client.hpp"

namespace nacos_naming_test {

using namespace troupe;
using test::has;
using test::json;
using test::nacos_client;
using test::nacos_rig;

namespace {

json instance(int port) {
  return {{"ip", "127.0.0.1"}, {"port", port}};
}

json enroll(nacos_client& c, const json& i, const std::string& service = "orders") {
  return c.ask("InstanceRequest",
               {{"serviceName", service}, {"type", "registerInstance"}, {"instance", i}},
               "InstanceResponse");
}

json withdraw(nacos_client& c, const json& i) {
  return c.ask("InstanceRequest",
               {{"serviceName", "orders"}, {"type", "deregisterInstance"}, {"instance", i}},
               "InstanceResponse");
}

json enroll_all(nacos_client& c, const std::vector<int>& ports) {
  json all = json::array();
  for (const auto port : ports) all.push_back(instance(port));
  return c.ask("BatchInstanceRequest",
               {{"serviceName", "orders"}, {"type", "batchRegisterInstance"}, {"instances", all}},
               "BatchInstanceResponse");
}

json list(nacos_client& c, const std::string& service = "orders") {
  const auto r = c.ask("ServiceQueryRequest", {{"serviceName", service}}, "QueryServiceResponse");
  CHECK(r["success"] == true);
  return r["serviceInfo"];
}

std::vector<int> ports(const json& info) {
  std::vector<int> out;
  for (const auto& h : info["hosts"]) out.push_back(h["port"]);
  return out;
}

using numbers = std::vector<int>;

}  // namespace

TEST_CASE("a batch keeps different instances at one address, and an overlay applies to all") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  const auto register_protocols = [&](const std::vector<std::string>& protocols) {
    json all = json::array();
    for (const auto& each : protocols) {
      all.emplace_back(instance(80))["metadata"]["protocol"] = each;
    }
    c.ask("BatchInstanceRequest",
          {{"serviceName", "orders"}, {"type", "batchRegisterInstance"}, {"instances", all}},
          "BatchInstanceResponse");
  };
  const auto listed = [&] {
    std::multiset<std::string> out;
    const auto info = list(c);
    for (const auto& h : info["hosts"]) {
      out.insert(h["metadata"].value("protocol", "") + h["weight"].dump());
    }
    return out;
  };
  register_protocols({"dubbo", "tri", "dubbo"});
  CHECK(listed() == std::multiset<std::string>{"dubbo1.0", "tri1.0"});
  const auto* weighted = "/nacos/v1/ns/instance?serviceName=orders&ip=127.0.0.1&port=80&weight=2";
  CHECK(rig.web.send("PUT", weighted).body == "ok");
  CHECK(listed() == std::multiset<std::string>{"dubbo2.0", "tri2.0"});
  CHECK(rig.web.naming.catalogue->clients().size() == 1);
  register_protocols({"tri"});
  CHECK(listed() == std::multiset<std::string>{"tri2.0"});
  register_protocols({"dubbo", "tri"});
  withdraw(c, instance(80));
  CHECK(listed().empty());
}

TEST_CASE("an instance keeps every field that its client sets") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  const std::string type = GENERATE("InstanceRequest", "PersistentInstanceRequest");
  json sent{{"instanceId", "my \"id\""},
            {"ip", "127.0.0.1"},
            {"port", 80},
            {"weight", 2.5},
            {"healthy", false},
            {"clusterName", "east"},
            {"metadata", {{"a", ""}}}};
  const auto register_sent = [&] {
    return c.ask(type,
                 {{"serviceName", "orders"}, {"type", "registerInstance"}, {"instance", sent}},
                 "InstanceResponse");
  };
  CHECK(register_sent()["success"] == true);
  const auto host = list(c)["hosts"].at(0);
  for (const auto& field : sent.items()) CHECK(host[field.key()] == field.value());
  sent["instanceId"] = std::string(4'097, 'x');
  CHECK(register_sent()["errorCode"] == 400);
}

TEST_CASE("an instance is registered with only its address") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  CHECK(
      enroll(c, instance(80)) ==
      json{{"resultCode", 200}, {"errorCode", 0}, {"success", true}, {"type", "registerInstance"}});
  const auto info = list(c);
  CHECK(info["name"] == "orders");
  CHECK(info["groupName"] == "DEFAULT_GROUP");
  const auto& host = info["hosts"].at(0);
  CHECK(host["instanceId"] == "127.0.0.1#80#DEFAULT#DEFAULT_GROUP@@orders");
  CHECK(host["serviceName"] == "DEFAULT_GROUP@@orders");
  CHECK(host["ephemeral"] == true);
  CHECK(host["healthy"] == true);
  CHECK(host["weight"].is_number_float());
  CHECK(host["metadata"] == json::object());
}

TEST_CASE("HTTP and gRPC show the same instances") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  test::naming_client h(rig.web);
  enroll(c, {{"ip", "127.0.0.1"}, {"port", 80}, {"metadata", {{"n", 1}, {"t", "x"}}}});
  CHECK(has(h.list(), R"("ip":"127.0.0.1","port":80,)"));
  CHECK(has(h.list(), R"("metadata":{"n":"1","t":"x"})"));
  CHECK(h.enroll_ephemeral().body == "ok");
  CHECK(list(c)["hosts"].size() == 2);
  // It belongs to the connection.
  CHECK(h.call("DELETE", "?serviceName=orders&ip=127.0.0.1&port=80").body == "ok");
  CHECK(list(c)["hosts"].size() == 2);
}

TEST_CASE("an instance needs no heartbeats and is removed with its connection") {
  nacos_rig rig;
  nacos_client watcher(rig, "watcher");
  nacos_client c(rig, "one");
  enroll(c, instance(80));
  rig.web.naming.ephemeral->check();
  *rig.web.now_ms += 120'000;
  for (int i = 0; i < 60; ++i) {
    *rig.web.now_ms += 5'000;
    rig.web.naming.ephemeral->check();
  }
  CHECK(list(watcher)["hosts"].at(0)["healthy"] == true);
  c.leave();
  CHECK(list(watcher)["hosts"].empty());
}

TEST_CASE("a single registration replaces the previous one, and a batch keeps all its instances") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  enroll(c, instance(80));
  enroll(c, instance(81));
  CHECK(ports(list(c)) == numbers{81});
  CHECK(enroll_all(c, {80, 81, 82})["type"] == "batchRegisterInstance");
  CHECK(ports(list(c)) == numbers{80, 81, 82});
  enroll_all(c, {80, 82});
  CHECK(ports(list(c)) == numbers{80, 82});
  enroll_all(c, {});
  CHECK(list(c)["hosts"].empty());
}

TEST_CASE("deregistering removes the connection's instances, whatever address it names") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  enroll(c, instance(80));
  CHECK(withdraw(c, instance(99))["success"] == true);
  CHECK(list(c)["hosts"].empty());
  CHECK(withdraw(c, instance(99))["success"] == true);
}

TEST_CASE("an instance that its client registered on a new connection outlives the old one") {
  nacos_rig rig;
  nacos_client old(rig, "old");
  enroll(old, {{"ip", "127.0.0.1"}, {"port", 80}, {"weight", 1}});
  nacos_client newer(rig, "newer");
  enroll(newer, {{"ip", "127.0.0.1"}, {"port", 80}, {"weight", 2}});
  REQUIRE(list(newer)["hosts"].size() == 1);
  CHECK(list(newer)["hosts"][0]["weight"] == 2.0);
  old.leave();
  REQUIRE(list(newer)["hosts"].size() == 1);
  CHECK(list(newer)["hosts"][0]["weight"] == 2.0);
}

TEST_CASE("an instance that an operator disabled stays disabled when its client reconnects") {
  nacos_rig rig;
  test::naming_client h(rig.web);
  nacos_client watcher(rig, "watcher");
  for (const auto* name : {"first", "second", "third"}) {
    nacos_client c(rig, name);
    enroll(c, instance(80));
    if (std::string(name) == "first") {
      CHECK(h.call("PUT", "?serviceName=orders&ip=127.0.0.1&port=80&enabled=false").body == "ok");
    }
    CHECK(list(watcher)["hosts"].empty());
  }
  nacos_client c(rig, "fourth");
  enroll(c, instance(80));
  CHECK(h.call("PUT", "?serviceName=orders&ip=127.0.0.1&port=80&enabled=true").body == "ok");
  CHECK(list(watcher)["hosts"].size() == 1);
}

TEST_CASE("responses and rejections contain every field that strict clients require") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  const json nobody{{"name", "none"},
                    {"groupName", "DEFAULT_GROUP"},
                    {"clusters", "a, b"},
                    {"cacheMillis", 10'000},
                    {"hosts", json::array()},
                    {"checksum", ""},
                    {"allIPs", false},
                    {"allIps", false},
                    {"reachProtectionThreshold", false},
                    {"valid", true}};
  for (const bool subscribes : {true, false}) {
    auto r = c.ask("SubscribeServiceRequest",
                   {{"serviceName", "none"}, {"clusters", "a, b"}, {"subscribe", subscribes}},
                   "SubscribeServiceResponse");
    CHECK(r["serviceInfo"]["lastRefTime"] > 0);
    r["serviceInfo"].erase("lastRefTime");
    CHECK(r["serviceInfo"] == nobody);
  }
  for (const auto& [type, answer] :
       {std::pair("SubscribeServiceRequest", "SubscribeServiceResponse"),
        std::pair("ServiceQueryRequest", "QueryServiceResponse")}) {
    const auto r = c.ask(type, {{"serviceName", "b a d"}}, answer);
    CHECK(r["errorCode"] == 400);
    CHECK(r["serviceInfo"]["lastRefTime"] == 0);
    CHECK_FALSE(test::has_null(r));
  }
  const auto names = c.ask("ServiceListRequest", {{"groupName", "b a d"}}, "ServiceListResponse");
  CHECK(names["errorCode"] == 400);
  CHECK(names["count"] == 0);
  CHECK(names["serviceNames"] == json::array());
}

TEST_CASE("a client can request all service names of a group on one page") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  for (const auto* name : {"b", "a", "other@@c", "providers:x:1.0:"}) enroll(c, instance(80), name);
  const auto all = c.ask("ServiceListRequest", {{"pageNo", 0}, {"pageSize", 2'147'483'647}},
                         "ServiceListResponse");
  CHECK(all["count"] == 3);
  CHECK(all["serviceNames"] == json::array({"a", "b", "providers:x:1.0:"}));
  const auto second =
      c.ask("ServiceListRequest", {{"pageNo", 2}, {"pageSize", 2}}, "ServiceListResponse");
  CHECK(second["count"] == 3);
  CHECK(second["serviceNames"] == json::array({"providers:x:1.0:"}));
}

TEST_CASE("persistent instances go through their group and outlive the connection") {
  nacos_rig rig;
  nacos_client watcher(rig, "watcher");
  const auto ask = [](nacos_client& c, const char* type) {
    return c.ask("PersistentInstanceRequest",
                 {{"serviceName", "db"}, {"type", type}, {"instance", instance(80)}},
                 "InstanceResponse");
  };
  {
    nacos_client c(rig, "one");
    CHECK(ask(c, "registerInstance")["success"] == true);
  }
  REQUIRE(list(watcher, "db")["hosts"].size() == 1);
  CHECK(list(watcher, "db")["hosts"][0]["ephemeral"] == false);
  // A service is either persistent or ephemeral.
  const auto refused = enroll(watcher, instance(81), "db");
  CHECK(refused["errorCode"] == 400);
  CHECK(has(refused["message"], "is persistent service, can't register ephemeral instance"));
  CHECK(ask(watcher, "deregisterInstance")["success"] == true);
  CHECK(list(watcher, "db")["hosts"].empty());
  rig.web.cluster->fail_with(error{error_code::no_leader, "", {}});
  CHECK(ask(watcher, "registerInstance")["errorCode"] == 500);
  // The service may have been deleted since, so the client must try another node.
  const json ephemeral{
      {"serviceName", "db"}, {"type", "registerInstance"}, {"instance", instance(81)}};
  CHECK(watcher.send("InstanceRequest", ephemeral.dump()).type == "ErrorResponse");
}

TEST_CASE("a registration that waits to catch up does not undo a later deregistration") {
  std::promise<grpc::message> response;
  auto registered = response.get_future();
  nacos_rig rig;
  nacos_client c(rig, "one");
  nacos_client other(rig, "other");
  rig.web.cluster->hold(std::string(http::instances_group));
  const json request{
      {"serviceName", "orders"}, {"type", "registerInstance"}, {"instance", instance(80)}};
  rig.clients->requested(c.link, {"InstanceRequest", request.dump(), {}, {}},
                         [&response](grpc::message m) { response.set_value(std::move(m)); });
  const bool is_same_connection = GENERATE(true, false);
  CHECK(withdraw(is_same_connection ? c : other, instance(80))["success"] == true);
  rig.web.cluster->release();
  REQUIRE(registered.wait_for(test::patience) == std::future_status::ready);
  CHECK(json::parse(registered.get().body)["success"] == true);
  CHECK(ports(list(c)) == (is_same_connection ? numbers{} : numbers{80}));
}

TEST_CASE("instances are validated by the same rules as over HTTP") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  const auto with = [&](const char* key, const json& value) {
    auto i = instance(80);
    i[key] = value;
    return enroll(c, i)["errorCode"];
  };
  CHECK(with("weight", 10'001) == 400);
  CHECK(with("clusterName", "a_b") == 400);
  CHECK(with("port", 70'000) == 400);
  CHECK(with("metadata", {{"a", std::string(8'000, 'x')}}) == 0);
  CHECK(with("metadata", {{"a", std::string(9'000, 'x')}}) == 400);
  CHECK(c.ask("InstanceRequest", {{"serviceName", "a"}, {"type", "x"}},
              "InstanceResponse")["errorCode"] == 400);
}

TEST_CASE("HTTP and gRPC reject an invalid instance with the same text") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  const std::string limit = "Param check invalid:";
  const std::tuple<std::string, json, std::string> cases[] = {
      {"port", -1, limit},
      {"ip", "a b", limit},
      {"healthy", "perhaps", limit},
      {"metadata", {{"a", std::string(9'000, 'x')}}, limit},
      {"metadata", {{"a", std::string(70'000, 'x')}}, limit},
      {"metadata", {{"a", json::array()}}, ""},
      {"metadata", "a=b=c", ""},
      {"weight", "heavy", ""},
      {"clusterName", "a_b", ""}};
  for (const auto& [key, value, prefix] : cases) {
    CAPTURE(key);
    auto sent = instance(80);
    sent[key] = value;
    const auto text = value.is_string() ? value.get<std::string>() : value.dump();
    const auto form =
        key + '=' + http::percent_encode(text) + "&serviceName=orders&ip=127.0.0.1&port=80";
    const auto over_http = rig.web.send("POST", "/nacos/v1/ns/instance", form,
                                        {{"Content-Type", "application/x-www-form-urlencoded"}});
    CHECK(over_http.status == 400);
    CHECK(enroll(c, sent)["message"] == prefix + over_http.body);
  }
}

TEST_CASE("metadata is read in the same way over gRPC and HTTP") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  const std::string metadata = R"({"version":1.10,"note":"hi \uD83D")" +
                               GENERATE(std::string("}"), std::string(R"(,"absent":null})"));
  c.send("InstanceRequest", R"({"serviceName":"grpc","type":"registerInstance","instance":)"
                            R"({"ip":"127.0.0.1","port":80,"weight":2.50,"metadata":)" +
                                metadata + "}}");
  const std::string http = "/nacos/v1/ns/instance?serviceName=http&ip=127.0.0.1&port=80";
  CHECK(rig.web.send("POST", http + "&weight=2.50&metadata=" + http::percent_encode(metadata))
            .body == "ok");
  for (const auto* service : {"grpc", "http"}) {
    const auto host = list(c, service).at("hosts").at(0);
    CHECK(host["metadata"] == json{{"version", "1.10"}, {"note", "hi \ufffd"}});
    CHECK(host["weight"] == 2.5);
  }
}

}  // namespace nacos_naming_test
