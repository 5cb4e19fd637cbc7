// The row types of tables: what is recorded, and how later programs are checked.
#include <catch2/catch.hpp>

#include "durable/shard/storage/schema_conflict.hpp"
#include "tests/durable/shard/club_app.hpp"
#include "tests/durable/shard/test_shard.hpp"

namespace troupe::durable::club_test {
namespace {

using original = member<0>;

template <class Row>
std::shared_ptr<const app_definition> program(std::uint32_t number) {
  return clubs<Row>(number).definition().value();
}

struct club_shard : shard_test::test_shard {
  explicit club_shard(codec::group_level first_level = codec::newest_group_level,
                      shard_limits limits = {})
      : test_shard(limits, program<original>(1), true, 0, first_level) {}

  /// The number of visits, or the handler's error.
  std::string add(const std::string& key = "chess", const visit& sent = {}) {
    return text_of(call({{"club", key}, "visit", encode_value(sent)}));
  }
  [[nodiscard]] std::string count() const {
    return text_of(read<call_reply>(
        actor_query{{"club", "chess"}, "count_visits", std::string(encoded_defaults)}));
  }
  static std::string text_of(const call_reply& replied) {
    if (replied.failure.code != error_code::ok) return replied.failure.message;
    return std::to_string(decode_value<int>(replied.value).value());
  }

  /// Does what the driver does. Returns the number of entries.
  int record() {
    int entries = 0;
    for (; summary.status.unrecorded && entries < 1000; ++entries) {
      REQUIRE(apply(*summary.status.unrecorded).success);
    }
    return entries;
  }

  template <class Row>
  void activate(std::uint32_t number) {
    restart(program<Row>(number));
    version = number;
    REQUIRE(apply(declare_command{encode_schema(program<Row>(number)->schema)}).success);
  }
};

struct used_club : club_shard {
  used_club() {
    REQUIRE(add() == "1");
    REQUIRE(record() == 1);
  }
};

template <class Row>
void check_rejected(const std::string& difference) {
  used_club s;
  s.activate<Row>(2);
  CHECK_THAT(s.count(), Catch::Contains(difference));
  CHECK_THAT(s.add(), Catch::Contains(difference));
  s.record();
  CHECK_THAT(s.add(), Catch::Contains(difference));
  s.activate<original>(3);
  CHECK(s.add() == "2");
}

struct numbered {
  static inline int next = 0;
  int visits = 0;
  int number = ++next;
  TROUPE_FIELDS(numbered, visits, number)
};

}  // namespace

TEST_CASE("a row type that is changed illegally fails its handlers and leaves the rows intact") {
  check_rejected<member<50>>("the default of field member.credit");
  check_rejected<renamed>("field member.credit is present");
  check_rejected<member<0, longer_card>>("field card.number is int32");
  check_rejected<guest>("its rows are member, not guest");
}

TEST_CASE("a row type may gain and retire fields, which are then checked too") {
  used_club s;
  s.activate<extended>(2);
  CHECK(s.add() == "2");
  CHECK(s.record() == 1);
  s.activate<original>(3);
  CHECK_THAT(s.add(), Catch::Contains("the rows of version 2"));
}

TEST_CASE("a replica with a newer row type writes what the others do, from the first row on") {
  club_shard old;
  club_shard upgraded;
  upgraded.restart(program<extended>(2));
  for (auto* s : {&old, &upgraded}) CHECK(s->add() == "1");
  CHECK_FALSE(upgraded.summary.status.unrecorded);
  const auto proposed = *old.summary.status.unrecorded;
  for (auto* s : {&old, &upgraded}) {
    s->apply(proposed);
    CHECK(s->add() == "2");
  }
  CHECK(upgraded.state.keys() == old.state.keys());
}

TEST_CASE("a newer program fails like the active one where both use a table with two types") {
  used_club s;
  const auto failure = s.add("chess", {.as_guest = true});
  s.record();
  s.restart(program<extended>(2));
  CHECK(s.add("chess", {.as_guest = true}) == failure);
}

TEST_CASE("a replica holds an entry back if only its own program misreads the table") {
  used_club s;
  for (const auto& wrong : {program<member<50>>(2), program<guest>(2), program<member<50>>(1)}) {
    s.restart(wrong);
    CHECK_THROWS_AS(s.add(), schema_conflict);
    CHECK_THAT(s.count(), Catch::StartsWith("table 'members' of club"));
  }
  s.restart(program<original>(1));
  CHECK(s.add() == "2");
}

TEST_CASE("a corrected program fails like the faulty one until its version is active") {
  used_club s;
  s.activate<renamed>(2);
  s.add();
  s.record();
  const auto failure = s.add();
  s.restart(program<original>(3));
  CHECK(s.add() == failure);
}

TEST_CASE("each actor has its own row type for a name, until it is destroyed") {
  club_shard s(codec::newest_group_level, {.tick_rows_max = 1});
  CHECK(s.add("chess") == "1");
  CHECK(s.add("go", {.as_guest = true}) == "1");
  CHECK(s.record() == 2);
  CHECK(s.add("go", {.as_guest = true}) == "2");
  CHECK_THAT(s.add("go"), Catch::Contains("its rows are guest, not member"));
  s.call({{"club", "go"}, "dissolve", std::string(encoded_defaults)});
  s.drain();
  CHECK(s.rows('T') == 4);  // two records, and the type and count of the other club's table
  CHECK(s.add("go") == "1");
}

TEST_CASE("a table costs an actor two small rows, and replacing a row one read") {
  used_club s;
  s.add("go");
  CHECK(s.record() == 0);
  CHECK(s.state.keys().at(std::string("T\0\0\0\0\0\0\0\2members", 16)) == "member");
  s.add("go");
  CHECK(s.writes == 3);  // the shard, the actor and the row
  CHECK(s.reads == 2);   // the handler's, and whether the row is new
  CHECK(s.scans == 0);
}

TEST_CASE("computed table names share one record beyond the first 256, and are still checked") {
  club_shard s;
  int entries = 0;
  for (int i = 0; i < 300; ++i) {
    s.add("chess", {std::to_string(i)});
    entries += s.record();
  }
  CHECK(entries == 257);
  s.activate<renamed>(2);
  CHECK_THAT(s.add("chess", {"299"}), Catch::Contains("member.credit"));
}

TEST_CASE("below level 3 a table has no type, and it gets one at its next write") {
  club_shard s(codec::group_level::level_2);
  CHECK(s.add("chess", {.as_guest = true}) == "1");
  CHECK(s.add() == "2");
  CHECK(s.record() == 0);
  CHECK_FALSE(s.apply(row_type_command{1, "club", "members", "member", ""}).success);
  CHECK(s.rows('T') == 0);
  s.level = codec::group_level::level_3;
  CHECK(s.add() == "3");
  CHECK_THAT(s.add("chess", {.as_guest = true}), Catch::Contains("its rows are member"));
}

TEST_CASE("a row type from an earlier version or leader does not replace a later one") {
  club_shard s;
  s.add();
  auto earlier = *s.summary.status.unrecorded;
  s.activate<extended>(2);
  s.add();
  s.record();
  s.apply(earlier);
  earlier.version = 2;
  s.apply(earlier);
  CHECK(s.add() == "3");
  CHECK(s.record() == 0);
}

TEST_CASE("a row type with a computed default is not recorded, so replicas do not reject it") {
  club_shard s;
  s.restart(program<numbered>(1));
  CHECK(s.add() == "1");
  CHECK(s.record() == 0);
}

}  // namespace troupe::durable::club_test
