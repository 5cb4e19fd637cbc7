// Locks: acquisition, expiry and release.
#include "nacos/state/locks/locks.hpp"

#include <catch2/catch.hpp>

#include "tests/processors/applied_group.hpp"

namespace locks_test {

using namespace troupe;
using namespace troupe::processors;
using test::hex;

namespace {

const locks::holder alice{"a-1", "10.0.0.1"};
const locks::holder bob{"b-1", "10.0.0.2"};

struct rig {
  test::applied_group<lock_table> group;
  std::uint64_t now_ms = 1'000'000;
  std::uint64_t requests = 0;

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
