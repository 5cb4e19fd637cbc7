// The routes below --context-path.
#include "http/wire/context_path.hpp"

#include <catch2/catch.hpp>

#include "tests/http/secured_server.hpp"

namespace context_path_test {

using namespace troupe;

namespace {

http::server_options with_base(const std::string& base) {
  http::server_options options;
  options.context_path = base;
  return options;
}

}  // namespace

TEST_CASE("with authentication, the console and its routes are served below the context path") {
  const std::string base = GENERATE("/nacos", "", "/registry/eu-1", "/nacos/eu");
  INFO(base);
  const auto auth = test::secured_server::settings();
  const test::running_server s(with_base(base), {}, auth);
  const test::http_headers as_node{{auth.identity_key, auth.identity_value}};
  const auto get = [&](const std::string& target) { return s.get(target, as_node); };
  for (const auto* page : {"/", "/index.html", "/console"}) {
    CHECK(get(base + page).header("Location") == base + "/console/");
  }
  for (const auto* path : {"/console/", "/console/console.js", "/console/modules", "/metrics",
                           "/admin/v1/me", "/admin/v1/naming/services", "/health/live"}) {
    CHECK(get(base + path).status == 200);
    CHECK(get(path).status == 200);
  }
  const std::string config = "/v1/cs/configs?group=g&dataId=a";
  CHECK(s.send("POST", base + config + "&content=text", {}, as_node).body == "true");
  CHECK(get("/nacos" + config).body == "text");
  CHECK(get("/" + base + "//v1/cs/configs/?group=g&dataId=a").body == "text");
  CHECK(get(base + "x" + config).status != 200);
  CHECK(s.send("POST", base + "/v1/auth/users/admin?password=b").status == 200);
  // Where an SDK signs in whose endpoint ends with the base.
  CHECK(s.send("POST", base + "/nacos/v1/auth/login?username=nacos&password=b").status == 200);
  // Slashes still belong to the key.
  CHECK(s.send("PUT", base + "/kv/v1/a//b/", "value", as_node).status == 200);
  CHECK(get("/kv/v1/a//b/").body == "value");
  CHECK(get(base + "/kv/v1/a/b").status == 404);
}

TEST_CASE("without authentication, the context path has only Nacos's routes, health and metrics") {
  const std::string base = GENERATE("/nacos", "/a/b");
  const test::running_server s(with_base(base));
  std::size_t withheld = 0;
  for (auto [method, path] : s.routes()) {
    const auto is_below = [&own = path](const char* root) { return own.starts_with(root); };
    if (path == "/" || is_below("/nacos") || is_below("/console")) continue;
    if (const auto open = path.find('{'); open != std::string::npos) {
      path.replace(open, path.find('}') - open + 1, "x");
    }
    const bool is_public = is_below("/health") || is_below("/metrics");
    for (const auto& prefix : {base, std::string("/nacos"), "/" + base + "/"}) {
      INFO(method << ' ' << prefix << path);
      const auto reply = s.send(method, prefix + path);
      CHECK((reply.status == 403) == !is_public);
      if (reply.body.find("--auth") != std::string::npos) ++withheld;
    }
  }
  CHECK(withheld > 50);
  CHECK(s.get(base + "/console/").header("Location") == "/console/");
  CHECK(s.send("POST", base + "/v1/cs/configs?group=g&dataId=a&content=text").body == "true");
  CHECK(s.send("PUT", "/kv/v1/a", "value").status == 200);
}

TEST_CASE("every route rejects an anonymous client below the context path as at its own path") {
  const std::string base = GENERATE("/nacos", "", "/a/b");
  const test::running_server s(with_base(base), {}, test::secured_server::settings());
  auto client = s.connect();
  REQUIRE(client.form("POST", "/nacos/v1/auth/users/admin", "password=secret").status == 200);
  std::size_t denied = 0;
  for (auto [method, path] : s.routes()) {
    if (const auto open = path.find('{'); open != std::string::npos) {
      path.replace(open, path.find('}') - open + 1, "x");
    }
    const auto below = base + path.substr(path.starts_with("/nacos/") ? 6 : 0);
    INFO(method << ' ' << below);
    const bool is_denied = client.send(method, path, {}, {}).status == 403;
    CHECK((client.send(method, below, {}, {}).status == 403) == is_denied);
    denied += is_denied ? 1 : 0;
  }
  CHECK(denied > 100);
}

TEST_CASE("a context path that would hide a route is rejected") {
  const std::vector<std::string> routes{"/", "/kv/v1/{...}", "/shop", "/nacos", "/nacos/v1/cs"};
  for (const auto* base : {"/kv", "/kv/v1", "/shop", "/nacos/v1", "/nacos/v1/cs"}) {
    INFO(base);
    CHECK(http::context_path(base, routes, true).hidden_route());
  }
  for (const auto* base : {"", "/nacos", "/kv2", "/v1", "/a/kv"}) {
    INFO(base);
    CHECK_FALSE(http::context_path(base, routes, true).hidden_route());
  }
  const std::vector<std::string> module_with_v1{"/v1/orders", "/nacos/v1/cs"};
  CHECK(http::context_path("", module_with_v1, true).hidden_route() == "/v1/orders");
  CHECK_FALSE(http::context_path("/nacos", module_with_v1, true).hidden_route());
  CHECK(test::running_server().start_second(with_base("/admin")).message.starts_with("--context"));
}

}  // namespace context_path_test
