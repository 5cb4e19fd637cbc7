#include "http/wire/multipart_form.hpp"

#include "tests/http/running_server.hpp"

namespace multipart_form_test {

using namespace troupe::http;
using troupe::test::running_server;

namespace {

constexpr const char* configs = "/nacos/v1/cs/configs";

std::string part(const std::string& disposition, const std::string& value) {
  return "--b--1\r\nContent-Disposition: form-data; " + disposition + "\r\n\r\n" + value + "\r\n";
}

std::string read(const std::string& type, const std::string& body) {
  parameters p;
  add_multipart(p, type, body);
  return std::string(p.find("a").value_or("nothing"));
}

}  // namespace

TEST_CASE("a configuration is published by a multipart form, byte for byte") {
  running_server s;
  auto c = s.connect();
  const std::string content = "a: \"1\"\r\n--not the end\r\n&b=%+2\r\n";
  const auto body =
      part("name=\"dataId\"", "a") + part("name=group", "g") +
      part("name=\"content\"; filename=\"a;b.yaml\"\r\nContent-Type: text/plain", content) +
      "--b--1--\r\n";
  const auto done =
      c.send("POST", configs, body, {{"Content-Type", "multipart/form-data; boundary=\"b--1\""}});
  CHECK(done.body == "true");
  CHECK(c.get(std::string(configs) + "?dataId=a&group=g").body == content);
  // A truncated field is not taken for a complete one.
  const auto cut = c.send("POST", configs, body.substr(0, body.size() - 20),
                          {{"Content-Type", "multipart/form-data; boundary=b--1"}});
  CHECK(cut.status == 400);
  CHECK(c.get(std::string(configs) + "?dataId=a&group=g").body == content);
}

TEST_CASE("every spelling of a multipart boundary and field name is parsed") {
  const auto body = part("name=\"a\"", "1") + "--b--1--";
  for (const auto* type :
       {"multipart/form-data; boundary=b--1", "Multipart/Form-Data;BOUNDARY=b--1",
        "multipart/form-data; charset=utf-8; boundary=\"b--1\"",
        "multipart/form-data; boundary=b--1 ; charset=utf-8"}) {
    CHECK(read(type, body) == "1");
  }
  const std::string usual = "multipart/form-data; boundary=b--1";
  CHECK(read(usual, "before it\r\n" + body) == "1");
  CHECK(read(usual, part("name=a", "") + "--b--1--") == "");
  CHECK(read(usual, part("filename=\"name=b\"; name=a", "2") + "--b--1--") == "2");
  CHECK(read("text/plain; boundary=b--1", body) == "nothing");
  CHECK(read("multipart/form-data", body) == "nothing");
}

}  // namespace multipart_form_test
