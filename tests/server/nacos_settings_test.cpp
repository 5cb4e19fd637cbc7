// The settings of the Nacos module, and the variables of Nacos's container image.
#include <algorithm>
#include <catch2/catch.hpp>

#include "nacos/module/image_variables.hpp"
#include "nacos/module/settings.hpp"

namespace nacos_settings_test {

using namespace troupe::apps;

namespace {

std::vector<ignored_variable> ignored_in(std::vector<const char*> environment) {
  environment.push_back(nullptr);
  return ignored_nacos_variables(environment.data());
}

std::string context_path_of(const std::string& text) {
  nacos_settings settings;
  trouped_options options;
  const auto table = settings.table();
  const auto& s = *std::ranges::find(table, std::string_view("context-path"), &setting::name);
  return s.assign(s, options, text) ? settings.context_path : "rejected";
}

}  // namespace

TEST_CASE("a context path is absolute, and needs no escaping or normalization") {
  CHECK(context_path_of("/").empty());
  CHECK(context_path_of("/nacos/") == "/nacos");
  CHECK(context_path_of("/a/B-1.x") == "/a/B-1.x");
  for (const auto* text :
       {"", "nacos", "//", "//host", "/a//b", "/a/..", "/./a", "/a b", "/a?b", "/a#b", "/a%2F",
        "/a\\b", "/{x}", "/a\r\nX: y", "/中", "http://a/b", "/admin", "/kv/a"}) {
    INFO(text);
    CHECK(context_path_of(text) == "rejected");
  }
}

TEST_CASE("a Nacos variable is reported with its equivalent and without its value") {
  const std::pair<std::string, const char*> cases[] = {
      {"NACOS_AUTH_TOKEN", "--auth-token-key (TROUPE_AUTH_TOKEN_KEY)"},
      {"NACOS_AUTH_TOKEN_EXPIRE_SECONDS", "--auth-token-seconds"},
      {"NACOS_AUTH_IDENTITY_VALUE", "--auth-identity-value"},
      {"NACOS_SERVERS", "--members"},
      {"NACOS_SERVER_PORT", "--http "},
      {"server.servlet.context-path", "--context-path"},
      {"MYSQL_SERVICE_PASSWORD", "--data-dir"},
      {"JVM_XMX", "JVM"},
      {"NACOS_ANYTHING", "no equivalent"}};
  for (const auto& [name, advice] : cases) {
    const auto found = ignored_in({(name + "=swordfish").c_str()});
    REQUIRE(found.size() == 1);
    INFO(found[0].message);
    CHECK(found[0].message.starts_with(name));
    CHECK(found[0].message.find(advice) != std::string::npos);
    CHECK(found[0].message.find("swordfish") == std::string::npos);
  }
  CHECK(ignored_in({"MODE=standalone"}).size() == 1);
}

TEST_CASE("a Nacos secret, or a switch that is not off, asks for authentication") {
  for (const auto* entry :
       {"NACOS_AUTH_ENABLE=true", "NACOS_AUTH_ENABLE=\"True\"\r", "nacos.core.auth.enabled=true",
        "NACOS_AUTH_ADMIN_ENABLE=1", "NACOS_AUTH_ENABLE=ture", "NACOS_AUTH_ENABEL=true",
        "NACOS_AUTH_TOKEN=x", "NACOS_AUTH_IDENTITY_VALUE=x"}) {
    INFO(entry);
    CHECK(ignored_in({entry}).at(0).asks_for_auth);
  }
  for (const auto* entry :
       {"NACOS_AUTH_ENABLE=false", "NACOS_AUTH_TOKEN_EXPIRE_SECONDS=60", "NACOS_DEBUG=true"}) {
    INFO(entry);
    CHECK_FALSE(ignored_in({entry}).at(0).asks_for_auth);
  }
}

TEST_CASE("the variables of Kubernetes services and of other programs are not reported") {
  CHECK(ignored_in({"NACOS_PORT=tcp://192.0.2.1:8848", "NACOS_PORT_8848_TCP_PROTO=tcp",
                    "NACOS_SERVICE_HOST=192.0.2.1", "NACOS_SERVICE_PORT_HTTP=8848",
                    "MYSQL_PORT=tcp://192.0.2.2:3306", "MYSQL_SERVICE_HOST=192.0.2.2",
                    "NACOS_PASSWORD=x", "MODE=production", "NACOS_SERVERS=", "PATH=/bin"})
            .empty());
}

}  // namespace nacos_settings_test
