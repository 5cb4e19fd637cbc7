// written_logs: which logs stay in memory after a write-back, and which of them a reader sees.
#include "persistence/database/written_logs.hpp"

#include <catch2/catch.hpp>
#include <memory>
#include <string>

#include "persistence/database/held_writes.hpp"

namespace troupe::persistence::written_logs_test {
namespace {

constexpr written_logs::time_point start;

/// Commits one change and writes it back.
std::shared_ptr<const change_log> write_back_one(held_writes& held, const std::string& key,
                                                 const std::string& value, bool is_read = true) {
  change_log batch;
  batch.put("", key, value);
  held.add(batch);
  auto log = held.begin_writing();
  if (is_read) REQUIRE(log->find(key, 1));
  held.end_writing();
  return log;
}

std::string from_memory(const held_writes& held, const std::string& key) {
  for (const auto& layer : held.seen()) {
    if (const auto found = layer.log->find(key, layer.count)) return std::string(found->value());
  }
  return "not in memory";
}

TEST_CASE("written logs: the newest value of a written key is read from memory until it expires") {
  held_writes held;
  written_logs kept(1U << 20U);
  kept.keep(write_back_one(held, "a", "1"), start);
  kept.keep(write_back_one(held, "a", "2"), start);
  kept.keep(write_back_one(held, "b", "3"), start);
  CHECK(from_memory(held, "a") == "2");
  kept.trim(start + written_logs::kept_for);
  CHECK(kept.empty());
  CHECK(held.seen().empty());
}

TEST_CASE("written logs: an old log is not read once a newer one is gone") {
  held_writes held;
  written_logs kept(1U << 20U);
  kept.keep(write_back_one(held, "a", "stale"), start);
  kept.keep(write_back_one(held, "a", "new", false), start);
  kept.keep(write_back_one(held, "b", "1"), start);
  CHECK(from_memory(held, "a") == "not in memory");
  CHECK(from_memory(held, "b") == "1");
}

TEST_CASE("written logs: the oldest are released beyond the byte limit") {
  held_writes held;
  written_logs kept(25'000);
  const std::string large(10'000, 'x');
  for (const auto* key : {"a", "b", "c"}) kept.keep(write_back_one(held, key, large), start);
  CHECK(from_memory(held, "a") == "not in memory");
  CHECK(from_memory(held, "b") == large);
}

}  // namespace
}  // namespace troupe::persistence::written_logs_test
