#include "nacos/grpc/requests/request_body.hpp"

#include <algorithm>
#include <catch2/catch.hpp>
#include <ctime>
#include <string>

#include "codec/bounded_json.hpp"
#include "nacos/naming/json_text.hpp"

namespace {

/// The body in a canonical form, or "rejected".
std::string body_as_read(const std::string& text) {
  const auto body = troupe::grpc::read_body(text);
  return body ? body->dump() : "rejected";
}

/// Whether the reference parser reads the same, where a string may spell one of its numbers.
bool is_read_as_by_reference(const std::string& text) {
  using nlohmann::json;
  const auto expected = json::parse(troupe::naming::without_lone_surrogates(text), nullptr, false);
  const auto body = troupe::grpc::read_body(text);
  if (!body || !expected.is_object()) return body.has_value() == expected.is_object();
  return std::ranges::all_of(json::diff(expected, *body), [&](const json& change) {
    if (change["op"] != "replace" || !change["value"].is_string()) return false;
    const auto& number = expected.at(json::json_pointer(change["path"].get<std::string>()));
    return number.is_number() && number == json::parse(change["value"].get<std::string>());
  });
}

}  // namespace

TEST_CASE("a request body is read as the reference parser reads it") {
  for (const std::string value : {"-0",
                                  "-0.0",
                                  "1.0",
                                  "1E2",
                                  "1e-400",
                                  "1e400",
                                  "0e400",
                                  "01",
                                  "1.",
                                  "9223372036854775808",
                                  "18446744073709551616",
                                  "-9223372036854775809",
                                  "0.1234567890123456789012345",
                                  "nul",
                                  R"("\u0000")",
                                  R"("\ud83d\ude00")",
                                  R"("\ud83d")",
                                  R"("\ude00")",
                                  R"("\ud83d\u0041")",
                                  R"("\ud83d\ud83d")",
                                  R"("\ud83d\ue000")",
                                  R"("\x")",
                                  "\"\xed\xa0\x80\"",
                                  "\"\xc0\x80\"",
                                  "[1,]",
                                  R"({"b":{"c":1},"a":2,"b":{"d":[]}})"}) {
    const auto text = R"({"a":)" + value + '}';
    CAPTURE(text);
    CHECK(is_read_as_by_reference(text));
  }
  for (const std::string text : {"\xef\xbb\xbf{}", "[]", "1", " ", "{}{}", "{} "}) {
    CAPTURE(text);
    CHECK(is_read_as_by_reference(text));
  }
}

TEST_CASE("a request body with any one byte replaced is read as the reference parser reads it") {
  const std::string valid = R"({"a":[-1.5e3,true,null],"\n":"é\ud83d\ude00"} )";
  std::string differing;
  for (std::size_t at = 0; at < valid.size(); ++at) {
    for (int byte = 0; byte < 256; ++byte) {
      auto text = valid;
      text[at] = static_cast<char>(byte);
      if (!is_read_as_by_reference(text)) differing += text + '\n';
    }
  }
  CHECK(differing == "");
}

TEST_CASE("a request body may end with a NUL byte") {
  CHECK(body_as_read(std::string("{\"a\":1}") + '\0') == R"({"a":1})");
}

TEST_CASE("the depth of a request body and its number of values are limited") {
  const auto accepts = [](const std::string& value) {
    return troupe::grpc::read_body(R"({"a":)" + value + '}').has_value();
  };
  const std::string open(troupe::json_depth_max, '[');
  const std::string close(troupe::json_depth_max, ']');
  CHECK(accepts(open + close));
  CHECK_FALSE(accepts(open + "1" + close));

  // Four brackets and a key count too.
  std::string elements = "0";
  for (std::size_t i = 1; i < troupe::grpc::body_values_max - 5; ++i) elements += ",0";
  CHECK(accepts('[' + elements + ']'));
  CHECK_FALSE(accepts('[' + elements + ",0]"));
}

TEST_CASE("numbers in a request body keep their spelling") {
  CHECK(body_as_read(R"({"1\"2.0\\":[7,-7,true,1.10,"-3.0",1E2,-0,0,2.0]})") ==
        R"({"1\"2.0\\":[7,-7,true,"1.10","-3.0","1E2","-0",0,"2.0"]})");
  CHECK(body_as_read(R"({"id":123456789012345678901234567890})") ==
        R"({"id":"123456789012345678901234567890"})");
}

TEST_CASE("half a surrogate pair in a request body becomes a replacement character") {
  const auto [sent, expected] = GENERATE(table<std::string, std::string>({
      {R"(a\uD83D)", "a\ufffd"},
      {R"(\ude00a)", "\ufffda"},
      {R"(\ud83d\u0041)", "\ufffdA"},
      {R"(\ud83d\ue000)", "\ufffd\ue000"},
      {R"(\ud83d\ud83d\ude00\ude00)", "\ufffd\U0001F600\ufffd"},
      {R"(\\ud83d\ude00)", "\\ud83d\ufffd"},
  }));
  CAPTURE(sent);
  CHECK(body_as_read("{\"" + sent + "\":\"" + sent + "\"}") ==
        nlohmann::json::object({{expected, expected}}).dump());
}

TEST_CASE("a truncated list of objects is rejected as quickly as a list of arrays") {
  const auto cpu_time = [](const char* element) {
    std::string text = R"({"a":[)";
    for (int i = 0; i < 50'000; ++i) text += element;
    const auto before = std::clock();
    CHECK_FALSE(troupe::grpc::read_body(text));
    return std::clock() - before;
  };
  // Searching the list after each object takes hundreds of times as long.
  CHECK(cpu_time("{},") < 10 * cpu_time("[],") + CLOCKS_PER_SEC / 10);
}
