#include "http/access/foreign_page.hpp"

#include "http/access/host_rule.hpp"
#include "tests/http/running_server.hpp"

namespace foreign_page_test {

using namespace troupe;

namespace {

using headers = std::vector<std::pair<std::string_view, std::string_view>>;

bool is_foreign(const headers& sent, std::string_view method = "POST") {
  http::request r;
  r.method = method;
  r.headers = sent;
  return http::is_sent_by_foreign_page(r);
}

}  // namespace

TEST_CASE("a page of another origin may read but not write", "[access]") {
  const test::running_server s;
  const auto publish = [&s](const test::http_headers& with) {
    auto all = with;
    all.emplace_back("Content-Type", "application/x-www-form-urlencoded");
    return s.send("POST", "/nacos/v1/cs/configs", "dataId=a&group=g&content=1", all);
  };
  const auto refused = publish({{"Origin", "http://elsewhere.example"}});
  CHECK(refused.status == 403);
  CHECK_THAT(refused.body, Catch::Contains("http://elsewhere.example"));
  CHECK(s.get("/nacos/v1/cs/configs?dataId=a&group=g").status == 404);
  CHECK(publish({}).body == "true");
  CHECK(s.get("/nacos/v1/cs/configs?dataId=a&group=g", {{"Origin", "http://elsewhere.example"}})
            .status == 200);
  CHECK(s.send("POST", "/admin/v1/groups/kv/members", "{}", {{"Origin", "null"}}).status == 403);
}

TEST_CASE("browser headers identify a cross-origin request", "[access]") {
  const std::pair<std::string_view, std::string_view> host{"Host", "127.0.0.1:8101"};
  CHECK_FALSE(is_foreign({host}));
  CHECK_FALSE(is_foreign({host, {"Origin", "http://127.0.0.1:8101"}}));
  CHECK_FALSE(is_foreign({host, {"Sec-Fetch-Site", "same-origin"}, {"Origin", "https://proxy"}}));
  for (const auto* origin : {"http://127.0.0.1:3000", "http://evil.example", "null", ""}) {
    INFO(origin);
    CHECK(is_foreign({host, {"Origin", origin}}));
    CHECK_FALSE(is_foreign({host, {"Origin", origin}}, "GET"));
    // A page cannot add it to a cross-origin request.
    CHECK_FALSE(is_foreign({host, {"Origin", origin}, {"accessToken", "x"}}));
  }
  for (const auto* site : {"cross-site", "same-site"}) {
    CHECK(is_foreign({host, {"Sec-Fetch-Site", site}, {"Origin", "http://127.0.0.1:8101"}}));
  }
}

TEST_CASE("behind a proxy, the origin is compared with the forwarded host", "[access]") {
  const std::pair<std::string_view, std::string_view> page{"Origin", "https://nacos.example:8443"};
  CHECK_FALSE(is_foreign({page, {"Host", "nacos.example"}}));
  CHECK_FALSE(
      is_foreign({page, {"Host", "127.0.8.1:80"}, {"X-Forwarded-Host", "nacos.example, b"}}));
  CHECK(is_foreign({page, {"Host", "127.0.8.1:80"}}));
  CHECK(is_foreign({page, {"Host", "nacos.example:8101"}}));
  CHECK_FALSE(is_foreign({{"Origin", "http://[::1]"}, {"Host", "[::1]:80"}}));
}

TEST_CASE("a foreign page cannot watch, subscribe or export with a GET", "[access]") {
  const test::running_server s;
  const std::vector<test::http_headers> foreign{{{"Sec-Fetch-Site", "cross-site"}},
                                                {{"Referer", "http://elsewhere.example/a"}},
                                                {{"Accept", "image/avif,image/webp,*/*"}}};
  for (const auto& with : foreign) {
    INFO(with.front().first);
    for (const auto* target :
         {"/kv/v1?watch=true", "/kv/v1?w%61tch=TRUE", "/admin/v1/groups/kv/content",
          "/nacos/v1/ns/instance/list?serviceName=a&udpPort=9",
          "/nacos/v2/ns/instance/list/?serviceName=a&port=9", "/nacos/v1/cs/configs?exportV2=true",
          "/nacos/v3/admin/cs/config/export"}) {
      INFO(target);
      CHECK(s.get(target, with).status == 403);
    }
    for (const auto* target : {"/kv/v1", "/console/", "/nacos/v1/ns/instance/list?serviceName=a"}) {
      INFO(target);
      CHECK(s.get(target, with).status == 200);
    }
  }
}

TEST_CASE("a node's own page and the address bar may watch", "[access]") {
  http::request r;
  r.method = "GET";
  r.path = "/actors/v1/shop/order/1/events";
  for (const auto* page : {"http://node:8101/console/", "http://elsewhere.example/node:8101"}) {
    r.headers = {{"Host", "node:8101"}, {"Referer", page}};
    CHECK(http::is_sent_by_foreign_page(r) == std::string_view(page).ends_with("8101"));
  }
  r.headers = {{"Sec-Fetch-Site", "none"}};
  CHECK_FALSE(http::is_sent_by_foreign_page(r));
  r.path = "/admin/v1/rescue/plan";
  CHECK_FALSE(http::is_sent_by_foreign_page(r));
  r.headers = {{"Sec-Fetch-Site", "cross-site"}};
  CHECK(http::is_sent_by_foreign_page(r));
}

TEST_CASE("with the node's own port, only addresses and known host names pass", "[access]") {
  const http::host_rule rule{8101, {"node.example"}};
  for (const auto* host :
       {"127.0.0.1:8101", "[::1]:8101", "localhost:8101", "a.LOCALHOST.:8101", "Node.Example.:8101",
        "proxy.example:8848", "proxy.example", "", "nacos:8101", "my_nacos.:8101",
        "host.docker.internal:8101", "Mac.LOCAL:8101", "shop.test:8101", "nas.home.arpa:8101",
        "troupe.default.svc:8101", "localhost.localdomain:8101"}) {
    INFO(host);
    CHECK(rule.accepts(host));
  }
  for (const auto* host : {"site.example:8101", "site.example:08101", "localhost.example:8101",
                           "127.0.0.1.example:8101", "a.node.example:8101", "0.0.0.0:8101",
                           "[::]:8101", "internal.example:8101", "site.notlocal:8101",
                           "a.local.example.:8101", "1.in-addr.arpa:8101", "site.dev:8101"}) {
    INFO(host);
    CHECK_FALSE(rule.accepts(host));
  }
  CHECK_FALSE(http::host_rule{80, {}}.accepts("site.example"));
  CHECK(http::host_rule{80, {}}.accepts("[::1]"));
  CHECK(http::host_rule{8101, {"*"}}.accepts("site.example:8101"));
}

}  // namespace foreign_page_test
