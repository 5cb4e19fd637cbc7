// A worker app retries or stores the work that it has accepted, and rejects new work at a limit.
#include <catch2/catch.hpp>

#include "tests/durable/workers/worker_shard.hpp"

namespace troupe::durable::worker_test::accepted_work {
namespace {

constexpr const char* rejects = R"([{"reject":"closed"}])";

call_command send_of(const worker_shard& s, const std::string& key) {
  auto call = s.call_of(key, "x");
  call.is_async = true;
  call.caller = "ann";
  return call;
}

/// Returns how many were accepted.
std::size_t send_until_rejected(worker_shard& s, const std::string& key) {
  std::size_t accepted = 0;
  for (; accepted < 100 && s.apply(send_of(s, key)).success; ++accepted) {
    s.finish(s.turn_of(key), rejects);
  }
  return accepted;
}

paused_actors blocked_in(const worker_shard& s) {
  return s.status().backlogs.paused(pause_reason::exception);
}

}  // namespace

TEST_CASE("a send that fails becomes a dead letter, whose retry has the same caller and key") {
  worker_shard s;
  auto send = send_of(s, "a");
  send.idempotency_key = "k";
  s.call(send);
  const auto first = s.turn_of("a");
  CHECK(first["items"][0]["async"] == true);
  s.finish(first, GENERATE(as<std::string>{}, rejects, R"([{"error":"bug"}])", R"([{"value":1}])"));
  CHECK(s.call(send).failure.code != error_code::ok);

  s.advance(std::uint64_t{3} * 86'400'000);  // beyond the key's time to live
  REQUIRE(s.apply(resolve_command{s.dead_letters().at(0).dead_letter_id, true}).success);
  const auto again = s.turn_of("a");
  for (const auto* member : {"kind", "async", "caller", "params", "idempotency_key"}) {
    CHECK(again["items"][0].at(member) == first["items"][0].at(member));
  }
  s.finish(again, R"([{"value":"ok","state":{"lines":["x"]}}])");
  CHECK(s.lines("a").size() == 1);
  CHECK(s.status().dead_letters.bytes + s.status().messages.bytes == 0);
}

TEST_CASE("a failed call leaves no dead letter if its client waits, or below level 8") {
  const bool waits = GENERATE(true, false);
  worker_shard s(registered(described_app()), 0, {},
                 waits ? codec::newest_group_level : codec::group_level::level_7);
  s.call(waits ? s.call_of("a", "x") : send_of(s, "a"));
  const auto turn = s.turn_of("a");
  CHECK_FALSE(turn["items"][0].contains("async"));
  CHECK(turn.contains("retry_errors") == waits);
  s.finish(turn, rejects);
  CHECK(s.dead_letters().empty());
}

TEST_CASE("the sends to one actor cannot use up the shard's space for dead letters") {
  worker_shard s(registered(described_app()), 0,
                 {.dead_letter_bytes_max = 1500, .actor_dead_letter_bytes_max = 500});
  auto accepted = send_until_rejected(s, "a");
  CHECK(s.apply(send_of(s, "a")).code == error_code::overloaded);
  CHECK(s.apply(s.call_of("healthy", "x")).success);

  for (const auto* key : {"b", "c", "d"}) accepted += send_until_rejected(s, key);
  CHECK(s.dead_letters().size() == accepted);
  CHECK(s.apply(s.call_of("healthy", "x")).code == error_code::overloaded);
  CHECK(s.apply(s.call_of("a", "a repair")).success);
  REQUIRE(s.apply(resolve_all_command{}).success);
  CHECK(s.apply(send_of(s, "a")).success);
}

TEST_CASE("an actor whose handler throws is listed with the error, and still gets its turns") {
  worker_shard s;
  s.call(send_of(s, "a"));
  s.call(send_of(s, "a"));
  s.finish(s.turn_of("a"), R"([{"retry_ms":5}])");
  CHECK(blocked_in(s).count == 0);

  s.finish(s.turn_of("a"), R"([{"value":""},{"retry_ms":100,"error":"first"}])");
  const auto since_ms = s.stamp.time_ms;
  s.advance(100);
  s.finish(s.turn_of("a"), R"([{"retry_ms":200,"error":"reset"}])");
  CHECK(s.summary.turns.ended.at(0).retry_ms == 200);
  CHECK(s.summary.handlers.at(0).how == handler_report::result::failed);
  CHECK(blocked_in(s).since_ms == since_ms);
  CHECK(s.read<inspect_reply>(inspect_query{{"Log", "a"}}).pending.at(0).reason.message ==
        "the handler threw: reset");
  CHECK(s.search({.list_from = ""}).listed.size() == 1);  // for a new leader

  s.finish(s.turn_of("a"), GENERATE(as<std::string>{}, R"([{"value":""}])", rejects));
  CHECK(blocked_in(s).count + s.status().backlogs.rows + s.status().messages.bytes == 0);
}

TEST_CASE("going back delivers the earlier version's start message") {
  const auto starting = [](std::uint32_t version) {
    auto described = described_app(version);
    described["starts"] = json::parse(R"([{"type":"Log","key":"a","name":"copy"}])");
    described["starts"][0]["params"]["line"] = std::to_string(version);
    return registered(described);
  };
  const auto one = starting(1);
  const auto two = starting(2);
  worker_shard s(one);
  REQUIRE(s.apply(declare_command{two->encoded_schema}).success);
  const declare_command back{
      two->encoded_schema, {}, activation_request{"", "", true, one->encoded_schema}};
  for (int i = 0; i < 2; ++i) REQUIRE(s.apply(back).success);
  const auto turn = s.turn_of("a");
  std::string lines;
  for (const auto& item : turn["items"]) lines += item["params"]["line"].get<std::string>();
  CHECK(lines == "121");
}

}  // namespace troupe::durable::worker_test::accepted_work
