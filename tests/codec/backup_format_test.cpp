// The bytes of a backup: docs/specification/disk-format.md#backup-file.
#include "codec/backup_format.hpp"

#include <catch2/catch.hpp>
#include <numeric>

namespace troupe::codec::backup_format_test {
namespace {

const backup_head head{1'700'000'000'000, "troupe", "1.2.3", {"kv", "naming"}};
const backup_group kv{"kv", raft::log_index{7}, raft::term{2}};

std::string saved() {
  backup_writer writer;
  std::string records;
  content_sum sum;
  for (const auto& r :
       {backup_record{'d', "a", "1"}, backup_record{'d', "b", ""}, backup_record{'o', "a", "2"}}) {
    append_record(records, r);
    sum.add(r);
  }
  auto file = writer.begin(head);
  file += writer.begin_group(kv);
  file += writer.records(records);
  file += writer.end_group(sum.records(), sum.hash());
  file += writer.begin_group({"naming", raft::log_index{1}, raft::term{1}});
  file += writer.end_group(0, 0);
  return file += writer.end();
}

backup_reader::source bytes_of(const std::string& file) {
  return [left = file](std::size_t bytes) mutable {
    auto piece = left.substr(0, bytes);
    left.erase(0, bytes);
    return piece;
  };
}

/// The file's contents as text, or the error.
std::string read(const std::string& file) {
  backup_reader reader(bytes_of(file));
  const auto begun = reader.begin();
  if (!begun) {
    return begun.error();
  }
  std::string found = begun->cluster;
  for (;;) {
    const auto group = reader.next_group();
    if (!group) {
      return group.error();
    }
    if (!*group) {
      return found;
    }
    found.append(" ").append((*group)->name).append("@").append(to_string((*group)->index));
    for (bool has_more = true; has_more;) {
      const auto more = reader.next_records([&](const backup_record& r) {
        found.append(" ").append(1, r.space).append(r.key).append("=").append(r.value);
      });
      if (!more) {
        return more.error();
      }
      has_more = *more;
    }
  }
}

std::string hex(std::string_view bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text;
  for (const unsigned char c : bytes) {
    text.push_back(digits[c >> 4U]);
    text.push_back(digits[c & 15U]);
  }
  return text;
}

}  // namespace

TEST_CASE("backup: the bytes are those of the worked example") {
  CHECK(hex(saved()) ==
        "54524f555045424b00000001"
        "620000002f0000018bcfe568000000000674726f75706500000005312e322e330000000200000002"
        "6b76000000066e616d696e67330312708f63dc48"
        "6700000016000000026b7600000000000000070000000000000002062b7e02a42fa807"
        "72000000206400000001610000000131640000000162000000006f0000000161000000013265e174"
        "fdcba7a5af"
        "65000000100000000000000003c42af4c6a2d61ef098f62beee3930951"
        "670000001a000000066e616d696e6700000000000000010000000000000001a63cb660cf6037ce"
        "65000000100000000000000000000000000000000044cf4fc93c4c8e2f"
        "7a000000040000000294b9d06eafd37254");
}

TEST_CASE("backup: a written file is read back unchanged") {
  CHECK(read(saved()) == "troupe kv@7 da=1 db= oa=2 naming@1");
}

TEST_CASE("backup: skipped records are still verified") {
  auto file = saved();
  file[file.find(std::string("d\0\0\0\1b", 6)) + 5] ^= 1;  // the key of a record
  backup_reader reader(bytes_of(file));
  REQUIRE(reader.begin());
  REQUIRE(reader.next_group());
  CHECK_FALSE(reader.next_group());
}

TEST_CASE("backup: every truncation is detected") {
  const auto file = saved();
  for (std::size_t size = 0; size < file.size(); ++size) {
    INFO(size);
    const auto said = read(file.substr(0, size));
    CHECK((said.find("is truncated") != std::string::npos || size < 12));
  }
}

TEST_CASE("backup: every changed byte is detected") {
  const auto file = saved();
  for (std::size_t at = 0; at < file.size(); ++at) {
    auto damaged = file;
    damaged[at] ^= 1;
    INFO(at);
    const auto said = read(damaged);
    CHECK((said.find("backup") != std::string::npos));
  }
}

TEST_CASE("backup: a missing, duplicated or reordered frame is detected") {
  backup_writer writer;
  const auto begin = writer.begin({0, "c", "1", {"kv"}});
  const auto group = writer.begin_group(kv);
  std::string record;
  append_record(record, {'d', "a", "1"});
  const auto records = writer.records(record);
  content_sum sum;
  sum.add({'d', "a", "1"});
  auto end = writer.end_group(1, sum.hash());
  end += writer.end();
  CHECK(read(begin + group + records + end) == "c kv@7 da=1");
  using parts = std::vector<std::string>;
  for (const auto& file : {parts{begin, group, end}, parts{begin, group, records, records, end},
                           parts{begin, records, group, end}}) {
    CHECK(read(std::accumulate(file.begin(), file.end(), std::string())).find("is corrupt") !=
          std::string::npos);
  }
}

TEST_CASE("backup: unregistered groups are listed in a field that older readers ignore") {
  auto marked = head;
  marked.unregistered = {"kv", "naming"};
  const auto file = backup_writer().begin(marked);
  CHECK(*backup_reader(bytes_of(file)).begin() == marked);
  auto as_older_readers_see_it = head;
  as_older_readers_see_it.program = "1.2.3\nkv\nnaming";
  CHECK(file == backup_writer().begin(as_older_readers_see_it));
}

TEST_CASE("backup: a newer format is rejected with its version number") {
  auto file = saved();
  file[11] = 6;
  CHECK(read(file).find("has format 6, and this program reads up to 5") != std::string::npos);
}

TEST_CASE("backup: an app with shards makes it format 2, which lists the app after the groups") {
  const backup_head sharded{0, "c", "1", {"b:0", "b:1"}, {}, {{"b", 2, 7}}};
  const auto file = backup_writer().begin(sharded);
  CHECK(hex(file.substr(0, file.size() - 8)) ==
        "54524f555045424b00000002"
        "6200000035000000000000000000000001630000000131"
        "0000000200000003623a3000000003623a31"
        "0000000100000001620000000200000007");
  CHECK(*backup_reader(bytes_of(file)).begin() == sharded);
}

TEST_CASE("backup: feature level 3 makes it format 3, which ends the head with the level") {
  backup_head leveled{0, "c", "1", {"k"}, {}, {}, 3};
  const auto file = backup_writer().begin(leveled);
  CHECK(hex(file.substr(0, file.size() - 8)) ==
        "54524f555045424b00000003"
        "6200000023000000000000000000000001630000000131"
        "00000001000000016b0000000000000003");
  CHECK(*backup_reader(bytes_of(file)).begin() == leveled);
  leveled.level = 2;
  CHECK(read(backup_writer().begin(leveled)).find("invalid header") != std::string::npos);
}

TEST_CASE("backup: format 3 marks worker apps, and lists those with one shard too") {
  backup_head marked{0, "c", "1", {"w"}, {}, {{"w", 1, 0, true}}, 3};
  const auto file = backup_writer().begin(marked);
  CHECK(hex(file.substr(0, file.size() - 8)) ==
        "54524f555045424b00000003"
        "6200000031000000000000000000000001630000000131"
        "000000010000000177"
        "000000010000000177000000010000000001"
        "00000003");
  CHECK(*backup_reader(bytes_of(file)).begin() == marked);
  marked.apps.front().has_workers = false;
  CHECK(read(backup_writer().begin(marked)).find("invalid header") != std::string::npos);
}

TEST_CASE("backup: format 5 has the ID and quota of each group, and format 4 neither") {
  const backup_group copy{"t:a", raft::log_index{7},   raft::term{2}, raft::group_id{0x109},
                          true,  {quota::unlimited, 5}};
  for (const bool has_ids : {false, true}) {
    const backup_head of_kind{0, "c", "1", {"t:a"}, {}, {{"t", 0, 1}}, 8, has_ids};
    backup_writer writer;
    const auto begin = writer.begin(of_kind);
    const auto group = writer.begin_group(copy);
    CHECK(hex(begin.substr(8, 4)) == (has_ids ? "00000005" : "00000004"));
    CHECK(hex(group.substr(5, group.size() - 13)) ==
          std::string("00000003743a6100000000000000070000000000000002") +
              (has_ids ? "000000000000010901ffffffffffffffff0000000000000005" : ""));
    backup_reader reader(bytes_of(begin + group));
    CHECK(reader.begin().value() == of_kind);
    const auto expected = has_ids ? copy : backup_group{copy.name, copy.index, copy.term};
    CHECK(reader.next_group().value() == expected);
  }
}

TEST_CASE("backup: format 5 marks a kind that is an app with bit 2", "[tenants]") {
  const backup_app log{.name = "t", .version = 1, .has_tenants = true};
  const backup_head with_app{0, "c", "1", {"t:a"}, {}, {log}, 8, true};
  const auto begin = backup_writer().begin(with_app);
  CHECK_THAT(hex(begin), Catch::Contains("0000000174"
                                         "00000000"
                                         "00000001"
                                         "04"));
  CHECK(backup_reader(bytes_of(begin)).begin().value() == with_app);
}

TEST_CASE("backup: format 5 has the workers and the pauses of an app with tenants", "[tenants]") {
  const backup_app log{.name = "t",
                       .version = 1,
                       .has_workers = true,
                       .has_tenants = true,
                       .pauses = {{"", 7}, {"w", 9}}};
  backup_head with_app{0, "c", "1", {"t:a"}, {}, {log}, 8, true};
  const auto begin = backup_writer().begin(with_app);
  const std::string layout_and_quota(50, '0');
  CHECK_THAT(hex(begin), Catch::Contains("000000017400000000000000011c" + layout_and_quota +
                                         "00000002"
                                         "000000000000000000000007"
                                         "00000001770000000000000009"));
  CHECK(backup_reader(bytes_of(begin)).begin().value() == with_app);
  with_app.apps.front().pauses["w"] = 0;  // in the directory, that would end a pause
  CHECK(read(backup_writer().begin(with_app)).find("invalid header") != std::string::npos);
}

TEST_CASE("backup: a shard that belongs to no listed app is rejected") {
  for (const auto& invalid :
       {backup_head{0, "c", "1", {"b:0"}}, backup_head{0, "c", "1", {"b:2"}, {}, {{"b", 2, 1}}},
        backup_head{0, "c", "1", {"b:0"}, {}, {{"b", UINT32_MAX, 1}}}}) {
    CHECK(read(backup_writer().begin(invalid)).find("invalid header") != std::string::npos);
  }
}

}  // namespace troupe::codec::backup_format_test
