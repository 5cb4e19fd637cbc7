// held_writes: overwritten values are freed, while open views and the byte count stay right.
#include "persistence/database/held_writes.hpp"

#include <catch2/catch.hpp>
#include <cstdint>
#include <string>

namespace troupe::persistence::held_writes_test {
namespace {

struct counted_writes {
  held_writes held;
  std::uint64_t bytes = 0;

  void commit(const std::string& key, const std::string& value) {
    change_log batch;
    batch.put("", key, value);
    bytes -= held.drop_overwritten();
    bytes += held.add(batch);
  }
};

std::string value_in(const changes_seen& seen, const std::string& key) {
  const auto found = seen.log->find(key, seen.count);
  return found ? std::string(found->value()) : "absent";
}

std::string large(int version) {
  return std::to_string(version) + std::string(100'000, 'v');
}

TEST_CASE("held writes: large values that are overwritten stop counting, in every round") {
  counted_writes w;
  for (const int keys : {100, 2}) {
    for (int version = 0; version < 1000; ++version) {
      w.commit(std::to_string(version % keys), large(version));
      REQUIRE(w.bytes < 130'000U * keys + 1'200'000);
    }
    CHECK(w.held.begin_writing()->newest().size() == static_cast<std::size_t>(keys));
    CHECK(w.held.end_writing() == w.bytes);
    w.bytes = 0;
  }
}

TEST_CASE("held writes: a value of the same size takes no more memory, unless a view is open") {
  counted_writes w;
  w.commit("key", "1000");
  const auto bytes = w.bytes;
  for (int version = 1001; version < 2000; ++version) w.commit("key", std::to_string(version));
  CHECK(w.bytes == bytes);

  const auto before = w.held.seen();
  w.commit("key", "2000");
  CHECK(value_in(before.front(), "key") == "1999");
  CHECK(value_in(w.held.seen().front(), "key") == "2000");
  CHECK(w.held.begin_writing()->newest().size() == 1);
  w.commit("key", "2001");
  CHECK(value_in(w.held.seen().back(), "key") == "2000");
  CHECK(w.held.end_writing() + w.held.bytes() == w.bytes);
}

TEST_CASE("held writes: a view keeps a value whose buffer a later log shares") {
  counted_writes w;
  w.commit("key", "old");
  const auto before = w.held.seen();
  for (int version = 0; version < 100; ++version) w.commit("large", large(version));
  REQUIRE(w.held.seen().front().log != before.front().log);
  w.commit("key", "new");
  CHECK(value_in(before.front(), "key") == "old");
  CHECK(value_in(w.held.seen().front(), "key") == "new");
}

TEST_CASE("held writes: a view keeps a value that is overwritten and freed after it was opened") {
  counted_writes w;
  w.commit("key", large(0));
  const auto before = w.held.seen();
  for (int version = 1; version <= 100; ++version) {
    w.commit("key", large(version));
    REQUIRE(value_in(w.held.seen().front(), "key") == large(version));
  }
  w.commit("other", "1");
  CHECK(w.bytes < 2'000'000);
  CHECK(value_in(before.front(), "key") == large(0));
  CHECK(value_in(before.front(), "other") == "absent");
}

}  // namespace
}  // namespace troupe::persistence::held_writes_test
