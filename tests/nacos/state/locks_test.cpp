// Locks: acquisition, expiry and release.
#include "nacos/state/locks/locks.hpp"

#include <catch2/catch.hpp>

#include "codec/applied_level.hpp"
#include "tests/processors/applied_group.hpp"

namespace locks_test {

using namespace troupe;
using namespace troupe::processors;
using locks::owned_action;
using test::hex;

namespace {

const locks::holder alice{"a-1", "10.0.0.1"};
const locks::holder bob{"b-1", "10.0.0.2"};

struct rig {
  test::applied_group<lock_table> group;
  std::uint64_t now_ms = 1'000'000;
  std::uint64_t requests = 0;
  locks::owned_name name{"l", true};

  explicit rig(std::uint64_t locks_max = 100) : group(locks_max) {}

  stamp next() { return {now_ms, ++requests, raft::node_id{1}}; }
  template <class Command>
  locks::reply send(const Command& c) {
    const auto r = group.apply(locks::encode(c));
    REQUIRE(r.success);
    return locks::decode_reply(r.data).value();
  }
  locks::reply take(std::string_view name, const locks::holder& by, std::uint64_t held_ms = 1'000) {
    return send(locks::acquire{name, by, held_ms, next()});
  }
  bool free(std::string_view name, const locks::holder& by) {
    return send(locks::release{name, by, next()}).done;
  }
  locks::owned_reply owned(owned_action action, std::string_view owner, std::uint64_t wait_ms = 0) {
    const auto r = group.apply(
        locks::encode(locks::owned_command{action, name, owner, 1'000, wait_ms, next()}));
    REQUIRE(r.success);
    return locks::decode_owned_reply(r.data).value();
  }
  /// "anyone", the owner for which the lock is reserved, or empty.
  [[nodiscard]] std::string available_to() const {
    const auto r = group.ask(locks::encode(locks::availability_query{now_ms, {name}}));
    const auto found = locks::decode_availability(r.data).value().locks.at(0);
    return std::string(found.is_free ? "anyone" : found.reserved_for);
  }
};

}  // namespace

TEST_CASE("a lock has one holder until it is released") {
  rig r;
  CHECK(r.take("l", alice).done);
  CHECK_FALSE(r.take("l", bob).done);
  CHECK_FALSE(r.take("l", alice).done);
  CHECK(r.take("other", bob).done);
  CHECK(r.free("l", alice));
  CHECK_FALSE(r.free("l", alice));
  CHECK(r.take("l", bob).done);
}

TEST_CASE("an expired lock is free") {
  rig r;
  r.take("l", alice, 500);
  r.now_ms += 499;
  CHECK_FALSE(r.take("l", bob).done);
  r.now_ms += 1;
  CHECK_FALSE(r.free("l", alice));
  CHECK(r.take("l", bob).done);
}

TEST_CASE("a fence is the index of its entry, so an earlier state does not repeat it") {
  const auto fence_at = [](std::uint64_t index, codec::group_level level) {
    persistence::memory_state state;
    const auto write = state.begin();
    const locks::acquire wanted{"l", alice, 1'000, {1'000'000, 1, raft::node_id{1}}};
    command entry{raft::log_index{index}, raft::term{1}, raft::bytes(locks::encode(wanted))};
    const codec::applying_at applying(level);
    return locks::decode_reply(lock_table().apply(entry, *write).data).value().fence;
  };
  CHECK(fence_at(5'000'000, codec::group_level::level_8) == 5'000'000);
  CHECK(fence_at(5'000'000, codec::group_level::level_7) == 1);
}

TEST_CASE("an expired holder cannot release the new holder's lock and has a smaller fence") {
  rig r;
  const auto first = r.take("l", alice, 500);
  r.now_ms += 500;
  const auto second = r.take("l", bob);
  CHECK(second.fence > first.fence);
  CHECK_FALSE(r.free("l", alice));
  CHECK_FALSE(r.take("l", alice).done);
}

TEST_CASE("a client that reconnects can release its lock") {
  rig r;
  r.take("l", alice);
  CHECK(r.free("l", {"a-2", "10.0.0.1"}));
}

TEST_CASE("a duplicate request acquires a lock once and gets the same reply") {
  rig r;
  const locks::acquire c{"l", alice, 1'000, r.next()};
  const auto taken = r.send(c);
  CHECK(taken.done);
  CHECK(r.send(c) == taken);
}

TEST_CASE("the number of held locks is limited, and expired locks leave no records") {
  rig r(3);
  for (const auto* name : {"a", "b", "c"}) CHECK(r.take(name, alice).done);
  CHECK_FALSE(r.take("d", alice).done);
  r.now_ms += 1'000;
  CHECK(r.take("d", alice).done);
  CHECK(r.free("d", alice));
  std::string left;
  for (const auto& [key, value] : r.group.keys()) {
    if (key[0] != 'r') left += key;
  }
  CHECK(left == "c");
}

TEST_CASE("only the holder renews a lock, and only before it expires") {
  rig r;
  const auto renew = [&](const locks::holder& by) {
    return r.send(locks::renew{{"l", by, 1'000, r.next()}}).done;
  };
  r.take("l", alice);
  r.owned(owned_action::acquire, "a");
  for (int round = 0; round < 2; ++round) {
    r.now_ms += 999;
    CHECK_FALSE(renew(bob));
    CHECK_FALSE(r.owned(owned_action::renew, "b").done);
    CHECK(renew(alice));
    CHECK(r.owned(owned_action::renew, "a").done);
  }
  r.now_ms += 1'000;
  CHECK_FALSE(renew(alice));
  CHECK_FALSE(r.owned(owned_action::renew, "a").done);
}

TEST_CASE("a reentrant lock is free after as many releases as acquisitions") {
  rig r;
  CHECK(r.owned(owned_action::acquire, "a") == locks::owned_reply{true, 1, 1, 0});
  CHECK(r.owned(owned_action::acquire, "a") == locks::owned_reply{true, 1, 2, 0});
  CHECK_FALSE(r.owned(owned_action::release, "b").done);
  CHECK(r.owned(owned_action::release, "a").holds == 1);
  CHECK_FALSE(r.owned(owned_action::acquire, "b").done);
  CHECK(r.owned(owned_action::release, "a").done);
  const auto taken = r.owned(owned_action::acquire, "b");
  CHECK(taken == locks::owned_reply{true, r.group.last(), 1, 0});
  r.name.is_reentrant = false;
  CHECK(r.owned(owned_action::acquire, "a").done);
  CHECK_FALSE(r.owned(owned_action::acquire, "a").done);
}

TEST_CASE("waiting owners get a lock in order, unless they cancel or time out") {
  rig r;
  int handovers = 0;
  r.group.processor().observe([&] { ++handovers; });
  r.owned(owned_action::acquire, "a");
  r.owned(owned_action::acquire, "impatient", 10);
  for (const auto* owner : {"b", "c", "d", "e"}) r.owned(owned_action::acquire, owner, 9'000);
  r.now_ms += 10;
  CHECK(r.owned(owned_action::acquire, "c", 9'000).position == 2);
  r.owned(owned_action::cancel_wait, "b");
  CHECK(r.available_to().empty());
  r.owned(owned_action::release, "a");
  CHECK(r.available_to() == "c");
  CHECK(handovers == 1);
  CHECK_FALSE(r.owned(owned_action::acquire, "a").done);
  CHECK_FALSE(r.owned(owned_action::release, "c").done);
  r.owned(owned_action::cancel_wait, "c");
  CHECK(r.owned(owned_action::acquire, "d").done);
  r.owned(owned_action::release, "d");
  CHECK(r.available_to() == "e");
}

TEST_CASE("dead waiters delay a lock by one reservation, and the queue is limited") {
  rig r;
  r.owned(owned_action::acquire, "a");
  for (std::uint32_t i = 1; i <= 257; ++i) {
    REQUIRE(r.owned(owned_action::acquire, std::to_string(i), 9'000).position == i % 257);
  }
  r.owned(owned_action::release, "a");
  r.now_ms += 1'999;
  CHECK(r.available_to() == "1");
  r.now_ms += 1;
  CHECK(r.available_to() == "anyone");
  CHECK(r.owned(owned_action::acquire, "b").done);
  r.owned(owned_action::release, "b");
  CHECK(r.available_to() == "anyone");
}

TEST_CASE("owned locks count towards the limit") {
  rig r(1);
  r.owned(owned_action::acquire, "a");
  CHECK_FALSE(r.take("plain", alice).done);
  r.now_ms += 1'000;
  CHECK(r.take("plain", alice).done);
  CHECK_FALSE(r.owned(owned_action::acquire, "a").done);
}

TEST_CASE("the bytes of renewals and owned locks do not change") {
  const stamp s{1, 2, raft::node_id{3}};
  CHECK(hex(locks::encode(locks::renew{{"a", {"c", "1"}, 5, s}})) ==
        "98010103a161a163a1310593010203");
  const locks::owned_command c{owned_action::renew, {"a", true}, "o", 5, 6, s};
  CHECK(hex(locks::encode(c)) == "9a01010402a161c3a16f050693010203");
  CHECK(hex(locks::encode(locks::owned_reply{true, 7, 2, 0})) == "97010304c3070200");
  CHECK(hex(locks::encode(locks::availability_query{1, {c.lock}})) == "95010205019192a161c3");
  CHECK(hex(locks::encode(locks::availability_reply{{{false, "o"}}})) == "940103059192c2a16f");
  rig r;
  r.now_ms = 1;
  r.owned(owned_action::acquire, "a");
  r.owned(owned_action::acquire, "b", 4);
  CHECK(hex(r.group.keys().at(std::string("l\0rl", 4))) ==
        "00000000000003e9960104a16101019192a16205");
}

TEST_CASE("the log bytes of lock commands do not change") {
  const stamp s{1, 2, raft::node_id{3}};
  const locks::holder by{"c", "1"};
  CHECK(hex(locks::encode(locks::acquire{"a", by, 5, s})) == "98010101a161a163a1310593010203");
  CHECK(hex(locks::encode(locks::release{"a", by, s})) == "97010102a161a163a13193010203");
  CHECK(hex(locks::encode(locks::reply{true, 7})) == "95010301c307");
  rig r;
  CHECK(r.group.apply(locks::encode(locks::acquire{"a", by, 0, s})).error ==
        "locks: held_ms: is 0");
  CHECK_FALSE(r.group.apply("x").success);
}

}  // namespace locks_test
