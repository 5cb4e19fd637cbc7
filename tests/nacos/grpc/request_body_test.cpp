// Two parsers read request bodies. Which one does must make no difference to a client.
#include "nacos/grpc/requests/request_body.hpp"

#include <catch2/catch.hpp>
#include <string>

#include "codec/bounded_json.hpp"

namespace {

/// The body in a canonical form, or "rejected".
std::string body_as_read(const std::string& text) {
  const auto body = troupe::grpc::read_body(text);
  return body ? body->dump() : "rejected";
}

std::string body_by_reference(const std::string& text) {
  const auto body = nlohmann::json::parse(text, nullptr, false);
  return body.is_object() ? body.dump() : "rejected";
}

}  // namespace

TEST_CASE("a request body is read as the reference parser reads it") {
  for (const std::string value :
       {"-0", "-0.0", "1.0", "1E2", "1e-400", "1e400", "0e400", "01", "1.", "9223372036854775808",
        "18446744073709551616", "-9223372036854775809", "0.1234567890123456789012345", "nul",
        R"("\u0000")", R"("\ud83d\ude00")", R"("\ud83d")", R"("\ude00")", R"("\ud83d\u0041")",
        R"("\ud83d\ud83d")", R"("\ud83d\ue000")", R"("\x")", "\"\xed\xa0\x80\"", "\"\xc0\x80\"",
        "[1,]", R"({"b":{"c":1},"a":2,"b":{"d":[]}})"}) {
    const auto text = R"({"a":)" + value + '}';
    CAPTURE(text);
    CHECK(body_as_read(text) == body_by_reference(text));
  }
  for (const std::string text : {"\xef\xbb\xbf{}", "[]", "1", " ", "{}{}", "{} "}) {
    CAPTURE(text);
    CHECK(body_as_read(text) == body_by_reference(text));
  }
}

TEST_CASE("a request body with any one byte replaced is read as the reference parser reads it") {
  const std::string valid = R"({"a":[-1.5e3,true,null],"\n":"é\ud83d\ude00"} )";
  std::string differing;
  for (std::size_t at = 0; at < valid.size(); ++at) {
    for (int byte = 0; byte < 256; ++byte) {
      auto text = valid;
      text[at] = static_cast<char>(byte);
      if (body_as_read(text) != body_by_reference(text)) differing += text + '\n';
    }
  }
  CHECK(differing == "");
}

TEST_CASE("the limits of a request body are the same for both parsers") {
  // Only the slower parser accepts a trailing NUL byte.
  const auto end = GENERATE(std::string("}"), std::string("}\0", 2));
  const auto accepts = [&end](const std::string& value) {
    return troupe::grpc::read_body(R"({"a":)" + value + end).has_value();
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
