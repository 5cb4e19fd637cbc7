// Requests to a node that is behind. nacos/behaviour#order-of-requests.
#include <atomic>
#include <string>

#include "codec/feature.hpp"
#include "nacos/state/naming/naming_service_messages.hpp"
#include "nacos/state/naming/naming_settings_messages.hpp"
#include "nacos/state/naming/naming_switch_messages.hpp"
#include "tests/nacos/http/naming_client.hpp"

namespace catch_up_test {

using namespace troupe;
using namespace troupe::test;
namespace state = processors::naming;

namespace {

constexpr state::service orders{"public", "DEFAULT_GROUP", "orders"};
const std::string instance = "?serviceName=orders&ip=127.0.0.1&port=8080";
const state::stamp stamp{1, 1, raft::node_id{1}};

struct lagging_node {
  /// Sends a request while `command` is committed, but not yet applied on this node.
  http_reply behind(std::string_view group, const std::string& command, const std::string& request,
                    const std::string& headers = {}) {
    server.cluster->hold(std::string(group));
    server.cluster->group(std::string(group)).propose(raft::bytes(command), {}, [](const result&) {
    });
    client.http().write(request + " HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n" + headers +
                        "\r\n");
    CHECK(eventually([&] { return server.cluster->last_asked().query; }));
    server.cluster->release();
    return client.http().read_reply();
  }
  http_reply behind_service(std::string_view verb, const std::string& request) {
    return behind(http::instances_group, state::encode(state::service_command{verb, orders, stamp}),
                  request);
  }

  running_server server;
  naming_client client{server};
};

}  // namespace

TEST_CASE_METHOD(lagging_node, "a service that was just deleted rejects no ephemeral instance") {
  REQUIRE(server.send("POST", "/nacos/v1/ns/service?serviceName=orders").status == 200);
  const auto request = GENERATE(as<std::string>{}, "POST /nacos/v1/ns/instance" + instance,
                                "PUT /nacos/v2/ns/instance/beat" + instance,
                                "POST /nacos/v3/client/ns/instance" + instance + "&heartBeat=true");
  CHECK(behind_service(state::verb_service_remove, request).status == 200);
}

TEST_CASE_METHOD(lagging_node, "a service that was just created rejects an ephemeral instance") {
  CHECK(behind_service(state::verb_service_add, "POST " + client.v1 + instance).status == 400);
}

TEST_CASE_METHOD(lagging_node, "a service that was just created is found") {
  const auto target = GENERATE(as<std::string>{}, "/nacos/v1/ns/service?serviceName=orders",
                               "/nacos/v1/ns/catalog/service?serviceName=orders",
                               "/nacos/v3/admin/ns/instance/list?serviceName=orders",
                               "/admin/v1/naming/service?name=orders");
  CHECK(behind_service(state::verb_service_add, "GET " + target).status == 200);
}

TEST_CASE_METHOD(lagging_node, "a registration uses the checker that was just set") {
  client.enroll();
  state::service_settings settings;
  settings.clusters["DEFAULT"].checker.type = "NONE";
  behind(http::settings_group,
         state::encode(state::settings_command{state::verb_add, orders, settings, stamp}),
         "POST " + client.v1 + instance + "&ephemeral=false&healthy=false");
  CHECK(has(client.list(), R"("healthy":false)"));
}

TEST_CASE("a persistent registration catches up only if local state decides") {
  naming::shared_instances_options o;
  o.copies.self = {raft::node_id{7}, 1};
  o.wall_ms = o.steady_us = [] { return std::uint64_t{1'000'000}; };
  o.others = [] { return std::vector<raft::node_id>(); };
  o.after = [](std::uint64_t, const std::function<void()>& work) { work(); };
  http::naming_services services;
  services.shared =
      std::make_shared<naming::shared_instances>(std::make_shared<naming::catalogue>(), o);
  running_server server({}, services);
  naming_client client(server);
  const auto commit = [&](std::string_view group, const std::string& command) {
    REQUIRE(server.cluster->group(std::string(group)).propose(command).get());
  };
  commit(http::instances_group,
         state::encode(state::service_command{state::verb_service_add, orders, stamp}));
  commit(http::switches_group,
         state::encode(state::write_switch{"defaultInstanceEphemeral", "false", stamp}));
  REQUIRE(client.enroll().status == 200);

  // Each request ends at its first step, because an unknown outcome must not be retried.
  server.cluster->fail_with(error{error_code::outcome_unknown, "timed out", {}});
  const auto has_queried = [&](const http_reply& r) {
    CHECK(r.status == 500);
    return server.cluster->last_asked().query;
  };
  CHECK_FALSE(has_queried(client.enroll("&weight=2")));
  CHECK_FALSE(has_queried(client.enroll("&clusterName=west&healthy=false")));
  CHECK(has_queried(client.enroll("&healthy=false")));
  CHECK(has_queried(client.enroll("&metadata=preserved.instance.id.generator%3Dsnowflake")));
  CHECK(has_queried(client.enroll({}, "other")));
  CHECK(has_queried(client.call("POST", instance)));
}

TEST_CASE_METHOD(lagging_node, "a registration whose condition fails catches up and succeeds") {
  client.enroll("&healthy=false");
  // The catalogue has a stale health, and lacks the checker that lets the client set it.
  state::instance stale;
  stale.ip = "127.0.0.1";
  stale.port = 8080;
  server.cluster->catalogue->instance_put(orders, stale);
  state::service_settings settings;
  settings.clusters["DEFAULT"].checker.type = "NONE";
  CHECK(behind(http::settings_group,
               state::encode(state::settings_command{state::verb_add, orders, settings, stamp}),
               "POST " + client.v1 + instance + "&ephemeral=false&weight=2")
            .body == "ok");
  const auto stored = client.call("GET", instance).body;
  CHECK(has(stored, R"("weight":2)"));
  CHECK(has(stored, R"("healthy":true)"));
}

TEST_CASE_METHOD(lagging_node, "a registration uses the default kind that was just set") {
  for (const std::string value : {"false", "true"}) {
    behind(http::switches_group,
           state::encode(state::write_switch{"defaultInstanceEphemeral", value, stamp}),
           "POST " + client.v1 + "?ip=a&port=1&serviceName=" + value);
    CHECK(has(client.call("GET", "/list?serviceName=" + value).body, "\"ephemeral\":" + value));
  }
}

TEST_CASE_METHOD(lagging_node,
                 "a write or 4xx that depends on local state is 503 without a leader") {
  client.enroll();
  REQUIRE(server.send("POST", "/nacos/v1/cs/configs?dataId=a&group=g&content=1").status == 200);
  server.cluster->lose_leaders(true);
  const std::pair<std::string, std::string> requests[] = {
      {"POST", "/v1/ns/instance" + instance},
      {"PUT", "/v1/ns/instance/beat" + instance},
      {"PUT", "/v3/admin/ns/instance/partial" + instance + "&weight=2"},
      {"PUT", "/v2/ns/health" + instance + "&healthy=true"},
      {"PUT", "/v2/ns/service?serviceName=other"},
      {"GET", "/v2/ns/service?serviceName=other"},
      {"GET", "/v1/ns/instance?serviceName=orders&ip=a&port=1"},
      {"GET", "/v1/console/namespaces?show=all&namespaceId=other"},
      {"GET", "/v3/admin/core/namespace?namespaceId=other"},
      {"GET", "/v1/cs/configs?dataId=a&group=g&tag=blue"},
      {"GET", "/v2/cs/history?dataId=a&group=g&nid=99"},
      {"GET", "/v3/admin/cs/config?dataId=other&groupName=g"},
      {"GET", "/v3/admin/cs/config/beta?dataId=a&groupName=g"}};
  for (const auto& [method, target] : requests) {
    INFO(method << ' ' << target);
    CHECK(server.send(method, "/nacos" + target).status == 503);
  }
  CHECK(server.get("/admin/v1/naming/service?name=other").status == 503);
  CHECK(server
            .send("POST", "/nacos/v1/cs/configs?clone=true&tenant=t", R"([{"cfgId":1}])",
                  {{"Content-Type", "application/json"}})
            .status == 503);
}

TEST_CASE_METHOD(lagging_node, "a client that registers with PUT needs no leader") {
  server.cluster->lose_leaders(true);
  CHECK(server.send("PUT", client.v1 + instance, {}, {{"User-Agent", "Nacos-Java-Client"}}).body ==
        "ok");
}

TEST_CASE_METHOD(lagging_node, "a client that registers with PUT updates a new instance") {
  state::command add;
  add.verb = state::verb_add;
  add.service = orders;
  add.stamp = stamp;
  add.instance.ip = "127.0.0.1";
  add.instance.port = 8080;
  add.instance.cluster = "DEFAULT";
  CHECK(behind(http::instances_group, state::encode(add),
               "PUT " + client.v1 + instance + "&weight=2", "User-Agent: Nacos-Java-Client\r\n")
            .body == "ok");
  CHECK(has(client.list(), R"("weight":2)"));
}

TEST_CASE("a slow peer turns a 4xx into 503, but stops no write") {
  std::atomic<std::uint64_t> now_ms{1'000'000};
  naming::shared_instances_options o;
  o.copies.self = {raft::node_id{7}, 1};
  o.wall_ms = [&now_ms] { return now_ms.load(); };
  o.steady_us = [&now_ms] { return now_ms * 1'000; };
  o.others = [] { return std::vector{raft::node_id{2}}; };
  o.ask = [](const auto&...) {};  // the peer never responds
  o.after = [](std::uint64_t, const std::function<void()>& work) { work(); };
  http::naming_services services;
  services.shared =
      std::make_shared<naming::shared_instances>(std::make_shared<naming::catalogue>(), o);
  services.shared->tick();
  services.shared->catch_up([](bool) {});
  for (std::uint64_t ms = 0; ms <= naming::sync_rounds::timeout_ms; ms += 50) {
    now_ms += 50;
    services.shared->tick();
  }
  running_server server({}, services);
  naming_client client(server);
  CHECK(client.call("GET", instance).status == 503);
  CHECK(client.call("PUT", instance).status == 503);
  CHECK(client.call("POST", instance).status == 200);
  CHECK(client.call("PUT", instance + "&weight=2").status == 200);
}

TEST_CASE_METHOD(lagging_node, "heartbeats, reads and further ephemeral instances query no group") {
  client.enroll_ephemeral();
  server.cluster->group("kv").query(std::string()).wait();
  CHECK(client.call("POST", instance).status == 200);
  CHECK(client.call("PUT", "/beat" + instance).status == 200);
  CHECK(client.call("GET", instance).status == 200);
  CHECK(client.call("GET", "/list?serviceName=other").status == 200);
  CHECK(client.call("DELETE", instance).status == 200);
  CHECK(server.cluster->last_asked().group == "kv");
}

}  // namespace catch_up_test
