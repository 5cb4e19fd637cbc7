// Configurations where users sign in: who may do what, and whom the history names.
#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include "tests/http/secured_server.hpp"

namespace config_access_test {

using namespace troupe;
using namespace troupe::test;

namespace {

constexpr const char* configs = "/nacos/v1/cs/configs";

}  // namespace

TEST_CASE_METHOD(secured_server, "the history names who signed in, not who the request says",
                 "[config][access]") {
  const auto admin = as("nacos");
  CHECK(form("POST", configs, "dataId=a&group=g&content=1&src_user=eve", admin).body == "true");
  const auto r = get(std::string(configs) + "?dataId=a&group=g&show=all", admin);
  CHECK(nlohmann::json::parse(r.body).at("createUser") == "nacos");
}

TEST_CASE_METHOD(secured_server, "parameters that a handler ignores open no other namespace",
                 "[config][access]") {
  add_user("ann", "developer", "dev:*:*", "rw");
  const auto ann = as("ann");
  CHECK(form("POST", configs, "dataId=a&group=g&content=1&tenant=dev", ann).body == "true");
  for (const auto* elsewhere :
       {"dataId=a&group=g&content=2", "dataId=a&group=g&content=2&namespaceId=test",
        "dataId=a&group=g&content=2&namespaceId=dev&tenant=public",
        "dataId=a&group=g&content=2&tenant=null",
        "dataId=a&group=g&content=2&tenant=test&Listening-Configs=a%02g%02m%02dev%01"}) {
    INFO(elsewhere);
    CHECK(form("POST", configs, elsewhere, ann).status == 403);
  }
  const std::string listener = std::string(configs) + "/listener";
  const auto polled = [&](const std::string& lines) {
    return form("POST", listener, "Listening-Configs=" + lines, ann).status;
  };
  CHECK(polled("a%02g%02m%02dev%01") == 200);
  CHECK(polled("a%02g%02m%01") == 403);
  CHECK(polled("a%2502g%2502m%2502test%2501") == 403);
  CHECK(get("/nacos/v1/cs/listener?ip=127.0.0.1&tenant=dev", ann).status == 200);
  CHECK(get("/nacos/v1/cs/listener?ip=127.0.0.1", ann).status == 403);
  CHECK(get("/nacos/v1/cs/listener?ip=127.0.0.1&tenant=dev&all=true", ann).status == 403);
  add_user("bob", "reader", "public:*:*", "r");
  CHECK(get("/nacos/v1/ns/service/names?namespaceId=public", as("bob")).status == 200);
  CHECK(get("/nacos/v1/ns/service/names", as("bob")).status == 403);
}

TEST_CASE_METHOD(secured_server, "a configuration named in a second place is not reached",
                 "[config][access]") {
  add_user("ann", "developer", "dev:g:config/mine", "rw");
  const auto ann = as("ann");
  const auto publish = [&](const std::string& query, const std::string& body) {
    INFO(query << " | " << body);
    return form("POST", std::string(configs) + "?content=1&" + query, body, ann).status;
  };
  const std::pair<const char*, const char*> refused[] = {
      {"tenant=dev&group=g&dataId=other", "dataId=mine"},
      {"tenant=dev&group=g&dataId=other&dataId=mine", ""},
      {"tenant=test", "tenant=dev&group=g&dataId=mine"},
      {"tenant=", "tenant=dev&group=g&dataId=mine"},
      {"tenant=dev&group=other", "group=g&dataId=mine"},
      {"tenant=dev&group=g&data%49d=other", "dataId=mine"},
      {"tenant=dev&group=g&dataid=mine", "dataId=other"}};
  for (const auto& [query, body] : refused) CHECK(publish(query, body) == 403);
  CHECK(publish("tenant=dev&group=g&dataId=mine", "dataId=other&group=other&tenant=test") == 200);
  CHECK(publish("tenant=+dev", "group=g&dataId=mine") == 200);
  for (const auto* id : {"dev", "test", "public"}) {
    const auto found = get(
        std::string(configs) + "?search=blur&dataId=&group=&pageNo=1&pageSize=9" + "&tenant=" + id,
        as("nacos"));
    const auto rows = nlohmann::json::parse(found.body).at("pageItems");
    CHECK(rows.size() == (std::string(id) == "dev" ? 1U : 0U));
  }
}

TEST_CASE_METHOD(secured_server, "who may touch one configuration touches no others by a list",
                 "[config][access]") {
  add_user("ann", "developer", "*:g:config/mine", "rw");
  const auto ann = as("ann");
  const std::string mine = "tenant=dev&group=g&dataId=mine";
  CHECK(form("POST", configs, mine + "&content=1", ann).body == "true");
  CHECK(get(std::string(configs) + "?" + mine, ann).body == "1");
  for (const std::string list :
       {"/nacos/v1/cs/listener?ip=127.0.0.1&", "/nacos/v1/cs/history/configs?"}) {
    INFO(list);
    CHECK(get(list + mine, ann).status == 403);
    CHECK(get(list + mine, as("nacos")).status == 200);
  }
  REQUIRE(form("POST", configs, "tenant=dev&group=g&dataId=other&content=2", as("nacos")).body ==
          "true");
  const auto by_ids = std::string(configs) + "?delType=ids&" + mine + "&ids=";
  CHECK(send("DELETE", by_ids + "1,2", ann).status == 403);
  CHECK(send("DELETE", by_ids + "3", ann).status == 403);
  CHECK(get(std::string(configs) + "?" + mine, ann).body == "1");
  CHECK(send("DELETE", by_ids + "1", ann).status == 200);
  CHECK(get(std::string(configs) + "?" + mine, ann).status == 404);
}

TEST_CASE_METHOD(secured_server, "every version takes the namespace under both of its names",
                 "[config][access]") {
  add_user("ann", "developer", "dev:*:*", "rw");
  add_user("bob", "others", "public:*:*", "rw");
  const auto ann = as("ann");
  const auto bob = as("bob");
  const std::string key = "dataId=a&group=g&groupName=g&";
  REQUIRE(form("POST", configs, key + "content=shared", bob).status == 200);
  const std::string name = GENERATE("tenant=dev", "namespaceId=dev", "tenant=&namespaceId=dev");
  const std::string path =
      GENERATE("/nacos/v1/cs/configs", "/nacos/v2/cs/config", "/nacos/v3/admin/cs/config");
  CAPTURE(name, path);
  const auto target = path + '?' + key + name;
  for (const auto* method : {"GET", "POST", "DELETE"}) {
    CHECK(send(method, target + "&content=x", bob).status == 403);
  }
  CHECK(send("POST", target + "&content=private", ann).status == 200);
  CHECK(get(target, ann).body.find("private") != std::string::npos);
  for (const std::string list :
       {"/nacos/v1/cs/history/configs?", "/nacos/v2/cs/history/configs?", "/nacos/v1/cs/history?",
        "/nacos/v1/cs/configs?search=blur&pageNo=1&pageSize=9&"}) {
    CAPTURE(list);
    const auto listed = list + key + name + "&search=accurate";
    CHECK(get(listed, ann).body.find(R"("tenant":"dev")") != std::string::npos);
    CHECK(get(listed, bob).status == 403);
  }
  CHECK(send("DELETE", target, ann).status == 200);
  CHECK(get(target, ann).status == 404);
  CHECK(get(std::string(configs) + '?' + key, bob).body == "shared");
}

}  // namespace config_access_test
