// Configurations over gRPC.
#include "processors/md5.hpp"
#include "tests/nacos/grpc/nacos_rig.hpp"

namespace nacos_configurations_test {

using namespace troupe;
using processors::md5_hex;
using test::json;
using test::nacos_client;
using test::nacos_rig;

namespace {

json named(const std::string& id, json more = json::object()) {
  more.update({{"dataId", id}, {"group", "g"}});
  return more;
}

json publish(nacos_client& c, const std::string& id, const std::string& content,
             const json& more = json::object()) {
  auto body = named(id, more);
  body["content"] = content;
  return c.ask("ConfigPublishRequest", body, "ConfigPublishResponse");
}

json get(nacos_client& c, const std::string& id, const json& more = json::object()) {
  return c.ask("ConfigQueryRequest", named(id, more), "ConfigQueryResponse");
}

json listen(nacos_client& c, const json& contexts, bool yes = true) {
  return c.ask("ConfigBatchListenRequest", {{"listen", yes}, {"configListenContexts", contexts}},
               "ConfigChangeBatchListenResponse")["changedConfigs"];
}

}  // namespace

TEST_CASE("a configuration is published, read and removed") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  CHECK(publish(c, "a", "x: 1\n",
                {{"additionMap",
                  {{"type", "yaml"}, {"appName", nullptr}, {"encryptedDataKey", "key"}}}}) ==
        json{{"resultCode", 200}, {"errorCode", 0}, {"success", true}});
  CHECK(get(c, "a") == json{{"resultCode", 200},
                            {"errorCode", 0},
                            {"success", true},
                            {"content", "x: 1\n"},
                            {"md5", md5_hex("x: 1\n")},
                            {"contentType", "yaml"},
                            {"encryptedDataKey", "key"},
                            {"lastModified", 1'700'000'000'000},
                            {"beta", false},
                            {"isBeta", false}});
  CHECK(rig.web.get("/nacos/v1/cs/configs?dataId=a&group=g").body == "x: 1\n");
  for (int i = 0; i < 2; ++i) {
    CHECK(c.ask("ConfigRemoveRequest", named("a"), "ConfigRemoveResponse")["success"] == true);
  }
  CHECK(get(c, "a") == json{{"resultCode", 500},
                            {"errorCode", 300},
                            {"success", false},
                            {"message", "config data not exist"},
                            {"lastModified", 0},
                            {"beta", false},
                            {"isBeta", false}});
}

TEST_CASE("content is returned unchanged, whatever its bytes and size") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  const std::string large(3U << 20U, 'x');
  for (const auto& content : {std::string("a\r\nb\r\n"), std::string("\xEF\xBB\xBF!"),
                              std::string("\xF0\x9F\x98\x80"), std::string("a\x01") + "b", large}) {
    REQUIRE(publish(c, "a", content)["success"] == true);
    const auto read = get(c, "a");
    CHECK(read["content"] == content);
    CHECK(read["md5"] == md5_hex(content));
  }
}

TEST_CASE("compare-and-set checks the current digest and creates a missing configuration") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  const auto cas = [&](const std::string& content, const std::string& expected) {
    return publish(c, "a", content, {{"casMd5", expected}});
  };
  CHECK(cas("1", "0")["success"] == true);
  const auto refused = cas("2", "0");
  CHECK(refused["errorCode"] == 500);
  CHECK(refused["message"] == "Cas publish fail, server md5 may have changed.");
  CHECK(cas("2", md5_hex("1"))["success"] == true);
  CHECK(cas("3", "")["success"] == true);
  CHECK(get(c, "a")["content"] == "3");
}

TEST_CASE("an absent appName keeps the stored one, and an empty one clears it") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  const auto app_after = [&](const json& app) {
    publish(c, "a", app.dump(), {{"additionMap", {{"appName", app}}}});
    const auto details = rig.web.get("/nacos/v1/cs/configs?show=all&dataId=a&group=g");
    return json::parse(details.body)["appName"];
  };
  CHECK(app_after("shop") == "shop");
  CHECK(app_after(nullptr) == "shop");
  CHECK(app_after("") != "shop");
}

TEST_CASE("a gray release reaches only its target clients") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  const auto release = [&](const std::string& content, const char* kind, const char* to) {
    return publish(c, "a", content, {{"additionMap", {{kind, to}}}})["success"];
  };
  CHECK(release("1", "betaIps", "127.0.0.1") == true);
  CHECK(get(c, "a")["errorCode"] == 300);
  CHECK(publish(c, "a", "2")["success"] == true);
  CHECK(release("3", "tag", "t") == true);
  CHECK(get(c, "a")["content"] == "2");
  CHECK(get(c, "a", {{"tag", "t"}})["content"] == "3");
  CHECK_FALSE(get(c, "a", {{"tag", "t"}}).contains("tag"));
  CHECK(release("4", "betaIps", "127.0.0.9") == true);
  CHECK(get(c, "a")["content"] == "4");
}

TEST_CASE("the socket's address counts only for a client that declares no valid address") {
  nacos_rig rig;
  nacos_client declaring(rig, "one");
  publish(declaring, "a", "all");
  publish(declaring, "a", "beta", {{"additionMap", {{"betaIps", "127.0.0.1"}}}});
  CHECK(get(declaring, "a")["content"] == "all");
  const auto history = rig.web.get("/nacos/v1/cs/history?search=accurate&dataId=a&group=g");
  CHECK(json::parse(history.body)["pageItems"][0]["srcIp"] == "127.0.0.9");
  const std::string declared = GENERATE(std::string(), std::string("a\nb"), std::string(129, 'a'));
  nacos_client other(rig, "two", json::object(), declared);
  CHECK(get(other, "a")["content"] == "beta");
}

TEST_CASE("a node that is catching up does not report a configuration as missing") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  rig.web.cluster->reasons = {"nacos_config: has not applied what was committed"};
  rig.web.cluster->lose_leaders(true);
  const auto m = c.send("ConfigQueryRequest", named("a").dump());
  CHECK(m.type == "ErrorResponse");
  CHECK(json::parse(m.body)["errorCode"] == 300);
}

TEST_CASE("a listen response lists the differences with the client's namespace spelling") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  publish(c, "a", "1");
  publish(c, "b", "1", {{"tenant", "own"}});
  const json wanted{named("a"),
                    named("a", {{"tenant", ""}}),
                    named("a", {{"tenant", "public"}}),
                    named("b", {{"tenant", "own"}}),
                    named("none", {{"md5", nullptr}}),
                    named("none2", {{"md5", md5_hex("")}})};
  const auto changed = listen(c, wanted);
  CHECK(changed == json{named("a", {{"tenant", ""}}), named("a", {{"tenant", ""}}),
                        named("a", {{"tenant", "public"}}), named("b", {{"tenant", "own"}})});
  CHECK(listen(c, json::array({named("a", {{"md5", md5_hex("1")}})})) == json::array());
  CHECK(listen(c, json::array()) == json::array());
}

TEST_CASE("each listener is notified of a change with its own namespace spelling") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  nacos_client bare(rig, "bare");
  nacos_client full(rig, "full");
  listen(bare, json::array({named("a")}));
  listen(full, json::array({named("a", {{"tenant", "public"}})}));
  publish(c, "a", "1");
  const auto told = bare.next("ConfigChangeNotifyRequest");
  CHECK_FALSE(test::has_null(told));
  CHECK(told["dataId"] == "a");
  CHECK(told["group"] == "g");
  CHECK(told["tenant"] == "");
  CHECK(full.next("ConfigChangeNotifyRequest")["tenant"] == "public");
  // The same for a change over HTTP.
  CHECK(rig.web.send("DELETE", "/nacos/v1/cs/configs?dataId=a&group=g").body == "true");
  bare.next("ConfigChangeNotifyRequest");
  full.next("ConfigChangeNotifyRequest");
  listen(bare, json::array({named("a")}), false);
  publish(c, "a", "2");
  full.next("ConfigChangeNotifyRequest");
  CHECK(bare.link->waiting() == 0);
}

TEST_CASE("for any content, a listener is in sync after one notification and one read") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  nacos_client reader(rig, "reader");
  listen(reader, json::array({named("a")}));
  for (const auto& content :
       {std::string("a\r\nb\r\n"), std::string("\xEF\xBB\xBF!"), std::string("\xF0\x9F\x98\x80"),
        std::string("a\x01") + "b", std::string("no end of line")}) {
    publish(c, "a", content);
    reader.next("ConfigChangeNotifyRequest");
    const auto read = get(reader, "a")["content"].get<std::string>();
    CHECK(listen(reader, json::array({named("a", {{"md5", md5_hex(read)}})})) == json::array());
    rig.pass(1'000);
    CHECK_FALSE(reader.was_told());
  }
}

TEST_CASE("a change during an unacknowledged notification follows the acknowledgement") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  nacos_client slow(rig, "slow");
  listen(slow, json::array({named("a")}));
  publish(c, "a", "1");
  const auto first = json::parse(slow.link->next().body);
  CHECK(get(slow, "a")["content"] == "1");
  publish(c, "a", "2");
  rig.pass(200);
  CHECK(slow.link->waiting() == 0);
  slow.acknowledge(first);
  // It arrives without another tick.
  CHECK(slow.next("ConfigChangeNotifyRequest")["requestId"] != first["requestId"]);
  rig.pass(1'000);
  CHECK_FALSE(slow.was_told());
}

TEST_CASE("a listener that acknowledges without comparing is reminded up to three times") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  listen(c, json::array({named("a")}));
  publish(c, "a", "1");
  const bool compares = GENERATE(true, false);
  for (int told = 0; told < (compares ? 2 : 4); ++told) {
    rig.pass_until([&] { return c.was_told(); });
    c.next("ConfigChangeNotifyRequest");
  }
  if (compares) listen(c, json::array({named("a", {{"md5", md5_hex("1")}})}));
  for (int i = 0; i < 60; ++i) {
    rig.pass(1'000);
    CHECK_FALSE(c.was_told());
  }
}

TEST_CASE("an unacknowledged notification is repeated, then dropped") {
  nacos_rig rig;
  nacos_client c(rig, "one");
  nacos_client deaf(rig, "deaf");
  listen(deaf, json::array({named("a")}));
  publish(c, "a", "1");
  const auto first = json::parse(deaf.link->next().body);
  rig.pass(4'000);
  CHECK(deaf.link->waiting() == 0);
  for (int i = 0; i < 5; ++i) {
    rig.pass_until([&] { return deaf.was_told(); });
    CHECK(json::parse(deaf.link->next().body)["requestId"] == first["requestId"]);
  }
  for (int i = 0; i < 60; ++i) {
    rig.pass(1'000);
    CHECK_FALSE(deaf.was_told());
  }
}

}  // namespace nacos_configurations_test
