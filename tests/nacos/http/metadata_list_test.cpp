// The metadata file of an archive, as libraries and people write it.
#include "nacos/transfer/metadata_list.hpp"

#include <catch2/catch.hpp>

namespace metadata_list_test {

using namespace troupe::http;

namespace {

std::vector<metadata_item> read(const std::string& yaml) {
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

TEST_CASE("a long plain value that SnakeYAML folds is read as one line") {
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

TEST_CASE("plain, quoted and escaped values give the same metadata") {
  const std::vector<metadata_item> expected{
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

TEST_CASE("multi-line descriptions and other YAML styles are read") {
  const auto items = read(
      "!!com.alibaba.nacos.config.server.model.ConfigMetadata\n"
      "metadata:\n"
      "- appName: null\n"
      "  desc: |-\n"
      "    第一行\n"
      "\n"
      "      third: line\n"
      "  group: G\n"
      "- desc: >\n"
      "    folded\n"
      "    text\n"
      "- {dataId: !!str null, desc: 'null'}\n"
      "- desc: !!binary |-\n"
      "    YRti\n"
      "    Yw==\n");
  CHECK(items == std::vector<metadata_item>{{{"desc", "第一行\n\n  third: line"}, {"group", "G"}},
                                            {{"desc", "folded text\n"}},
                                            {{"dataId", "null"}, {"desc", "null"}},
                                            {{"desc", "a\033bc"}}});
  CHECK(read("").empty());
  CHECK(read("metadata:\n").empty());
}

TEST_CASE("surrogate pair escapes are decoded only where backslashes escape") {
  const auto desc = [](const std::string& value) {
    return read("metadata:\n- desc: " + value + "\n").at(0).at("desc");
  };
  CHECK(desc(R"("\uD83D\uDE00")") == "\U0001F600");
  CHECK(desc(R"("\\\ud83d\ude00")") == "\\\U0001F600");
  CHECK(desc(R"("\\ud83d\\ude00")") == R"(\ud83d\ude00)");
  CHECK(desc(R"('\uD83D\ude00')") == R"(\uD83D\ude00)");
}

TEST_CASE("exported control characters and line separators are imported unchanged") {
  const std::vector<metadata_item> items{
      {{"desc", "\x01 \x7f \u0085 \u009f \u2028 \ufdd0%41\ufdd0 \ufeff \uffff \\\x7f\r\n"}}};
  CHECK(read(write_metadata_list(items)) == items);
}

TEST_CASE("invalid metadata is rejected with its line and the cause") {
  CHECK(refusal_of("data:\n") == "line 1: expected the key metadata");
  CHECK(refusal_of("metadata:\n  dataId: a\n") == "line 2: expected a list");
  CHECK(refusal_of("metadata:\n- a\n") == "line 2: expected fields such as dataId");
  CHECK(refusal_of("metadata: []\nmore: 1\n") == "line 2: expected no other key than metadata");
  CHECK(refusal_of("metadata: []\n---\nmetadata: []\n") == "line 2: expected only one document");
  CHECK_THAT(refusal_of("metadata:\n- desc: 'a\n"), Catch::Contains("quoted scalar"));
  CHECK_THAT(refusal_of("metadata:\n- desc: \"a\\u12\"\n"), Catch::StartsWith("line 2: "));
  CHECK_THAT(refusal_of("metadata:\n- a: b\n  desc: \xff\n"),
             Catch::StartsWith("line 3: ") && Catch::Contains("UTF-8"));
}

TEST_CASE("aliases, nesting, tag directives and oversized lists are rejected") {
  CHECK(refusal_of("metadata:\n- &a {desc: b}\n- *a\n") == "line 3: aliases are not supported");
  CHECK(refusal_of("metadata:\n- desc: " + std::string(1'000'000, '[')) ==
        "line 2: the value of desc must be a string");
  CHECK(refusal_of("#\n%TAG !a! b\n---\nmetadata: []\n") ==
        "line 2: %TAG directives are not supported");
  for (const auto* line_break : {"\xc2\x85", "\u2028", "\u2029"}) {
    const auto past_shielding = "#" + std::string(1'000'000, '\x7f') + line_break;
    CHECK_THAT(refusal_of(past_shielding + "%TAG !a! b\n---\nmetadata: []\n"),
               Catch::EndsWith("%TAG directives are not supported"));
  }
  std::vector<metadata_item> items(metadata_items_max, {{"a", "b"}});
  CHECK(read(write_metadata_list(items)).size() == metadata_items_max);
  items.push_back(items.front());
  CHECK_THAT(refusal_of(write_metadata_list(items)), Catch::EndsWith("more than 65535 items"));
  metadata_item wide;
  for (std::size_t i = 0; i <= metadata_item_fields_max; ++i) wide["f" + std::to_string(i)] = "1";
  CHECK_THAT(refusal_of(write_metadata_list({wide})), Catch::Contains("more than 32 fields"));
}

}  // namespace metadata_list_test
