#include "durable/host/caller_gate.hpp"

#include <algorithm>
#include <catch2/catch.hpp>
#include <deque>
#include <random>
#include <vector>

namespace caller_gate_test {

using namespace troupe;
using namespace troupe::durable;
using namespace std::chrono_literals;

TEST_CASE("callers that keep trying end up with equal shares, and a lone one with everything") {
  constexpr std::size_t places = 300;
  std::mt19937 random(GENERATE(1U, 2U, 3U));
  caller_shares shares;
  std::vector<std::string> holders;
  std::uint64_t now_ms = 0;
  const auto run = [&](const std::vector<std::string>& callers) {
    for (int round = 0; round < 10'000; ++round, ++now_ms) {
      if (!holders.empty() && round % 2 == 0) {
        std::swap(holders[random() % holders.size()], holders.back());
        shares.remove(holders.back());
        holders.pop_back();
      }
      for (const auto& caller : callers) {
        if (!shares.try_add(caller, now_ms)) continue;
        if (holders.size() < places) {
          holders.push_back(caller);
        } else {
          shares.remove(caller);
          shares.make_room_for(caller, now_ms);
        }
      }
    }
  };
  run({"ann"});
  CHECK(shares.held_by("ann") == places);
  run({"ann", "bo", "cy"});  // ann is always the first to see a free place
  for (const auto* const caller : {"ann", "bo", "cy"}) CHECK(shares.held_by(caller) >= 90);
  run({"bo"});
  CHECK(shares.held_by("bo") == places);
}

TEST_CASE("the largest caller gives way at any limit, except that of one actor") {
  const auto gate = std::make_shared<caller_gate>();
  const completion ignore = [](const result&) {};
  for (int i = 0; i < 4; ++i) REQUIRE(gate->admit_call("ann", ignore));
  gate->admit_call("bo", ignore)(raft::unexpected(
      error{error_code::overloaded, "the inbox is full", {}, error_reason::app_busy}));
  CHECK(gate->admit_call("ann", ignore));
  CHECK(is_shared_limit({error_code::overloaded, "more than 9 queries are waiting", {}}));
}

TEST_CASE("a call waits behind one turn of another caller's calls, which keep their order") {
  const auto gate = std::make_shared<caller_gate>();
  std::deque<completion> shard;
  std::vector<std::size_t> order;
  const auto call = [&](const std::string& caller, std::size_t number) {
    gate->send_in_turn(
        {caller, 0}, 1h, [&](auto /*left*/, completion done) { shard.push_back(std::move(done)); },
        [&order, number](const result&) { order.push_back(number); });
  };
  for (std::size_t number = 1; number <= 5'000; ++number) call("ann", number);
  call("bo", 0);
  for (; !shard.empty(); shard.pop_front()) shard.front()(response{});
  REQUIRE(order.size() == 5'001);
  CHECK(order[call_window::size_min] == 0);
  std::erase(order, 0U);
  CHECK(std::ranges::is_sorted(order));
}

TEST_CASE("a window grows with quick calls, and shrinks with slow ones") {
  call_window window;
  for (int i = 0; i < 10'000; ++i) window.note_call(5ms, true);
  CHECK(window.size() > 10'000);
  for (int i = 0; i < 20'000; ++i) window.note_call(static_cast<int>(window.size()) * 5ms, true);
  CHECK((window.size() == 100 || window.size() == 101));
  for (int i = 0; i < 1'000; ++i) window.note_call(5ms, false);
  CHECK(window.size() == call_window::size_min);
}

TEST_CASE("a shard that does not respond holds back no calls to another") {
  const auto gate = std::make_shared<caller_gate>();
  std::size_t sent = 0;
  const auto send = [&](auto /*left*/, const completion& /*done*/) { ++sent; };
  for (int i = 0; i < 100; ++i) gate->send_in_turn({"ann", 0}, 1h, send, [](const result&) {});
  gate->send_in_turn({"ann", 1}, 1h, send, [](const result&) {});
  CHECK(sent == call_window::size_min + 1);
}

TEST_CASE("a call whose time is over before its turn is not sent") {
  auto code = error_code::ok;
  std::make_shared<caller_gate>()->send_in_turn(
      {"ann", 0}, 0ms, [](auto /*left*/, const completion&) { FAIL("it was sent"); },
      [&](const result& r) { code = r.error().code; });
  CHECK(code == error_code::overloaded);
}

}  // namespace caller_gate_test
