// A pause that is in force survives a restore, and a stopped app can be paused.
#include <catch2/catch.hpp>

#include "durable/shard/storage/rows.hpp"
#include "durable/shard/storage/schema_conflict.hpp"
#include "durable/type_pauses.hpp"
#include "tests/durable/shard/ticket_app.hpp"

namespace troupe::durable::shard_test::restored_pauses {
namespace {

using namespace std::chrono_literals;

/// An actor "a" with a timer that is due in a second.
ticket_shard saved_shard() {
  ticket_shard s;
  s.run("a", [](context& c, ticket& /*t*/) { c.send_after<ticket>("a", 1s, noting("billed")); });
  return s;
}

/// As a restore does, which keeps the mark's row.
void replace_state(test_shard& s, const test_shard& saved) {
  const auto key = row_key(row_kind::restore);
  const auto mark = s.state.keys().at(key);
  s.state = saved.state;
  persistence::memory_batch batch(s.state);
  batch.put(key, mark);
  s.state.apply(batch.take_changes());
  s.restart(tickets());
}

struct pause_and_resume {
  control_command pause;
  control_command resume;
};

std::vector<pause_and_resume> all_pauses() {
  using enum actor_action;
  return {{{pause_type, {}}, {resume, {}}},
          {{pause_type, {"ticket"}}, {resume_type, {"ticket"}}},
          {{pause, {"ticket", "a"}}, {resume, {"ticket", "a"}}}};
}

void check_waits_for(ticket_shard& s, const control_command& resume) {
  s.pass(5'000);
  CHECK(s.notes_of("a").empty());
  REQUIRE(s.apply(resume).success);
  s.drain();
  CHECK(s.notes_of("a") == "billed");
}

}  // namespace

TEST_CASE("a pause survives a restore, also one that takes over from an abandoned one") {
  const auto wanted = GENERATE(from_range(all_pauses()));
  const bool is_other_cluster = GENERATE(false, true);
  const auto saved = saved_shard();
  auto s = saved_shard();
  REQUIRE(s.apply(wanted.pause).success);
  for (const std::uint64_t number : {5, 6}) {
    REQUIRE(s.apply(restore_command{{number, true}}).success);
    replace_state(s, saved);
  }
  if (is_other_cluster) ++s.stamp.origin;
  REQUIRE(s.apply(restore_command{{6, false}}).success);
  CHECK(s.status().is_stopped(s.stamp.origin) == is_other_cluster);
  REQUIRE(s.apply(start_command{}).success);
  check_waits_for(s, wanted.resume);

  REQUIRE(s.apply(restore_command{{6, false}}).success);  // delayed
  CHECK_FALSE(is_type_paused(s.status(), "ticket"));
  CHECK(s.status().backlogs.paused(pause_reason::by_operator).count == 0);
}

TEST_CASE("a replica with a conflicting program holds back the end of a restore with pauses") {
  const auto wanted = GENERATE(from_range(all_pauses()));
  const auto saved = saved_shard();
  auto s = saved_shard();
  REQUIRE(s.apply(wanted.pause).success);
  REQUIRE(s.apply(restore_command{{5, true}}).success);
  replace_state(s, saved);

  // The other replicas pause again, so this one would diverge if it only ended the restore.
  s.restart(tickets({.shard_count = 2}));
  CHECK_THROWS_AS(s.apply(restore_command{{5, false}}), schema_conflict);
  s.restart(tickets());
  REQUIRE(s.apply(restore_command{{5, false}}).success);
  check_waits_for(s, wanted.resume);
}

TEST_CASE("from level 6 a stopped app can be paused, and stays stopped") {
  const auto wanted = GENERATE(from_range(all_pauses()));
  auto s = saved_shard();
  ++s.stamp.origin;
  REQUIRE(s.apply(wanted.pause).success);
  CHECK(s.apply(tick_command{}).reason == error_reason::app_stopped);
  CHECK(s.apply(control_command{actor_action::erase, {"ticket", "a"}}).reason ==
        error_reason::app_stopped);
  REQUIRE(s.apply(start_command{}).success);
  check_waits_for(s, wanted.resume);

  ticket_shard older({}, {}, codec::group_level::level_5);
  older.set_phase("a", "open");
  ++older.stamp.origin;
  CHECK(older.apply(wanted.pause).reason == error_reason::app_stopped);
}

}  // namespace troupe::durable::shard_test::restored_pauses
