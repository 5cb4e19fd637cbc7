// Reverse scans, counts and clears of tables.
#include <catch2/catch.hpp>
#include <map>
#include <random>

#include "tests/durable/shard/ticket_app.hpp"

namespace troupe::durable::shard_test {
namespace {

ticket_action putting_rows(int count) {
  return [count](context& c, ticket&) {
    for (int i = 0; i < count; ++i) c.table<int>("t").put(std::to_string(i), i);
  };
}

}  // namespace

TEST_CASE("tables agree with a map under random puts, erases, clears and scans") {
  const auto seed = GENERATE(range(0U, 8U));
  std::mt19937 random(seed);
  ticket_shard s({}, {.tick_rows_max = 16}, codec::group_level::level_2);
  std::map<std::string, int> model;
  s.run("a", putting_rows(200));
  for (int i = 0; i < 200; ++i) model[std::to_string(i)] = i;
  s.level = codec::group_level::level_3;
  for (int entry = 0; entry < 60; ++entry) {
    const auto failure = s.run("a", [&](context& c, ticket&) {
      auto rows = c.table<int>("t");
      for (auto left = random() % 8; left > 0; --left) {
        const auto key = random() % 20 == 0 ? "" : std::to_string(random() % 250);
        const auto choice = random() % 100;
        if (choice < 50) {
          rows.put(key, model[key] = entry);
        } else if (choice < 80) {
          rows.erase(key);
          model.erase(key);
        } else if (choice < 82) {
          rows.clear();
          model.clear();
        } else if (choice < 86) {
          CHECK(rows.count() == model.size());
        } else {
          std::vector<std::pair<std::string, int>> seen;
          rows.scan_reverse(key, [&](std::string_view at, int value) {
            seen.emplace(seen.begin(), at, value);
            return true;
          });
          CHECK(seen ==
                decltype(seen)(model.begin(), key.empty() ? model.end() : model.lower_bound(key)));
        }
      }
    });
    REQUIRE(failure.empty());
    if (entry % 4 == 0) s.tick(0);
  }
  s.drain();
  CHECK(s.rows('t') == model.size());
  s.run("a", [&](context& c, ticket&) { CHECK(c.table<int>("t").count() == model.size()); });
  s.run("a", [](context& c, ticket&) { c.destroy(); });
  s.drain();
  CHECK(s.rows('t') + s.rows('T') + s.rows('g') == 0);
}

TEST_CASE("count and clear touch no rows, and ticks delete the cleared ones") {
  ticket_shard s({}, {.tick_rows_max = 100});
  s.run("a", putting_rows(1000));
  s.run("a", [](context& c, ticket& t) { t.rank = c.table<int>("t").count(); });
  CHECK(decode_value<ticket>(s.inspect("a").state)->rank == 1000);
  CHECK(s.scans == 0);
  s.run("a", [](context& c, ticket&) {
    c.table<int>("other").put("k", 1);
    auto rows = c.table<int>("t");
    int visits = 0;
    rows.scan({}, [&](auto /*key*/, int /*value*/) {
      rows.clear();
      return ++visits > 0;
    });
    CHECK(visits == 1);
    rows.put("5", 1);
  });
  CHECK(s.writes < 10);
  CHECK(s.drain() >= 10);
  CHECK(s.rows('t') == 2);
}

TEST_CASE("a table from level 2 counts correctly if its size stays the same while it is counted") {
  ticket_shard s({}, {}, codec::group_level::level_2);
  const auto row = [](int n) { return "k" + std::to_string(100 + n); };
  s.run("a", [&](context& c, ticket&) {
    for (int n = 1; n <= 33; ++n) c.table<int>("t").put(row(n), n);
  });
  s.level = codec::group_level::level_3;
  s.run("a", [&](context& c, ticket&) { c.table<int>("t").erase(row(33)); });
  s.run("a", [&](context& c, ticket&) {
    c.table<int>("t").erase(row(1));
    c.table<int>("t").put(row(34), 34);
  });
  s.run("a", [](context& c, ticket& t) { t.notes = std::to_string(c.table<int>("t").count()); });
  CHECK(s.notes_of("a") == "32");
}

}  // namespace troupe::durable::shard_test
