// The list of details in an archive, as libraries and people write it.
#include "nacos/transfer/metadata_list.hpp"

#include <catch2/catch.hpp>

namespace metadata_list_test {

using namespace troupe::http;

namespace {

std::vector<described> read(const std::string& yaml) {
  const auto items = read_metadata_list(yaml);
  INFO((items ? "" : items.error()));
  REQUIRE(items);
  return *items;
}

std::string refusal_of(const std::string& yaml) {
  const auto items = read_metadata_list(yaml);
  return items ? "accepted" : items.error();
}

}  // namespace

TEST_CASE("details are read as libraries write them, long texts over several lines") {
  const auto items = read(
      "metadata:\n"
      "- appName: ''\n"
      "  dataId: app.yaml\n"
      "  desc: it is a long text that goes on until the line is full, and then in the next\n"
      "    one, further in\n"
      "  group: G\n");
  REQUIRE(items.size() == 1);
  CHECK(items[0].at("desc").ends_with("in the next one, further in"));
  CHECK(items[0].at("group") == "G");
}

TEST_CASE("a list is the same in each way to write it") {
  const std::vector<described> expected{
      {{"appName", ""}, {"dataId", "a: b"}, {"desc", "it's ours, and yours"}},
      {{"dataId", "c"}, {"desc", "two\nlines\t\xf0\x9f\x98\x80"}}};
  CHECK(read("metadata:\n- appName: ''\n  dataId: 'a: b'\n  desc: it's ours,\n    and yours\n"
             "- dataId: c\n  desc: \"two\\nlines\\t\\ud83d\\ude00\"\n  type: null\n") == expected);
  CHECK(read("\xef\xbb\xbf# by hand\r\n---\r\nmetadata:\r\n  - appName: \"\"\r\n\r\n"
             "    dataId: \"a\\x3a b\" # not the name\r\n    desc: 'it''s ours,\r\n\r\n"
             "      and yours'\r\n  -\r\n    dataId: c # the name\r\n"
             "    desc: \"two\\n\\\r\n      lines\\t\\U0001F600\"\r\n    type: ~\r\n")[1] ==
        expected[1]);
  CHECK(read(write_metadata_list(expected)) == expected);
  CHECK(read(write_metadata_list({})).empty());
}

TEST_CASE("what is no such list is refused by its line") {
  CHECK(refusal_of("data:\n") == "line 1: expected metadata:");
  CHECK(refusal_of("metadata:\n- dataId: a\n  rubbish\n") == "line 3: expected a name and a value");
  CHECK(refusal_of("metadata:\n  dataId: a\n").rfind("line 2", 0) == 0);
  CHECK(refusal_of("metadata:\n- desc: |\n    text\n") ==
        "line 2: a text of this form is not read here");
  CHECK(refusal_of("metadata:\n- desc: 'a\n").find("a quotation mark is not closed") !=
        std::string::npos);
  CHECK(refusal_of("metadata:\n- desc: \"a\\u12\"\n") == "line 2: an escaped character is cut off");
}

}  // namespace metadata_list_test
