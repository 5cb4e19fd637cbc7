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
