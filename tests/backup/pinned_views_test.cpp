// The export of a pinned shard, and how long a view lives.
#include "backup/pinned_views.hpp"

#include <catch2/catch.hpp>

#include "durable/shard/storage/rows.hpp"
#include "persistence/group_agreement.hpp"
#include "tests/actors/actor_fixture.hpp"

namespace troupe::durable::pinned_views_test {
namespace {

struct fixed_records final : state_view {
  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    const auto found = all.find(std::string(key));
    return found == all.end() ? std::nullopt : std::optional(found->second);
  }
  void scan(std::string_view, std::string_view from,
            const persistence::key_visitor& visit) const override {
    auto at = all.lower_bound(std::string(from));
    while (at != all.end() && visit(at->first, at->second)) ++at;
  }
  std::map<std::string, std::string> all;
};

}  // namespace

TEST_CASE("a pinned shard is exported stopped, in parts, without the records of its cluster") {
  shard_record running;
  running.status.position = 1;
  running.status.origin = 7;
  const auto records = std::make_shared<fixed_records>();
  records->all = {{"c", "configuration"},
                  {"da", std::string(codec::backup_frame_bytes, 'x')},
                  {"dm", encode_fields(running)},
                  {"dy", encode_fields(restore_mark{5})},
                  {"m", "applied"},
                  {"o" + std::string(persistence::agreement_key), "level"}};
  pinned_group shard(raft::group_id{5}, {{raft::log_index{9}, raft::term{2}}, records},
                     saved_as::stopped_shard);
  CHECK(shard.part(1).error().code == error_code::invalid_argument);
  codec::backup_writer writer;
  auto file = writer.begin({0, "c", "1", {"bank"}});
  CHECK(shard.part(0)->front() == 'g');
  file += writer.begin_group({"bank", {}, {}});
  for (const std::uint64_t number : {1, 2}) {
    const auto part = shard.part(number).value();
    CHECK((shard.part(number).value() == part));
    file += writer.records(part.substr(1));
  }
  CHECK(shard.part(3)->front() == 'e');
  CHECK_FALSE(shard.part(4));
  const auto end = shard.part(3).value();
  for (const std::uint64_t number : {0, 1, 2}) REQUIRE(shard.part(number));
  CHECK(shard.part(3).value() == end);

  codec::backup_reader reader([&file](std::size_t bytes) {
    auto piece = file.substr(0, bytes);
    file.erase(0, bytes);
    return piece;
  });
  std::map<std::string, std::string> saved;
  const auto keep = [&](const auto& r) { saved[std::string(r.key)] = r.value; };
  REQUIRE((reader.begin() && reader.next_group() && reader.next_records(keep) &&
           reader.next_records(keep)));
  CHECK(saved.size() == 2);
  CHECK(decode_row<shard_record>(saved.at("m")).status.is_stopped(7));
}

TEST_CASE("a pinned shard with an unfinished restore cannot be saved") {
  const auto records = std::make_shared<fixed_records>();
  records->all = {{"dy", encode_fields(restore_mark{5, true})}};
  CHECK_THROWS_WITH(
      pinned_group(raft::group_id{5}, {{}, records}, saved_as::stopped_shard).channels(),
      Catch::Contains("unfinished"));
}

TEST_CASE("a part with a corrupt shard row fails each time that it is read") {
  const auto records = std::make_shared<fixed_records>();
  records->all = {{"dm", "\xc1"}, {"dn", "later"}};
  pinned_group shard(raft::group_id{5}, {{}, records}, saved_as::stopped_shard);
  REQUIRE(shard.part(0));
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto part = shard.part(1);
    REQUIRE_FALSE(part);
    CHECK(part.error().code == error_code::storage_failed);
  }
}

TEST_CASE("an ordinary group keeps the keys that have a meaning in a shard") {
  const auto records = std::make_shared<fixed_records>();
  records->all = {{"dm", "one"}, {"dy", "two"}};
  std::string expected = "r";
  codec::append_record(expected, {'d', "m", "one"});
  codec::append_record(expected, {'d', "y", "two"});
  pinned_group group(raft::group_id{5}, {{}, records}, saved_as::it_is);
  REQUIRE(group.part(0));
  CHECK(group.part(1).value() == expected);
}

TEST_CASE("views are limited in number, and released when they are not used or at a stop") {
  testing::test_system t;
  pinned_views views(*t.system, 2);
  const auto records = std::make_shared<fixed_records>();
  const auto add = [&](const std::string& name) {
    return views.add(
        name, 0,
        std::make_shared<pinned_group>(raft::group_id{5}, persistence::pinned_state{{}, records},
                                       saved_as::it_is));
  };
  REQUIRE((add("used") && add("idle")));
  CHECK_FALSE(add("third"));
  for (int i = 0; i < 3; ++i) {
    t.pass(pinned_views::idle_timeout - std::chrono::seconds{1});
    CHECK(views.find("used", 0) != nullptr);
  }
  CHECK(records.use_count() == 2);
  views.stop();
  CHECK_FALSE(add("late"));
  CHECK(records.use_count() == 1);
}

}  // namespace troupe::durable::pinned_views_test
