// Everything that is parsed as JSON has a depth limit. Otherwise 100 KB of brackets from an
// unauthenticated client would crash a node.
#include "http/wire/json_body.hpp"
#include "tests/http/running_server.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

/// Where a client may put JSON; the parameter "body" is the whole body.
struct field {
  const char* method;
  std::string path;
  const char* parameter;
};

std::vector<field> structured_fields() {
  std::vector<field> all;
  for (const std::string ns : {"/nacos/v1/ns/", "/nacos/v2/ns/"}) {
    for (const auto* method : {"POST", "PUT", "PATCH", "DELETE"}) {
      all.push_back({method, ns + "instance", "metadata"});
    }
    all.push_back({"PUT", ns + "instance/beat", "beat"});
    for (const auto* method : {"PUT", "DELETE"}) {
      all.push_back({method, ns + "instance/metadata/batch", "metadata"});
      all.push_back({method, ns + "instance/metadata/batch", "instances"});
    }
    for (const auto* method : {"POST", "PUT"}) {
      all.push_back({method, ns + "service", "metadata"});
      all.push_back({method, ns + "service", "selector"});
    }
    all.push_back({"PUT", ns + "operator/switches", "value"});
    all.push_back({"PUT", ns + "ops/switches", "value"});
  }
  for (const auto* method : {"POST", "DELETE"}) {
    all.push_back({method, "/nacos/v3/client/ns/instance", "metadata"});
  }
  all.push_back({"PUT", "/nacos/v1/ns/cluster", "healthChecker"});
  all.push_back({"PUT", "/nacos/v1/ns/cluster", "metadata"});
  all.push_back({"POST", "/nacos/v1/core/cluster/report", "body"});
  all.push_back({"PUT", "/nacos/v2/core/cluster/node/list", "body"});
  all.push_back({"POST", "/nacos/v1/core/ops/raft", "body"});
  all.push_back({"POST", "/nacos/v2/core/ops/raft", "body"});
  all.push_back({"POST", "/admin/v1/groups/kv/transfer", "body"});
  all.push_back({"POST", "/admin/v1/groups/kv/members", "body"});
  return all;
}

std::string repeated(const std::string& text, std::size_t times) {
  std::string all;
  for (std::size_t i = 0; i < times; ++i) all += text;
  return all;
}

std::vector<std::string> nested(std::size_t levels, const std::string& member = "type") {
  const auto lists = std::string(levels, '[') + std::string(levels, ']');
  const auto opening = "{\"" + member + "\":";
  return {lists, std::string(levels, '['), opening + lists + "}",
          repeated(opening, levels) + "1" + std::string(levels, '}')};
}

http_reply send(http_client& c, const field& f, const std::string& text) {
  if (f.parameter == std::string("body")) return c.send(f.method, f.path, text);
  // The routes' other required parameters, so that none fails earlier on a missing one.
  return c.form(f.method, f.path,
                "serviceName=s&ip=127.0.0.1&port=1&clusterName=c&checkPort=1&protectThreshold=0"
                "&useInstancePort4Check=true&consistencyType=persist&entry=tcpHealthParams&" +
                    std::string(f.parameter) + "=" + http::percent_encode(text));
}

}  // namespace

TEST_CASE("deeply nested JSON is rejected in every structured field, which is named") {
  running_server s;
  auto c = s.connect();
  for (const auto& f : structured_fields()) {
    // Under /admin, "type" is rejected by its name, as a selector that these routes do not read.
    for (const auto& text : nested(50'000, f.path.starts_with("/admin") ? "note" : "type")) {
      INFO(f.method << ' ' << f.path << ' ' << f.parameter << ' ' << text.substr(0, 20));
      const auto r = send(c, f, text);
      CHECK(r.status == 400);
      CHECK(r.body.find(f.parameter) != std::string::npos);
      CHECK(r.body.size() < 200);
    }
  }
  CHECK(s.get("/health/live").status == 200);
}

TEST_CASE("JSON may nest nine levels, and other text has no nesting limit") {
  for (const auto& text : nested(8)) CHECK_FALSE(http::nests_too_deep(text));
  for (const auto& text : nested(10)) CHECK(http::nests_too_deep(text));
  CHECK(http::nests_too_deep("\xEF\xBB\xBF\n" + nested(10).front()));
  CHECK_FALSE(http::nests_too_deep("[" + repeated("[],", 100) + "1]"));
  CHECK_FALSE(http::nests_too_deep("key=" + std::string(100, '[')));
  CHECK_FALSE(http::nests_too_deep(R"({"key":")" + std::string(100, '[') + R"("})"));
}

TEST_CASE("reading JSON counts only the brackets that enclose a value") {
  const auto is_read = [](const std::string& text) {
    return !http::parse_json(text).is_discarded();
  };
  const auto inside = [](std::size_t levels, const std::string& value) {
    return repeated("[", levels) + value + repeated("]", levels);
  };
  CHECK(is_read(inside(8, "1")));
  CHECK(is_read(inside(8, "{ }")));
  CHECK_FALSE(is_read(inside(9, "1")));
  CHECK_FALSE(is_read(inside(9, "[]")));
  CHECK(is_read("[" + repeated("{\"a\":[1]},", 100) + "1]"));
  CHECK(is_read(inside(8, R"("\"[[[[1")")));
  CHECK_FALSE(is_read(R"(["\\","]]]]",)" + inside(8, "1") + "]"));
}
