#include "groups/requests/wait_table.hpp"

#include <algorithm>
#include <catch2/catch.hpp>
#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "actors/links/memory_budget.hpp"

namespace wait_table_test {
namespace {

using namespace troupe;
using groups::wait_request;
using groups::wait_table;

/// Keeps each wait alive, as its query would.
struct rig {
  explicit rig(std::size_t places, std::size_t of_one_link = 1'000)
      : table({places * wait_table::wait_bytes, of_one_link, of_one_link}) {}

  groups::wait_ptr add(const std::string& label, wait_request wanted) {
    return held.emplace_back(table.add(std::move(wanted), [this, label](const result& r) {
      log += label + ' ' + std::string(r ? r->data.view() : name_of(r.error().code)) + "; ";
    }));
  }
  std::string take_log() { return std::exchange(log, {}); }

  std::string log;
  wait_table table;
  std::vector<groups::wait_ptr> held;
};

response reply_of(const std::string& text) {
  return {raft::bytes(text), {}, {}};
}

TEST_CASE("a lone group has every place for waits, and loses its oldest to another group") {
  rig r(4);
  for (const auto* label : {"a1", "a2", "a3", "a4"}) REQUIRE(r.add(label, {.group = "a"}));
  CHECK_FALSE(r.add("a5", {.group = "a"}));
  CHECK(r.add("b1", {.group = "b"}));
  CHECK(r.add("b2", {.group = "b"}));
  CHECK_FALSE(r.add("b3", {.group = "b"}));
  CHECK(r.take_log() == "a5 overloaded; a1 overloaded; a2 overloaded; b3 overloaded; ");
  CHECK(r.table.count_of("a") == 2);
}

TEST_CASE("an account gains nothing by spreading its waits over many groups") {
  rig r(5);
  for (const auto* label : {"bo1", "bo2"}) REQUIRE(r.add(label, {"bo", "shared"}));
  for (const auto* group : {"x", "y", "z"}) REQUIRE(r.add(group, {"ann", group}));
  CHECK_FALSE(r.add("w", {"ann", "w"}));
  CHECK(r.add("cy", {"cy", "shared"}));
  CHECK(r.take_log() == "w overloaded; z overloaded; ");
}

TEST_CASE("a large query counts by its size, and one that can never fit is too large") {
  rig r(8);
  REQUIRE(r.add("large", {.group = "a", .bytes = 7 * wait_table::wait_bytes}));
  CHECK_FALSE(r.add("huge", {.group = "b", .bytes = 8 * wait_table::wait_bytes}));
  CHECK(r.add("small", {.group = "b"}));
  CHECK(r.take_log() == "huge too_large; large overloaded; ");
}

TEST_CASE("groups share the waits of one connection, which end with it") {
  rig r(100, 2);
  REQUIRE(r.add("a1", {.group = "a", .connection = 1, .id = 1}));
  REQUIRE(r.add("a2", {.group = "a", .connection = 1, .id = 2}));
  CHECK_FALSE(r.add("a3", {.group = "a", .connection = 1, .id = 3}));
  CHECK(r.add("b", {.group = "b", .connection = 1, .id = 2}));
  CHECK(r.add("other", {.group = "a", .connection = 2, .id = 1}));
  CHECK(r.take_log() == "a3 overloaded; a1 overloaded; ");
  r.table.cancel(1, 1);
  r.table.cancel(1, 3);
  CHECK(r.take_log().empty());
  r.table.close(1);
  CHECK(r.take_log() == "a2 read_timed_out; b read_timed_out; ");
  r.table.cancel(2, 1);
  CHECK(r.take_log() == "other read_timed_out; ");
}

TEST_CASE("accounts share the waits that are forwarded to one node") {
  constexpr raft::node_id node{2};
  rig r(100, 2);
  const auto forward = [&](const std::string& label, const std::string& account) {
    return r.add(label, {account, "g"})->forward_to(node).code;
  };
  CHECK(forward("ann1", "ann") == error_code::ok);
  CHECK(forward("ann2", "ann") == error_code::ok);
  CHECK(forward("ann3", "ann") == error_code::overloaded);
  CHECK(r.held.back()->forward_to(raft::node_id{3}).code == error_code::ok);
  CHECK(forward("bo1", "bo") == error_code::ok);
  CHECK(r.take_log() == "ann1 overloaded; ");
  CHECK(forward("cy1", "cy") == error_code::overloaded);
  r.held[1]->returned();
  CHECK(forward("cy2", "cy") == error_code::ok);
  CHECK(r.take_log().empty());
}

TEST_CASE("an ended wait completes once: with its holder's response, its own, or the reason") {
  rig r(10);
  const auto responds = r.add("a", {.if_ended = reply_of("own")});
  responds->on_end([done = responds->finisher()] { done(reply_of("holder")); });
  const auto fails = r.add("b", {.if_ended = reply_of("own")});
  fails->on_end(
      [done = fails->finisher()] { done(raft::unexpected(error{error_code::no_leader, {}, {}})); });
  const auto late = r.add("c", {});
  r.table.drain();
  CHECK(r.take_log() == "a holder; b own; c shutting_down; ");

  bool is_dropped = false;
  late->on_end([&] { is_dropped = true; });
  CHECK(is_dropped);
  late->finisher()(reply_of("late"));
  CHECK_FALSE(r.add("d", {.if_ended = reply_of("own")}));
  CHECK(r.take_log() == "d shutting_down; ");
}

TEST_CASE("waits count as client memory, take at most half of it, and free it if they are lost") {
  const auto memory = std::make_shared<actors::memory_budget>(4 * wait_table::wait_bytes);
  actors::queue_table queues;
  rig r(100);
  r.table.count_in(memory, queues);
  for (const auto* label : {"a", "b", "c"}) r.add(label, {});
  CHECK(r.take_log() == "c overloaded; ");
  CHECK(memory->used_bytes() == 2 * wait_table::wait_bytes);
  r.held[0]->finisher()(reply_of("data"));
  r.held[1].reset();
  CHECK(r.take_log() == "a data; b read_timed_out; ");
  CHECK(memory->used_bytes() == 0);
}

TEST_CASE("whatever others do, a tenant with one wait keeps it, and each wait completes once") {
  constexpr std::size_t places = 64;
  std::mt19937 random(GENERATE(1U, 2U, 3U));
  const std::string quiet_account = GENERATE("", "quiet");
  std::vector<int> completions;
  wait_table table({places * wait_table::wait_bytes, 24, 16});
  std::vector<groups::wait_ptr> held;
  const auto add = [&](wait_request wanted) {
    completions.push_back(0);
    auto count = [&completions, at = completions.size() - 1](const result&) { ++completions[at]; };
    return held.emplace_back(table.add(std::move(wanted), count));
  };
  for (std::uint64_t round = 0; round < 200; ++round) {
    const auto quiet = add({quiet_account, "quiet", 0, 1, round});
    REQUIRE(quiet);
    REQUIRE(quiet->forward_to(raft::node_id{2}).code == error_code::ok);
    for (int step = 0; step < 50; ++step) {
      const auto noisy = add({std::string(random() % 3, 'a'), std::string(1 + (random() % 2), 'g'),
                              random() % 3'000, random() % 4, round + 1});
      if (noisy && random() % 2 == 0) static_cast<void>(noisy->forward_to(raft::node_id{2}));
      if (random() % 40 == 0) table.close(2 + (random() % 2));
    }
    REQUIRE_FALSE(quiet->is_ended());
    quiet->canceller()();
  }
  table.drain();
  CHECK(std::ranges::count(completions, 1) == std::ssize(completions));
}

}  // namespace
}  // namespace wait_table_test
