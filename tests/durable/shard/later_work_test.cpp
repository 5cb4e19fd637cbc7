// Repeating timers, delayed sends, deadlines, senders and log lines.
#include <catch2/catch.hpp>

#include "durable/shard/queues/schedule.hpp"
#include "tests/durable/shard/ticket_app.hpp"

namespace troupe::durable::shard_test {
namespace {

using namespace std::chrono_literals;

std::uint64_t utc_ms(std::chrono::year_month_day day, std::chrono::minutes time = {}) {
  return static_cast<std::uint64_t>(
      time_point(std::chrono::sys_days(day) + time).time_since_epoch().count());
}

struct two_ticket_shards {
  reply carry(ticket_shard& from, ticket_shard& to) {
    const auto peer = to.status().place.index;
    const auto batch = from.read<batches_reply>(batches_query{{{peer, 0}}}).batches.at(0).command;
    return to.apply_bytes(batch);
  }

  ticket_shard first{{.shard_count = 2}, {}, codec::newest_group_level, 0};
  ticket_shard second{{.shard_count = 2}, {}, codec::newest_group_level, 1};
  const std::string a = ticket_in_shard(0);
  const std::string b = ticket_in_shard(1);
};

}  // namespace

TEST_CASE("a cron expression gives the next matching minute in UTC") {
  const auto friday = utc_ms(2027y / 1 / 1, 3h);
  const auto next = [&](const std::string& text) {
    return next_due_ms("cron " + text, friday, friday).value();
  };
  CHECK(next("* * * * *") == friday + 60'000);
  CHECK(next("0 3 * * *") == utc_ms(2027y / 1 / 2, 3h));
  CHECK(next(" 10-40/15,5\t4 * * *\n") == utc_ms(2027y / 1 / 1, 4h + 5min));
  CHECK(next("7/20 * * * *") == utc_ms(2027y / 1 / 1, 3h + 7min));
  CHECK(next("0 0 * * Mon-WED") == utc_ms(2027y / 1 / 4));
  CHECK(next("0 0 * * 7") == utc_ms(2027y / 1 / 3));
  CHECK(next("0 0 * * sat-sun") == utc_ms(2027y / 1 / 2));
  CHECK(next("0 0 29 feb *") == utc_ms(2028y / 2 / 29));
  CHECK(next("0 0 13 * fri") == utc_ms(2027y / 1 / 8));    // either day
  CHECK(next("0 0 */2 * fri") == utc_ms(2027y / 1 / 15));  // both
}

TEST_CASE("the other forms of a crontab are rewritten, and nothing else is") {
  for (const auto& [given, plain] : {std::pair{"@daily", "0 0 * * *"},
                                     {" @Hourly\n", "0 * * * *"},
                                     {"*/60 */24 * * *", "0 0 * * *"},
                                     {"5-50/90,7 * */45 */13 */8", "5,7 * */31 */12 */7"}}) {
    CHECK(plain_cron(given) == plain);
  }
  for (const std::string same :
       {"", " ", "@reboot", " 10-40/15,5\t4 * * *\n", "*/59 1, * * * x", "9-2/60 * * * *", ","}) {
    CHECK(plain_cron(same) == same);
  }
}

TEST_CASE("a bad schedule fails the handler and names its field") {
  ticket_shard s;
  const auto failure = [&](auto schedule) {
    return s.run("a",
                 [=](context& c, ticket&) { c.set_repeating_timer("t", schedule, perform{}); });
  };
  for (const auto& [text, named] : {std::pair{"60 * * * *", "minute '60'"},
                                    {"* 5-2 * * *", "hour '5-2'"},
                                    {"* * 1, * *", "day of the month ''"},
                                    {"* * * */0 *", "month '*/0'"},
                                    {"* * * * monday", "day of the week 'monday'"},
                                    {"0 0 30 2 *", "day of the month is in none"},
                                    {"* * * * * *", "five fields"},
                                    {"", "five fields"}}) {
    CHECK_THAT(failure(text), Catch::Contains(named));
  }
  CHECK_THAT(failure(0s), Catch::Contains("interval"));
  CHECK_THAT(failure(-1s), Catch::Contains("interval"));
  CHECK(s.status().timers == 0);
  CHECK(failure(std::chrono::hours::max()).empty());
}

TEST_CASE("a repeating timer survives failures, does not drift and runs once after an outage") {
  ticket_shard s;
  const auto job = doing([](context& c, ticket& t) {
    if (t.phase == "broken") c.set_repeating_timer("t", 0s, perform{});  // a final failure
    if (t.phase == "last") c.cancel_timer("t");
    t.notes += "x";
  });
  s.run("a", [=](context& c, ticket&) { c.set_repeating_timer("t", 1s, job); });
  s.pass(1300);
  CHECK(s.inspect("a").pending.at(0).time_ms == start_ms + 2000);
  CHECK(s.inspect("a").pending.at(0).schedule == "every 1000 ms");
  s.set_phase("a", "broken");
  s.pass(1000);
  s.set_phase("a", "new");
  s.stamp.time_ms += 1000;
  auto skipped = encode(tick_command{});
  set_stamp(skipped, s.stamp);
  REQUIRE(s.apply_bytes(skipped_mark + skipped).success);
  CHECK(s.dead_letters().size() == 2);
  s.pass(100'000);
  CHECK(s.notes_of("a") == "xx");

  s.control(actor_action::pause, "a");
  for (int i = 0; i < 3; ++i) s.pass(1000);
  s.control(actor_action::purge, "a");
  for (int i = 0; i < 3; ++i) s.pass(1000);
  s.control(actor_action::resume, "a");
  s.drain();
  CHECK(s.notes_of("a") == "xxx");
  s.set_phase("a", "last");
  s.pass(700);
  CHECK(s.notes_of("a") == "xxxx");
  CHECK(s.rows('w') + s.rows('d') + s.status().timers == 0);
}

TEST_CASE("a delayed send reaches another shard once, even if its sender is destroyed") {
  two_ticket_shards s;
  const auto note_sender =
      doing([](context& c, ticket& t) { t.notes += c.sender()->type + "/" + c.sender()->key; });
  s.first.run(s.a, [&](context& c, ticket&) {
    CHECK_FALSE(c.sender());
    c.send_after<ticket>(s.b, 5s, note_sender);
    c.destroy();
  });
  s.first.pass(4999);
  CHECK(s.first.status().outgoing.count == 0);
  CHECK(s.first.inspect(s.a).pending.size() == 1);
  s.first.pass(1);
  s.carry(s.first, s.second);
  s.carry(s.first, s.second);
  CHECK(s.second.notes_of(s.b) == "ticket/" + s.a);
  CHECK(s.first.rows('D') + s.first.rows('d') + s.first.status().timers == 0);
}

TEST_CASE("delayed sends count against their sender's limit until they are due") {
  ticket_shard s({}, {.message_bytes_soft = 50});
  const ticket_action later = [](context& c, ticket&) {
    c.send_after<ticket>("b", 1s, noting("x"));
  };
  s.run("a", later);
  CHECK_THROWS_WITH(s.run("a", later), Catch::Contains("unhandled messages"));
  s.pass(1000);
  CHECK(s.notes_of("b") == "x");
  CHECK(s.rows('b') == 0);
}

TEST_CASE("a request with a deadline gets exactly one response") {
  two_ticket_shards s;
  s.first.run(s.a, [&](context& c, ticket&) { c.request<ticket>(s.b, noting("x"), 5s); });
  s.carry(s.first, s.second);
  std::string expected = "ok from " + s.b + ";";
  SECTION("in time") {
    s.carry(s.second, s.first);
  }
  SECTION("late") {
    s.first.pass(5000);
    s.carry(s.second, s.first);
    expected = "outcome_unknown from " + s.b + ";";
  }
  SECTION("in time, while the requester is paused") {
    s.first.control(actor_action::pause, s.a);
    s.carry(s.second, s.first);
    s.first.pass(5000);
    s.first.control(actor_action::resume, s.a);
  }
  SECTION("to a requester that is deleted") {
    s.first.control(actor_action::pause, s.a);
    s.first.pass(5000);
    s.carry(s.second, s.first);
    s.first.control(actor_action::erase, s.a);
    expected = "";
  }
  s.first.pass(10'000);
  CHECK(s.first.notes_of(s.a) == expected);
  CHECK(s.first.rows('D') + s.first.rows('d') + s.first.status().timers == 0);
  CHECK(s.first.inspect(s.a).backlog.value_or(backlog{}).awaited == 0);
}

TEST_CASE("below level 3 the new operations name finish-upgrade and change nothing") {
  ticket_shard s({}, {}, codec::group_level::level_2);
  for (const auto& action : std::vector<ticket_action>{
           [](context& c, ticket&) { c.set_repeating_timer("t", 1s, perform{}); },
           [](context& c, ticket&) { c.send_after<ticket>("b", 1s, perform{}); },
           [](context& c, ticket&) { c.request<ticket>("b", perform{}, 1s); },
           [](context& c, ticket& t) { t.rank = c.table<int>("t").count(); },
           [](context& c, ticket&) { c.table<int>("t").clear(); }}) {
    CHECK_THAT(s.run("a", action), Catch::Contains("troupectl finish-upgrade"));
  }
  CHECK(s.rows('a') + s.rows('w') + s.rows('D') + s.rows('o') == 0);

  // An older replica would not mark the response.
  two_ticket_shards mixed;
  ticket_shard behind({.shard_count = 2}, {}, codec::group_level::level_2, 1);
  mixed.first.run(mixed.a, [&](context& c, ticket&) { c.request<ticket>(mixed.b, perform{}, 1s); });
  CHECK(mixed.carry(mixed.first, behind).code == error_code::no_leader);
}

TEST_CASE("log lines are escaped, bounded and reported even if the handler fails") {
  ticket_shard s;
  s.run("a", [](context& c, ticket&) {
    c.log("caf\xc3\xa9\n\x1b[2J\\ \xff\xe2\x80\xae");
    for (int i = 0; i < 200; ++i) c.log(std::string(5000, 'x'));
    throw std::runtime_error("no");
  });
  const auto& lines = s.summary.handlers.at(0).log;
  CHECK(lines.at(0) == "caf\xc3\xa9\\n\\x1b[2J\\\\ \\xff\\xe2\\x80\\xae");
  CHECK(lines.at(1) == std::string(1024, 'x') + "...");
  CHECK(lines.size() == 101);
}

TEST_CASE("each handler of an entry is reported with its own time") {
  static std::uint64_t now_ms = 5;
  ticket_shard s;
  s.processor->set_handler_clock([] { return now_ms; });
  s.run("a", [](context& c, ticket&) {
    now_ms += 7;
    c.send<ticket>("b", doing([](context&, ticket&) { now_ms += 300; }));
  });
  CHECK(s.summary.handlers.at(0).elapsed_ms == 7);
  CHECK(s.summary.handlers.at(1).elapsed_ms == 300);
}

}  // namespace troupe::durable::shard_test
