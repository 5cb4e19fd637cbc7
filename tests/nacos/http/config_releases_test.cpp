// Gray releases of configurations, as Nacos clients and consoles request them.
// nacos/behaviour#releases.
#include <nlohmann/json.hpp>

#include "processors/md5.hpp"
#include "tests/http/running_server.hpp"

namespace config_releases_test {

using namespace troupe;
using namespace troupe::test;

namespace {

using json = nlohmann::json;

const std::string v1 = "/nacos/v1/cs/configs";
const std::string key = "?dataId=a&group=g";

class released_configs {
 public:
  released_configs() { CHECK(publish("for all").body == "true"); }

  [[nodiscard]] http_reply publish(const std::string& content, const http_headers& h = {},
                                   const std::string& more = {}) const {
    return server.send("POST", v1 + key + "&content=" + http::percent_encode(content) + more, {},
                       h);
  }
  /// Reads the configuration as a client at this address.
  [[nodiscard]] http_reply get(const std::string& address, const std::string& more = {}) const {
    return server.get(v1 + key + more, {{"X-Forwarded-For", address}});
  }
  /// Whether a poll by a client that has this content reports a change.
  [[nodiscard]] bool differs(const std::string& content, http_headers who) const {
    who.emplace_back("Content-Type", "application/x-www-form-urlencoded");
    const auto line = "a\x02g\x02" + processors::md5_hex(content) + "\x01";
    const auto r = server.send("POST", v1 + "/listener",
                               "Listening-Configs=" + http::percent_encode(line), who);
    CHECK(r.status == 200);
    return !r.body.empty();
  }

  running_server server;
};

}  // namespace

TEST_CASE_METHOD(released_configs, "a beta release is served only to its addresses", "[config]") {
  CHECK(publish("for two", {{"betaIps", "127.0.1.1,127.0.1.2"}}).body == "true");
  const auto chosen = get("127.0.1.2");
  CHECK(chosen.body == "for two");
  CHECK(chosen.header("isBeta") == "true");
  CHECK(chosen.header("Content-MD5") == processors::md5_hex("for two"));
  CHECK(get("127.0.1.20").body == "for all");
  CHECK(get("127.0.1.20").header("isBeta").empty());
  const auto shown = json::parse(server.get(v1 + key + "&beta=true").body).at("data");
  CHECK(shown.at("content") == "for two");
  CHECK(shown.at("betaIps") == "127.0.1.1,127.0.1.2");
  CHECK(json::parse(server.get(v1 + key + "&show=all").body).at("content") == "for all");

  CHECK(server.send("DELETE", v1 + key + "&beta=true").body ==
        R"({"code":200,"message":null,"data":true})");
  CHECK(get("127.0.1.2").body == "for all");
  CHECK(server.get(v1 + key + "&beta=true").body == R"({"code":200,"message":null,"data":null})");
}

TEST_CASE_METHOD(released_configs, "a tag release is served to clients with the tag", "[config]") {
  CHECK(publish("for blue", {}, "&tag=blue").body == "true");
  CHECK(get("127.0.1.1").body == "for all");
  CHECK(get("127.0.1.1", "&tag=blue").body == "for blue");
  CHECK(get("127.0.1.1", "&tag=red").status == 404);
  CHECK(server.get(v1 + key, {{"Vipserver-Tag", "blue"}}).body == "for blue");
  CHECK(server.get(v1 + key, {{"Vipserver-Tag", "red"}}).body == "for all");
  CHECK(server.get("/nacos/v2/cs/config" + key + "&tag=blue").body ==
        R"({"code":0,"message":"success","data":"for blue"})");
  const auto read = json::parse(
      server.get("/nacos/v3/client/cs/config?dataId=a&groupName=g", {{"Vipserver-Tag", "blue"}})
          .body);
  CHECK(read.at("data").at("tag") == "blue");
  CHECK(server.send("DELETE", v1 + key + "&tag=blue").body == "true");
  CHECK(get("127.0.1.1", "&tag=blue").status == 404);
  CHECK(get("127.0.1.1").body == "for all");
}

TEST_CASE_METHOD(released_configs, "a poll is compared with what its client would read",
                 "[config]") {
  REQUIRE(publish("for one", {{"betaIps", "127.0.1.1"}}).body == "true");
  REQUIRE(publish("for blue", {}, "&tag=blue").body == "true");
  const http_headers one{{"X-Forwarded-For", "127.0.1.1"}};
  const http_headers blue{{"X-Forwarded-For", "127.0.1.9"}, {"Vipserver-Tag", "blue"}};
  const http_headers others{{"X-Forwarded-For", "127.0.1.9"}};
  CHECK_FALSE(differs("for one", one));
  CHECK(differs("for all", one));
  CHECK_FALSE(differs("for blue", blue));
  CHECK(differs("for all", blue));
  CHECK_FALSE(differs("for all", others));
  CHECK(differs("for one", others));
}

TEST_CASE("Nacos 3 shows a beta with its name and its rule as JSON", "[config]") {
  const released_configs c;
  CHECK(c.publish("for some", {{"betaIps", "127.0.0.9"}}).body == "true");
  const auto beta =
      json::parse(c.server.get("/nacos/v3/admin/cs/config/beta?dataId=a&groupName=g").body);
  CHECK(beta.at("data").at("grayName") == "beta");
  CHECK(json::parse(beta.at("data").at("grayRule").get<std::string>()).at("expr") == "127.0.0.9");
}

}  // namespace config_releases_test
