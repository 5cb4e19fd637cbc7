#include "http/kv/transaction_json.hpp"
#include "tests/http/running_server.hpp"

namespace kv_requests_test {

using namespace troupe;
using test::running_server;

TEST_CASE("a parameter that asks for a guarantee which the route lacks is rejected") {
  running_server s;
  auto c = s.connect();
  c.send("PUT", "/kv/v1/a", "1");
  const std::tuple<const char*, const char*, const char*> requests[] = {
      {"PUT", "/kv/v1/a?cas=0", "If-None-Match"},
      {"PUT", "/kv/v1/a?x=1&prevExist=false", "If-None-Match"},
      {"PUT", "/kv/v1/a?PREV_%69ndex=3", "If-Match"},
      {"PUT", "/kv/v1/a?nx", "If-None-Match"},
      {"PUT", "/kv/v1/a?ttl=1", "ttl_ms"},
      {"PUT", "/kv/v1/a?ttlMs=1", "ttl_ms"},
      {"PUT", "/kv/v1/a?ttl_ms=0", "from 1 to"},
      {"PUT", "/kv/v1/a?acquire=s", "lock"},
      {"PUT", "/kv/v1/a?idempotency_key=k", "Idempotency-Key"},
      {"DELETE", "/kv/v1/a?cas=9", "If-Match"},
      {"DELETE", "/kv/v1/a?ttl_ms=9", "PUT"},
      {"DELETE", "/kv/v1/a?recurse", "prefix="},
      {"GET", "/kv/v1/a?wait=true", "watch=true"},
      {"GET", "/kv/v1/a?watch=true", "watch=true"},
      {"GET", "/kv/v1?cursor=1-2-3", "watch=true"},
      {"GET", "/kv/v1?key=a", "watch=true"},
      {"GET", "/kv/v1?wait_ms=9", "watch=true"},
      {"GET", "/kv/v1/a?wait_ms=9", "watch=true"},
      {"GET", "/kv/v1?watch=1", "true"},
      {"POST", "/admin/v1/groups/kv/transfer?dry_run=true", "would take effect"},
  };
  for (const auto& [method, target, advice] : requests) {
    const auto r = c.send(method, target, "");
    CAPTURE(target, r.body);
    CHECK((r.status == 400 && r.body.find(advice) != std::string::npos));
  }
  CHECK(c.get("/kv/v1/a").body == "1");
}

TEST_CASE("a header that asks for a guarantee which the route lacks is rejected") {
  running_server s;
  auto c = s.connect();
  const std::tuple<const char*, const char*, std::string> requests[] = {
      {"PUT", "/kv/v1/a", "if-unmodified-since"},
      {"PUT", "/kv/v1/a", "X-Idempotency-Key"},
      {"POST", "/kv/v1", "If-Match"},
      {"POST", "/admin/v1/groups/kv/transfer", "Idempotency-Key"},
  };
  for (const auto& [method, target, header] : requests) {
    const auto r = c.send(method, target, "{}", {{header, "*"}});
    CAPTURE(header, r.body);
    CHECK((r.status == 400 && r.body.find(header + ": this route") != std::string::npos));
  }
  CHECK(c.get("/kv/v1/a").status == 404);
}

TEST_CASE("parameters and headers that ask for nothing are ignored") {
  running_server s;
  auto c = s.connect();
  CHECK(c.send("PUT", "/kv/v1/cas?_=1&pretty&&=&note=ttl&cast=1&dry_run=false", "1").status == 200);
  CHECK(c.send("GET", "/kv/v1/cas?version=2&recursive=false&quorum=true", "",
               {{"Idempotency-Key", "k"}, {"If-Modified-Since", "x"}})
            .body == "1");
  CHECK(c.send("GET", "/kv/v1?watch=false", "", {{"If-None-Match", "\"1\""}}).status == 200);
}

TEST_CASE("a transaction with a wrong field is rejected by that field's name") {
  const auto error_of = [](const std::string& text) {
    const auto parsed = http::transaction_from_json(text);
    return parsed ? "" : parsed.error().message.substr(0, parsed.error().message.find(':'));
  };
  const std::pair<const char*, const char*> bodies[] = {
      {R"({"if":[{"key":"a%2F","exists":false}],"then":[{"op":"get","key":"a"}]})", ""},
      {"", "body"},
      {"[]", "body"},
      {R"({"compare":[]})", "body.compare"},
      {R"({"if":{}})", "body.if"},
      {R"({"if":[{"key":"a","exists":true}],"if":[]})", "if"},
      {R"({"if":[{"key":"a"}]})", "if[0].version"},
      {R"({"if":[{"key":"a","version":0}]})", "if[0].version"},
      {R"({"if":[{"key":"a","version":1,"exists":true}]})", "if[0].version"},
      {R"({"if":[{"key":"a","exists":"false"}]})", "if[0].exists"},
      {R"({"then":[{"op":"put","key":"a","value":"","ttl":1}]})", "then[0].ttl"},
      {R"({"then":[{"op":"put","key":"a","value":"","ttl_ms":1.5}]})", "then[0].ttl_ms"},
      {R"({"then":[{"op":"put","key":"a","value":"a b"}]})", "then[0].value"},
      {R"({"else":[{"op":"get","key":"a"},{"op":"get","key":"%"}]})", "else[1].key"},
      {R"({"else":[{"op":"set","key":"a"}]})", "else[0].op"},
  };
  for (const auto& [body, field] : bodies) CHECK(error_of(body) == field);

  std::string steps = R"({"op":"put","key":"a","value":"","ttl_ms":1})";
  for (int i = 0; i < 7; ++i) steps += ',' + steps;
  CHECK(error_of(R"({"then":[)" + steps + "]}").empty());
  CHECK(error_of(R"({"if":[{"key":"a","exists":true}],"then":[)" + steps + "]}") == "body");
  CHECK(error_of(std::string(100'000, '[')) == "body");
}

}  // namespace kv_requests_test
