#include "durable/host/waiting_polls.hpp"

#include <algorithm>
#include <catch2/catch.hpp>
#include <deque>
#include <utility>
#include <vector>

namespace waiting_polls_test {

using namespace troupe;
using namespace troupe::durable;

/// Polls of actors of the type "t", against a shard whose replies the test gives.
struct rig {
  std::function<void()> add(const std::string& key, std::uint32_t wait_ms = 5'000,
                            std::uint64_t timeout_ms = 100'000) {
    return polls->add({.actor = {"t", key}, .wait_ms = wait_ms}, timeout_ms, 1,
                      [this](result r) { completed.push_back(std::move(r)); });
  }
  /// Returns the query that it has replied to.
  poll_query reply(const poll_reply& with = {.cursor = {1, 2, 3}}) {
    REQUIRE_FALSE(queries.empty());
    auto [query, done] = std::move(queries.front());
    queries.pop_front();
    done(response{raft::bytes(encode_reply(with)), {}, {}});
    return query;
  }
  void change(const std::string& key) const {
    polls->committed({.handlers = {{.actor = {"t", key}, .has_changed = true}}});
  }

  std::deque<std::pair<poll_query, completion>> queries;
  std::vector<result> completed;
  consistency last_level = consistency::linearizable;
  int wakes = 0;
  std::shared_ptr<waiting_polls> polls = std::make_shared<waiting_polls>(
      [this](const raft::bytes& request, const query_options& options, completion done) {
        last_level = options.consistency;
        queries.emplace_back(std::get<poll_query>(*decode_query(request.view())), std::move(done));
      },
      [this] { ++wakes; });
};

TEST_CASE("after the loss of the leader, one query that finds none ends the polls in the queue") {
  constexpr auto count = waiting_polls::queries_max + 10;
  rig r;
  for (std::size_t i = 0; i < count; ++i) {
    r.add(std::to_string(i));
    r.reply();
  }
  r.polls->repeat_all();
  r.polls->run(2);
  REQUIRE(r.queries.size() == waiting_polls::queries_max);
  r.reply();
  CHECK(r.completed.empty());

  for (const auto& [query, done] : std::exchange(r.queries, {})) {
    done(raft::unexpected(error{error_code::no_leader, {}, {}}));
  }
  CHECK(r.completed.size() == count - 1);
  for (const auto& outcome : r.completed) CHECK(outcome.error().code == error_code::no_leader);
  CHECK(r.polls->size() == 1);
  CHECK(r.polls->run(3) == 5'001);
}

TEST_CASE("a poll repeats its query from the last cursor when its own actor changes") {
  rig r;
  r.add("a");
  CHECK(r.reply().wait_ms == 0);
  r.change("b");
  CHECK(r.polls->run(2) == 5'001);
  CHECK(r.queries.empty());

  r.wakes = 0;
  r.change("a");
  CHECK(r.wakes == 1);
  r.polls->run(3);
  CHECK(r.completed.empty());
  CHECK(r.reply({.events = {{"e", {}}}}).after == event_cursor{1, 2, 3});
  CHECK(r.completed.size() == 1);
  CHECK(r.polls->size() == 0);
}

TEST_CASE("a poll that starts after a restore returns no event of the discarded history") {
  const poll_reply restored{.cursor = {1, 2, 3}};
  const poll_reply discarded{.events = {{"e", {1, 2, 4}}}, .cursor = {1, 2, 4}};
  rig r;
  r.add("a");
  r.reply(restored);  // from another replica
  r.change("a");      // this one still applies the old log
  r.polls->run(2);
  r.reply(r.last_level == consistency::local ? discarded : restored);
  CHECK(r.completed.empty());
}

TEST_CASE("a change without an event wakes only a poll of the revision") {
  rig r;
  r.add("a");
  r.reply();
  r.polls->add({.actor = {"t", "b"}, .revision = 0, .wait_ms = 5'000}, 100'000, 1,
               [](const auto&) {});
  r.reply();
  for (const auto* key : {"a", "b"}) {
    r.polls->committed(
        {.handlers = {{.actor = {"t", key}, .has_changed = true, .is_quiet = true}}});
  }
  r.polls->run(2);
  REQUIRE(r.queries.size() == 1);
  CHECK(r.queries.front().first.actor.key == "b");
}

TEST_CASE("polls with the same query share one, but none that was sent before they came") {
  rig r;
  r.add("a");
  r.add("a");
  CHECK(r.wakes == 1);
  r.polls->run(1);
  REQUIRE(r.queries.size() == 2);
  const bool is_same = GENERATE(true, false);
  r.reply({.cursor = {1, 2, 3}});
  r.reply({.cursor = {1, 2, is_same ? 3U : 4U}});
  r.change("a");
  r.polls->run(2);
  REQUIRE(r.queries.size() == (is_same ? 1 : 2));
  r.reply({.events = {{"e", {}}}});
  CHECK(r.completed.size() == (is_same ? 2 : 1));
}

TEST_CASE("a change completes the polls of an actor in the order of their arrival") {
  constexpr std::size_t count = 100;
  rig r;
  const auto reply_to_all = [&r](const poll_reply& with) {
    r.polls->run(2);
    while (!r.queries.empty()) r.reply(with);
  };
  // The later rounds reuse freed memory, so the addresses of their polls do not rise.
  for (int round = 0; round < 3; ++round) {
    std::vector<std::size_t> order;
    for (std::size_t i = 0; i < count; ++i) {
      r.polls->add({.actor = {"t", "a"}, .wait_ms = 5'000}, 100'000, 1,
                   [&order, i](const result&) { order.push_back(i); });
    }
    reply_to_all({.cursor = {1, 2, 3}});
    r.change("a");
    reply_to_all({.events = {{"e", {}}}});
    REQUIRE(order.size() == count);
    CHECK(std::ranges::is_sorted(order));
  }
}

TEST_CASE("a poll does not miss a change while its query is in flight") {
  rig r;
  r.add("a");
  r.change("a");
  r.reply();
  CHECK(r.wakes == 1);
  r.polls->run(2);
  CHECK(r.queries.size() == 1);
}

TEST_CASE("a changed key wakes the polls of that key and of its prefixes") {
  const std::vector<actor_address> watched{{"key", "ab"},     {"key", "abc"},    {"prefix", ""},
                                           {"prefix", "a"},   {"prefix", "aa"},  {"prefix", "abb"},
                                           {"prefix", "abc"}, {"prefix", "abcd"}};
  std::vector<actor_address> asked;
  const auto polls = std::make_shared<waiting_polls>(
      [&](const raft::bytes& request, const query_options&, const completion& done) {
        asked.push_back(std::get<poll_query>(*decode_query(request.view())).actor);
        done(response{raft::bytes(encode_reply(poll_reply{})), {}, {}});
      },
      [] {});
  for (const auto& one : watched) {
    polls->add({.actor = one, .wait_ms = 5'000}, 9'000, 1, [](const result&) {});
  }
  asked.clear();
  polls->keys_changed({"abc"}, {});
  polls->run(2);
  std::sort(asked.begin(), asked.end());
  CHECK(asked == std::vector{watched[1], watched[2], watched[3], watched[6]});
}

TEST_CASE("a poll of a key skips the events of other keys, but none of its own") {
  rig r;
  r.polls->add({.actor = {"key", "a"}, .wait_ms = 5'000}, 9'000, 1, [](const result&) {});
  r.reply();
  r.polls->keys_changed({"b"}, {1, 2, 10});
  r.polls->keys_changed({"a"}, {1, 2, 11});
  r.polls->keys_changed({"b"}, {1, 2, 12});
  r.polls->run(2);
  r.polls->keys_changed({"a"}, {1, 2, 13});
  CHECK(r.reply({.cursor = {1, 2, 12}}).after == event_cursor{1, 2, 10});
  r.polls->run(3);
  CHECK(r.reply({.cursor = {1, 2, 13}}).after == event_cursor{1, 2, 12});
  r.polls->keys_changed({"b"}, {1, 2, 20});
  r.polls->run(5'001);
  CHECK(r.reply().after == event_cursor{1, 2, 20});
}

TEST_CASE("every poll repeats its query after the state was reloaded") {
  rig r;
  r.add("a");
  r.add("b");
  r.reply();
  r.reply();
  r.polls->committed({.is_reloaded = true});
  r.polls->run(2);
  CHECK(r.queries.size() == 2);
}

TEST_CASE("a poll ends with a last query, before its timeout and within the longest wait") {
  const auto [wait_ms, timeout_ms, end_ms] =
      GENERATE(Catch::Generators::table<std::uint32_t, std::uint64_t, std::uint64_t>(
          {{5'000, 100'000, 5'001}, {5'000, 3'000, 2'001}, {900'000, 900'000, 60'001}}));
  rig r;
  r.add("a", wait_ms, timeout_ms);
  r.reply();
  CHECK(r.polls->run(end_ms - 1) == end_ms);
  CHECK(r.polls->run(end_ms) == never_ms);
  r.reply();
  CHECK(r.completed.size() == 1);
}

TEST_CASE("a release completes the polls that wait, and fails those in flight") {
  rig r;
  for (const auto* key : {"waits", "in flight"}) r.add(key);
  r.reply();
  r.polls->release();
  REQUIRE(r.completed.size() == 1);
  CHECK(decode_reply<poll_reply>(r.completed[0]->data.view())->cursor == event_cursor{1, 2, 3});
  r.reply();
  REQUIRE(r.completed.size() == 2);
  CHECK(r.completed[1].error().code == error_code::shutting_down);
  CHECK(r.polls->size() == 0);
}

TEST_CASE("polls beyond the queries in flight wait in order, and end without an update when late") {
  constexpr auto in_flight = waiting_polls::queries_max;
  rig r;
  r.polls = std::make_shared<waiting_polls>(
      [&r](const raft::bytes& request, const query_options&, completion done) {
        r.queries.emplace_back(std::get<poll_query>(*decode_query(request.view())),
                               std::move(done));
      },
      [&r] { ++r.wakes; });
  for (std::size_t i = 0; i < in_flight + 3; ++i) {
    r.polls->add({.actor = {"t", std::to_string(i)}, .after = {{1, 2, 3}}, .wait_ms = 5'000}, 7'000,
                 1, [&r](result outcome) { r.completed.push_back(std::move(outcome)); });
  }
  CHECK(r.polls->run(2) == never_ms);
  CHECK(r.queries.size() == in_flight);

  r.reply({.events = {{"e", {}}}});
  CHECK(r.wakes == 1);
  r.polls->run(3);
  CHECK(r.queries.size() == in_flight);
  CHECK(r.queries.back().first.actor.key == std::to_string(in_flight));

  r.reply({.events = {{"e", {}}}});
  r.polls->run(6'900);
  REQUIRE(r.completed.size() == 4);
  CHECK(decode_reply<poll_reply>(r.completed[3]->data.view())->cursor == event_cursor{1, 2, 3});
  CHECK(r.polls->size() == in_flight - 1);
}

TEST_CASE("a cancelled poll completes once and frees its place") {
  rig r;
  const auto cancel_waiting = r.add("a");
  const auto cancel_in_flight = r.add("b");
  r.reply();
  cancel_waiting();
  cancel_waiting();
  cancel_in_flight();
  REQUIRE(r.completed.size() == 1);
  CHECK(r.polls->size() == 1);
  r.reply();
  cancel_in_flight();
  REQUIRE(r.completed.size() == 2);
  for (const auto& outcome : r.completed) CHECK(outcome.has_value());
  CHECK(r.polls->size() == 0);
  CHECK(r.polls->run(2) == never_ms);
}

}  // namespace waiting_polls_test
