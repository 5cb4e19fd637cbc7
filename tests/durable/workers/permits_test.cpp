// The order of permits, and rates.
#include <algorithm>
#include <catch2/catch.hpp>
#include <random>

#include "tests/durable/workers/live_shard.hpp"

namespace troupe::durable::worker_test {
namespace {

std::string limited_step(std::uint32_t number, const std::string& size = R"("max":1)") {
  return step_record(number, "effect", R"(,"limit":{"name":"db",)" + size + '}');
}

std::string offered_step(std::uint32_t number) {
  return limited_step(number) + R"(,{"kind":"attempt","offered":true,"timeout_ms":60000,"step":)" +
         std::to_string(number) + '}';
}

registration_ptr app_of_tenants() {
  auto described = live_app();
  described["actors"]["Flow"]["shard_separator"] = "/";
  return registered(described);
}

/// Completes the first step of each run as it gets its permit, and returns their order.
std::string order_of_permits(live_shard& s, std::vector<std::string> keys) {
  std::string order;
  while (!keys.empty()) {
    const auto next =
        std::ranges::find(keys, "ready", [&](const auto& key) { return s.news(key); });
    REQUIRE(next != keys.end());
    s.append(*next, attempt_record(1) + ',' + result_record(1));
    order += *next + ' ';
    keys.erase(next);
  }
  return order;
}

}  // namespace

TEST_CASE("tenants take turns for permits, after the requests from level 4") {
  live_shard s(app_of_tenants(), 0, {}, codec::group_level::level_4);
  for (const auto* const key : {"a/1", "a/2", "a/3"}) s.start(key, limited_step(1));
  s.level = codec::group_level::level_5;
  for (const auto* const key : {"a/4", "a/5", "a/6", "b/1", "c/1", "c/2"}) {
    s.start(key, limited_step(1));
  }
  for (const auto* const key : {"a/2", "a/5", "b/1"}) {
    REQUIRE(s.apply(control_command{actor_action::erase, {"Flow", key}}).success);
  }
  s.advance(0);
  CHECK(order_of_permits(s, {"a/1", "a/3", "a/4", "a/6", "c/1", "c/2"}) ==
        "a/1 a/3 a/4 c/1 a/6 c/2 ");
  s.advance(0);
  CHECK(count_rows(s, row_kind::table) + count_rows(s, row_kind::permit_waits) == 0);
}

TEST_CASE("a limit without holders is deleted at once, and needs no tick") {
  live_shard s;
  for (const auto* const key : {"a", "b"}) s.start(key, limited_step(1));
  order_of_permits(s, {"a", "b"});
  CHECK(s.status().next_tick_ms > s.stamp.time_ms);
  CHECK(count_rows(s, row_kind::table) + count_rows(s, row_kind::table_type) == 0);
}

TEST_CASE("a step with a free permit begins in the entry that has started it") {
  live_shard s;
  s.start("a", offered_step(1));
  s.append("a", result_record(1) + ',' + offered_step(2));
  CHECK(s.summary.turns.runs.back().queue == attempts_queue);
  CHECK(s.news("a").empty());
  CHECK_FALSE(s.status().has_deliveries());
  const auto replayed = flow_turn(s, "a", "w");
  std::string kinds;
  for (const auto& record : replayed["run"]["records"]) {
    kinds += record["kind"].get<std::string>() + ' ';
  }
  CHECK(kinds == "start step ready attempt result step ready attempt ");
}

TEST_CASE("an offer without a permit is declined, even in a finished run, and keeps its place") {
  live_shard s;
  s.start("a", offered_step(1));
  s.start("b", offered_step(1) + (GENERATE(false, true) ? ',' + end_record("completed") : ""));
  CHECK(s.news("b") == "wait");
  s.append("b", "");
  CHECK(s.news("b") == "(no turn)");
  s.append("a", result_record(1) + ',' + offered_step(2));
  CHECK(s.news("a") == "wait");
  CHECK(s.news("b") == "ready");
}

TEST_CASE("an offer is declined if its permit comes only in a later entry") {
  live_shard s(registered(live_app()), 0, {.entry_handlers_max = 2});
  s.start("a", offered_step(1));
  s.advance(0);
  CHECK(s.news("a") == "wait ready");
}

TEST_CASE("a shard knows how many steps wait for permits, and since when") {
  live_shard s;
  const auto start_ms = s.stamp.time_ms;
  for (const std::string key : {"a", "x", "b", "y", "c"}) {
    s.start(key, limited_step(1, key < "x" ? R"("max":1)" : R"("max":1,"key":"other")"));
    s.advance(10);
  }
  CHECK(s.status().permit_waits == waiting_requests{3, start_ms + 20});
  s.append("a", attempt_record(1) + ',' + result_record(1));
  CHECK(s.status().permit_waits == waiting_requests{2, start_ms + 30});
  REQUIRE(s.apply(control_command{actor_action::erase, {"troupe_limit", "db/other"}}).success);
  CHECK(s.status().permit_waits == waiting_requests{1, start_ms + 40});
}

TEST_CASE("a rate's permit is free one period after its attempt began, even if that still runs") {
  live_shard s;
  for (const auto* const key : {"a", "b"}) {
    s.start(key, limited_step(1, R"("max":1,"per_ms":1000)"));
  }
  s.advance(2000);  // an unused permit does not count yet
  s.append("a", attempt_record(1));
  s.advance(999);
  CHECK(s.news("b") == "(no turn)");
  s.advance(1);
  CHECK(s.news("b") == "ready");
}

TEST_CASE("no period has more attempts than its rate allows, with slow workers and retries") {
  std::mt19937 random(GENERATE(1U, 2U, 3U));
  live_shard s;
  std::vector<std::string> keys;
  for (int i = 0; i < 12; ++i) {
    s.start(keys.emplace_back(std::to_string(i)), limited_step(1, R"("max":3,"per_ms":1000)"));
  }
  std::vector<std::uint64_t> began_ms;
  for (int round = 0; round < 5000 && !keys.empty(); ++round) {
    s.advance(random() % 50 == 0 ? 10'000 : random() % 30);
    const auto key = keys[random() % keys.size()];
    if (!s.news(key).ends_with("ready")) continue;
    const bool fails = random() % 3 == 0;
    s.append(key, attempt_record(1) + ',' +
                      (fails ? R"({"kind":"failure","step":1,"error":"","retry_ms":9})"
                             : result_record(1)));
    began_ms.push_back(s.stamp.time_ms);
    if (!fails) std::erase(keys, key);
  }
  CHECK(keys.empty());
  for (std::size_t i = 3; i < began_ms.size(); ++i) CHECK(began_ms[i] - began_ms[i - 3] >= 1000);
  s.advance(1000);
  CHECK(s.status().actors == 12);
  CHECK(s.status().timers == 0);
}

}  // namespace troupe::durable::worker_test
