// Calls every route as a user who may access one service and one configuration. Whatever else a
// request names, in any parameter, no other one is revealed or changed.
#include <nlohmann/json.hpp>

#include "tests/http/secured_server.hpp"

namespace every_route_test {

using namespace troupe;
using namespace troupe::test;

namespace {

/// No request names this, and no response may contain it.
const std::vector<std::string> secrets{"127.0.9.9", "s3cr3t", "far-away"};

/// Every parameter that any handler requires.
const std::string usual =
    "&ip=127.0.0.1&port=80&clusterName=DEFAULT&pageNo=1&pageSize=100&weight=1&enabled=true"
    "&healthy=true&ephemeral=false&metadata=a=1&protectThreshold=0&checkPort=80"
    "&useInstancePort4Check=true&healthChecker=%7B%22type%22%3A%22TCP%22%7D&content=changed";

std::string named(const std::string& space, const std::string& group, const std::string& name) {
  return "&namespaceId=" + space + "&tenant=" + space + "&groupName=" + group + "&group=" + group +
         "&serviceName=" + name + "&dataId=" + name;
}

/// The same resource, named in every way that a handler might ignore or prefer.
std::vector<std::string> requests() {
  const auto mine = named("dev", "g", "mine");
  const auto other = named("dev", "g", "other");
  std::vector<std::string> all{
      mine,
      mine + other,
      other + mine,
      mine + named("public", "DEFAULT_GROUP", "mine"),
      named("dev", "h", "mine") + mine,
      "&namespaceId=dev&tenant=dev&groupName=g&group=g",
      "&namespaceId=dev&tenant=public" + mine,
      "&namespaceId=public&tenant=dev" + mine,
      "&groupName=g&group=g&serviceName=g@@mine&dataId=mine",
      "&serviceName=h@@mine" + mine,
      "&search=blur&dataId=*" + mine,
      "&search=blur&dataId=&group=&tenant=dev" + mine,
      "&search=accurate" + mine,
      "&search=accurate&dataId=" + mine,
      "&show=all" + mine,
      "&delType=ids&ids=1,2,3,4,5,6,7,8" + mine,
      "&export=true" + mine,
      "&exportV2=1&ids=1,2,3,4,5,6,7,8" + mine,
      "&export=true&dataId=*&group=*" + mine,
      "&import=true&namespace=test&policy=OVERWRITE" + mine,
      "&clone=true&policy=OVERWRITE" + mine,
      "&beta=true" + mine,
      "&tag=t" + mine,
      "&Listening-Configs=other%02g%02m%02dev%01" + mine,
      "&beat=%7B%22serviceName%22%3A%22other%22%2C%22ip%22%3A%22h%22%2C%22port%22%3A1%7D" + mine,
      "&withInstances=false" + mine,
      "&key=dev%23%23g@@other" + mine,
      "&clientId=127.0.0.1:80%23false" + mine};
  for (int id = 1; id <= 8; ++id) {
    const auto number = std::to_string(id);
    all.push_back(std::string("&nid=").append(number).append("&id=").append(number).append(mine));
  }
  return all;
}

bool tells_secrets(const std::string& body) {
  return std::any_of(secrets.begin(), secrets.end(), [&body](const std::string& secret) {
    return body.find(secret) != std::string::npos;
  });
}

class guarded_places : public secured_server {
 public:
  guarded_places() : admin(as("nacos")) {
    const std::string places[][3] = {{"dev", "g", "other"},
                                     {"dev", "g", "far-away"},
                                     {"dev", "h", "mine"},
                                     {"public", "DEFAULT_GROUP", "mine"},
                                     {"public", "g", "mine"}};
    for (const auto& [space, group, name] : places) {
      add(named(space, group, name), "127.0.9.9", "s3cr3t");
    }
    add(named("dev", "g", "mine"), "127.0.0.1", "mine");
    add_user("ann", "developer", "dev:g:naming/mine", "rw");
    permit("developer", "dev:g:config/mine", "rw");
  }

  /// The current state, except for what ann may access.
  [[nodiscard]] std::string others() const {
    std::string all;
    for (const std::string space : {"dev", "public"}) {
      const auto page = "&pageNo=1&pageSize=100";
      const auto services = nlohmann::json::parse(
          get("/nacos/v1/ns/catalog/services?withInstances=true&namespaceId=" + space + page, admin)
              .body);
      for (const auto& s : services) {
        const auto where = space + s.at("groupName").get<std::string>();
        if (where != "devg" || s.at("serviceName") != "mine") all += s.dump();
      }
      const auto configurations = nlohmann::json::parse(
          get("/nacos/v1/cs/configs?search=blur&dataId=&group=&tenant=" + space + page, admin)
              .body);
      for (const auto& c : configurations.at("pageItems")) {
        const auto where = space + c.at("group").get<std::string>();
        if (where != "devg" || c.at("dataId") != "mine") all += c.dump();
      }
    }
    return all;
  }

  http_headers admin;

 private:
  void add(const std::string& place, const std::string& ip, const std::string& text) const {
    const auto enrolled =
        form("POST", "/nacos/v1/ns/instance",
             "port=80&ephemeral=false&metadata=a=" + text + "&ip=" + ip + place, admin);
    const auto published = form("POST", "/nacos/v1/cs/configs", "content=" + text + place, admin);
    REQUIRE(enrolled.body == "ok");
    REQUIRE(published.body == "true");
  }
};

std::string path_of(const std::string& pattern) {
  const auto open = pattern.find('{');
  if (open == std::string::npos) return pattern;
  return pattern.substr(0, open) + "mine" + pattern.substr(pattern.find('}') + 1);
}

}  // namespace

TEST_CASE_METHOD(guarded_places, "no route exceeds the user's permissions", "[access]") {
  const auto ann = as("ann");
  const auto before = others();
  REQUIRE(tells_secrets(before));
  int shown_to_administrator = 0;
  int shown_to_ann = 0;
  for (const auto& [method, pattern] : server.routes()) {
    const auto path = path_of(pattern);
    for (const auto& place : requests()) {
      INFO(method << ' ' << path << '?' << place);
      const auto asked = std::string(path).append("?").append(place.substr(1)).append(usual);
      const auto by_query = send(method, asked, ann);
      CHECK_FALSE(tells_secrets(by_query.body));
      shown_to_ann += by_query.status == 200 ? 1 : 0;
      if (method == "GET") {
        const auto all = get(asked, admin);
        shown_to_administrator += tells_secrets(all.body) ? 1 : 0;
      } else {
        CHECK_FALSE(tells_secrets(form(method, path, place.substr(1) + usual, ann).body));
      }
    }
    INFO(method << ' ' << path);
    REQUIRE(others() == before);
  }
  // The requests were valid: there was something to reveal, and something that ann may do.
  CHECK(shown_to_administrator > 50);
  CHECK(shown_to_ann > 50);
}

TEST_CASE_METHOD(guarded_places, "a configuration's readers may read its history", "[access]") {
  const auto ann = as("ann");
  const std::string mine = "dataId=mine&group=g&tenant=dev";
  const auto rows = get("/nacos/v1/cs/history?search=accurate&" + mine, ann);
  const auto id = nlohmann::json::parse(rows.body).at("pageItems").at(0).at("id");
  const auto row = get("/nacos/v1/cs/history?nid=" + id.get<std::string>() + "&" + mine, ann);
  CHECK(row.status == 200);
  CHECK(nlohmann::json::parse(row.body).at("content") == "mine");
}

}  // namespace every_route_test
