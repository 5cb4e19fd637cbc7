// The order of waiting work, and the scans for work that does not fit in memory.
#include "durable/workers/sharing/waiting_work.hpp"

#include <catch2/catch.hpp>
#include <set>

#include "durable/shard/storage/rows.hpp"
#include "durable/workers/turn_schedule.hpp"

namespace troupe::durable::worker_test {
namespace {

/// A schedule over backlog rows. The type Job has the separator `/`.
struct scanned_backlog {
  scanned_backlog() {
    auto described = std::make_shared<schema>();
    described->actors["Job"].shard_separator = "/";
    schedule.set_schema(std::move(described));
  }

  void add(const std::string& type, const std::string& prefix, std::size_t count) {
    for (std::size_t i = 0; i < count; ++i) {
      const actor_address actor{type, prefix + std::to_string(i)};
      rows.emplace(row_key(row_kind::backlog, actor), actor);
      if (is_leading) schedule.wake(actor, 0);
    }
  }
  void scan() {
    is_leading = true;
    while (const auto search = schedule.begin_scan()) {
      found_turns page;
      auto at = rows.lower_bound(search->list_from.value());
      for (; at != rows.end() && page.listed.size() < page_items_max; ++at) {
        page.listed.push_back(at->second);
      }
      if (at != rows.end()) page.next = at->first;
      schedule.end_scan(&page, 0);
    }
  }
  /// Gives so many actors a turn, after which they have more work. Returns their keys.
  std::vector<std::string> serve(const std::string& type, std::size_t count) {
    scan();
    const auto search = schedule.begin_read({{work_class{.type = type}, count}});
    found_turns found{.searched = static_cast<std::uint32_t>(search.wanted.size())};
    for (const auto& one : search.wanted) found.turns.push_back({{one.actor, ++turns, 1}});
    std::vector<std::string> keys;
    for (const auto& read : schedule.end_read(search, std::move(found), 0)) {
      keys.push_back(read.basis.actor.key);
      schedule.ended({read.basis.actor, 0, read.basis.first + 1, true}, 0);
      schedule.wake(read.basis.actor, 0);
    }
    return keys;
  }
  [[nodiscard]] std::size_t waiting(const std::string& type) const {
    return schedule.waiting().lines().at({.type = type}).size();
  }

  turn_schedule schedule;
  std::map<std::string, actor_address> rows;
  std::uint64_t turns = 0;
  bool is_leading = false;
};

}  // namespace

TEST_CASE("the tenants of a fair queue take turns, also after items have left it") {
  fair_queue<char> queue;
  for (const char item : {'a', 'b', 'c', 'd'}) queue.push("busy", item);
  const auto erased = queue.push("gone", 'g');
  for (const char item : {'x', 'y'}) queue.push("quiet", item);
  queue.erase(erased);
  queue.erase_if([](char item) { return item == 'b'; });
  queue.push("busy", queue.pop(), true);
  std::string order;
  while (!queue.empty()) order += queue.pop();
  CHECK(order == "axcyd");
}

TEST_CASE("a new tenant is ahead of the one that was served last, but cannot starve it") {
  fair_queue<char> queue;
  for (const char item : {'a', 'b'}) queue.push("busy", item);
  std::string order;
  for (const char item : {'x', 'y', 'z'}) {
    order += queue.pop();
    queue.push(std::string(1, item), item);
  }
  CHECK(order == "axb");
}

TEST_CASE("a backlog that does not fit in memory hides no other tenant or type") {
  scanned_backlog b;
  const bool is_after_election = GENERATE(true, false);
  if (!is_after_election) b.scan();
  b.add("Job", "busy/", waiting_work::tenant_max + 3'000);
  b.add("Job", "very quiet/", 1);
  b.add("Log", "", 1);
  b.scan();
  CHECK(b.waiting("Job") == waiting_work::tenant_max + 1);
  CHECK(b.serve("Log", 1).size() == 1);
  CHECK(b.serve("Job", 2).at(1) == "very quiet/0");
}

TEST_CASE("actors that always have work do not starve those that did not fit") {
  scanned_backlog b;
  b.add("Log", "", waiting_work::tenant_max + 3'000);
  std::set<std::string> served;
  for (std::size_t turns = 0; turns < 3 * b.rows.size(); turns += 256) {
    for (auto& key : b.serve("Log", 256)) served.insert(std::move(key));
    REQUIRE(b.waiting("Log") <= waiting_work::tenant_max + page_items_max);
  }
  CHECK(served.size() == b.rows.size());
}

}  // namespace troupe::durable::worker_test
