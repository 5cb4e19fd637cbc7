// The names of the groups of kinds, the requests about them, and how they are listed.
#include <catch2/catch.hpp>

#include "codec/backup_format.hpp"
#include "codec/catalog.hpp"
#include "codec/group_name.hpp"
#include "codec/short_listing.hpp"

namespace troupe::codec::kind_names_test {

TEST_CASE("a key has 1 to 128 letters, digits, dots, underscores or hyphens") {
  for (const char* key : {"7", "acme.example", "A_b-c", "123e4567-e89b-12d3-a456-426614174000"}) {
    CHECK(kind_named_by(std::string("tenant:") + key) == "tenant");
  }
  CHECK(kind_named_by("tenant:" + std::string(128, 'k')) == "tenant");
  CHECK(kind_named_by("tenant:" + std::string(129, 'k')).empty());
  for (const char* name : {"tenant", "tenant:", ":a", "tenant:a:b", "tenant:a b", "tenant:a/b",
                           "tenant:a@1", "tenant:ä", "1x:a", "cluster:directory"}) {
    CHECK(kind_named_by(name).empty());
  }
}

TEST_CASE("an exact name has the group's id, and any other text is a plain name") {
  const auto exact = exact_group_name("tenant:a", raft::group_id{UINT64_MAX});
  CHECK(split_exact_name(exact).name == "tenant:a");
  CHECK(split_exact_name(exact).id == raft::group_id{UINT64_MAX});
  for (const char* text : {"tenant:a", "tenant:a@", "tenant:a@0", "tenant:a@1x", "kv@1",
                           "tenant:a@18446744073709551616"}) {
    CHECK(split_exact_name(text).name == text);
    CHECK(split_exact_name(text).id.is_none());
  }
}

TEST_CASE("format: a catalog request, byte for byte (on the wire: do not change)") {
  const catalog_request request{catalog_action::list, "t", "t:a", 2};
  const auto bytes = encode_catalog_request(request);
  CHECK(bytes == std::string("\x94\x02\xc4\x01t\xc4\x03t:a\x02"));
  CHECK(decode_catalog_request(bytes).value() == request);
  CHECK_FALSE(decode_catalog_request(bytes.substr(0, bytes.size() - 1)));
  CHECK_FALSE(decode_catalog_request("\x94\x07\xc4\x01t\xc4\x03t:a\x02"));
  const catalog_request place{catalog_action::place, "t", "", 0, {5, {"z"}, true}};
  const std::string placed("\x94\x04\xc4\x01t\xc4\0\0\x93\x05\x91\xa1z\xc3", 14);
  CHECK(encode_catalog_request(place) == placed);
  CHECK(decode_catalog_request(placed).value() == place);
  const catalog_request fresh{.action = catalog_action::create_new, .name = "t:u", .key = "k"};
  const std::string created("\x94\x05\xc4\x03t:u\xc4\0\0\xc4\x01k", 13);
  CHECK(encode_catalog_request(fresh) == created);
  CHECK(decode_catalog_request(created).value() == fresh);
  const catalog_request limit{
      .action = catalog_action::set_quota, .name = "t", .limits = {.write_rate_max = 9}};
  const std::string limited("\x94\x06\xc4\x01t\xc4\0\0\x92\x90\x91\x09", 12);
  CHECK(encode_catalog_request(limit) == limited);
  CHECK(decode_catalog_request(limited).value() == limit);
}

TEST_CASE("a list names the first groups of each kind, and counts the others") {
  std::vector<std::string> groups{"kv"};
  for (int i = 0; i < 100; ++i) groups.push_back("t:" + std::to_string(i));
  groups.emplace_back("u:1");
  CHECK_THAT(list_of_groups(groups),
             Catch::StartsWith("kv, t:0, ") && Catch::EndsWith("t:15, u:1, 84 more of t"));
}

TEST_CASE("only a backup with a kind has format 4 or 5, and only it may have such groups") {
  const auto read = [](const backup_head& head) {
    auto bytes = backup_writer().begin(head);
    return backup_reader([&bytes](std::size_t count) {
             auto piece = bytes.substr(0, count);
             bytes.erase(0, count);
             return piece;
           })
        .begin();
  };
  backup_head head{1, "troupe", "1", {"kv", "tenant:a.b"}, {}, {{"tenant", 0, 2}}, 6};
  CHECK(backup_writer().begin(head).at(11) == 4);
  CHECK(read(head).value() == head);
  CHECK(selects(head, "tenant", "tenant:a.b"));
  CHECK(selects(head, "tenant:a.b", "tenant:a.b"));
  CHECK_FALSE(selects(head, "tenant:a", "tenant:a.b"));
  head.apps.front().has_zones = true;
  CHECK(read(head).value() == head);
  head.apps.front().layout = {5, {"a", "bc"}, true};
  head.apps.front().limits.size_max = 7;
  head.has_ids = true;
  const auto bytes = backup_writer().begin(head);
  CHECK(bytes.at(11) == 5);
  // The kind's flags, its layout, its quota and the level, before the checksum.
  const std::string end(
      "\2\0\0\0\5\1\0\0\0\2\0\0\0\1a\0\0\0\2bc"
      "\0\0\0\0\0\0\0\7\0\0\0\0\0\0\0\0"
      "\0\0\0\6",
      41);
  CHECK(bytes.substr(bytes.size() - 8 - end.size(), end.size()) == end);
  CHECK(read(head).value() == head);
  head.apps.front().layout.zones.resize(layout_zones_max + 1);
  CHECK_FALSE(read(head));
  head.apps.clear();
  CHECK(backup_writer().begin(head).at(11) == 3);
  CHECK_FALSE(read(head));
}

TEST_CASE("a client finds the exact name of its group only where a message quotes it") {
  CHECK(quoted_group("t:a@42") == "'t:a@42'");
  CHECK(exact_name_quoted_in("group 't:a@42' has no leader", "t:a") == "t:a@42");
  for (const auto* message : {"group 't:a' has no leader", "'t:ab@42'", "'t:a@x'", "t:a@42", ""}) {
    CHECK(exact_name_quoted_in(message, "t:a").empty());
  }
}

}  // namespace troupe::codec::kind_names_test
