#include "http/access/foreign_page.hpp"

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

TEST_CASE("only writes from a page of another origin are rejected", "[access]") {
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

}  // namespace foreign_page_test
