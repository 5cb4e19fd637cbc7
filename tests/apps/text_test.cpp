#include <catch2/catch.hpp>
#include <sstream>

#include "apps/ctl/cluster_client.hpp"
#include "apps/ctl/endpoints.hpp"
#include "apps/ctl/shown_text.hpp"
#include "apps/ctl/table.hpp"

using namespace troupe::apps;

TEST_CASE("a cell stays on one line, whatever the value holds") {
  CHECK(printable("a\nb", 60) == "a\\x0Ab");
  CHECK(printable("abcdef", 4) == "abcd…");
}

TEST_CASE("text in any language is shown as text, and nothing that steers a terminal") {
  CHECK(printable("配置 é 🎭") == "配置 é 🎭");
  CHECK(printable("配置中心", 4) == "配置…");
  CHECK(printable("\x1b[2J") == "\\x1B[2J");
  CHECK(printable("\xC2\x9B") == "\\xC2\\x9B");             // a control character of one byte more
  CHECK(printable("a\xE2\x80\xAE") == "a\\xE2\\x80\\xAE");  // turns what follows around
  CHECK(printable("\xFF\xC0\x80\xED\xA0\x80") == "\\xFF\\xC0\\x80\\xED\\xA0\\x80");
  CHECK(columns_of("配置é") == 5);
}

TEST_CASE("columns are aligned, numbers to the right") {
  table lines({"KEY", "VERSION"});
  lines.add({"long…key", "7"});
  lines.add({"k", "1200"});
  std::ostringstream out;
  lines.print(out);
  CHECK(out.str() ==
        "KEY       VERSION\n"
        "long…key        7\n"
        "k            1200\n");
}

TEST_CASE("a table may be printed in parts, with wide characters in it") {
  table lines({"KEY", "VERSION"});
  std::ostringstream out;
  lines.add({"配置", "7"});
  lines.print(out);
  lines.add({"longer\n", "8"});
  lines.print(out);
  CHECK(out.str() ==
        "KEY   VERSION\n"
        "配置        7\n"
        "longer\\x0A        8\n");
}

TEST_CASE("a failure leads to the exit code that says what a script may do next") {
  const http_request write{"PUT", "/kv/v1/k", {}, {}};
  const http_request read{"GET", "/kv/v1/k", {}, {}};
  const auto code = [](const http_request& request, unsigned status, const char* body) {
    return failure_of(request, {status, body, {}}).exit_code;
  };
  CHECK(code(write, 503, R"({"code":"no_leader","message":"","retriable":true})") == 3);
  CHECK(code(read, 504, R"({"code":"read_timed_out","message":"","retriable":true})") == 3);
  CHECK(code(write, 504, R"({"code":"outcome_unknown","message":"","retriable":false})") == 4);
  CHECK(code(write, 412, R"({"code":"version_mismatch","message":"","retriable":false})") == 1);
  CHECK(code(read, 404, R"({"code":"not_found","message":"","retriable":false})") == 1);
  CHECK(code(write, 500, "The Raft Group [g] did not find the Leader node") == 3);
  CHECK(code(write, 500, "caused: timeout;") == 4);
  CHECK(code(write, 400, "Param 'ip' is required.") == 1);
  CHECK(code(write, 200, R"({"code":409,"message":"no","data":null})") == 1);
}

TEST_CASE("a failure is told in the words of whoever refused, whichever interface he has") {
  const auto message = [](unsigned status, const char* body) {
    return failure_of({"POST", "/", {}, {}}, {status, body, {}, {}}).message;
  };
  CHECK(message(404, R"({"code":"not_found","message":"no such key"})") ==
        "not_found: no such key");
  CHECK(message(400, R"({"code":22002,"message":"exists","data":"dev already exist"})") ==
        "dev already exist");
  CHECK(message(400, "caused: user 'ann' already exist!;") ==
        "status 400: user 'ann' already exist!");
  CHECK(message(403, R"({"status":403,"error":"Forbidden","message":"user not found!"})") ==
        "user not found; see troupectl login");
}

TEST_CASE("endpoints are taken as they stand in settings and in a browser, others say what is") {
  const auto all = read_endpoints("127.0.0.1:8101/, [::1]:8102,HTTP://node-3:8103/ node-4:1\r\n");
  REQUIRE(all);
  CHECK(*all ==
        std::vector<std::string>{"127.0.0.1:8101", "[::1]:8102", "node-3:8103", "node-4:1"});
  for (const auto* bad : {"node", "ftp://node:8101", "http://node:", "::1", "node:8101,node:x"}) {
    INFO(bad);
    const auto none = read_endpoints(bad);
    REQUIRE_FALSE(none);
    CHECK(none.error().find("host:port") != std::string::npos);
  }
  const auto* const mixed = "HTTPS://a:1/console/#/ http://b:2/nacos c:3";
  CHECK(*read_endpoints(mixed) == std::vector<std::string>{"https://a:1", "b:2", "c:3"});
  CHECK(*read_endpoints(mixed, true) ==
        std::vector<std::string>{"https://a:1", "b:2", "https://c:3"});
  CHECK(read_endpoints(" , ").error() == "must contain at least one host:port");
}
