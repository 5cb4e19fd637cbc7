// Scans jump over ranges of erased keys, and still return exactly the keys of their moment.
#include <rocksdb/perf_context.h>

#include <catch2/catch.hpp>
#include <deque>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "persistence/database/empty_ranges.hpp"
#include "persistence/memory_state.hpp"
#include "persistence/state_store.hpp"
#include "tests/persistence/log_fixture.hpp"
#include "tests/persistence/scratch_directory.hpp"

namespace troupe::persistence::erased_ranges_test {
namespace {

using model = std::map<std::string, std::string>;

std::string job(std::uint64_t number) {
  return "jobs/" + std::to_string(1'000'000 + number);
}

struct job_store {
  job_store() {
    state_store_options options;
    options.path = directory.path() + "/state";
    store = state_store::open(options).value();
    state = store->open_group(raft::group_id{7}, voters_of({1})).value();
  }
  void commit(state_write& batch) const {
    REQUIRE(batch.commit({next(state->applied()), raft::term{1}, {}}).ok());
  }
  void put(std::uint64_t first, std::uint64_t end) const {
    const auto batch = state->begin();
    for (auto n = first; n < end; ++n) batch->put(job(n), "");
    commit(*batch);
  }
  void erase(std::uint64_t first, std::uint64_t end) const {
    const auto batch = state->begin();
    for (auto n = first; n < end; ++n) batch->erase(job(n));
    commit(*batch);
  }
  /// Without a flush, which could start a compaction that drops the tombstones.
  void write_back() const { REQUIRE(store->content_of(raft::group_id{7})); }

  scratch_directory directory;
  std::unique_ptr<state_store> store;
  std::shared_ptr<group_state> state;
};

model first_jobs(const state_view& view, const std::string& from, std::size_t count) {
  model found;
  view.scan("jobs/", from, [&](std::string_view key, std::string_view value) {
    found.emplace(key, value);
    return found.size() < count;
  });
  return found;
}

using job_list = std::vector<std::pair<std::string, std::string>>;

job_list last_jobs(const state_view& view, const std::string& before, std::size_t count) {
  job_list found;
  view.scan_reverse("jobs/", before, [&](std::string_view key, std::string_view value) {
    found.emplace_back(key, value);
    return found.size() < count;
  });
  return found;
}

/// The tombstones that RocksDB steps over in a scan, which must find `count` jobs.
std::uint64_t cost_of_scan(const state_view& view, const std::string& from, std::size_t count_max,
                           std::size_t count) {
  const auto& skipped = rocksdb::get_perf_context()->internal_delete_skipped_count;
  const auto before = skipped;
  CHECK(first_jobs(view, from, count_max).size() == count);
  return skipped - before;
}

TEST_CASE("erased ranges: draining from either end steps over each tombstone about once") {
  constexpr std::uint64_t jobs = 4'000;
  constexpr std::uint64_t step = 100;
  const bool is_front = GENERATE(true, false);
  const bool is_in_batch = GENERATE(true, false);
  const job_store s;
  s.put(0, jobs);
  std::uint64_t cost = 0;
  for (std::uint64_t taken = 0; taken < jobs; taken += step) {
    const auto first = is_front ? taken : jobs - taken - step;
    const std::unique_ptr<state_view> view = is_in_batch ? s.state->begin() : s.state->view();
    cost += cost_of_scan(*view, is_front ? "" : job(first), is_front ? step : jobs, step);
    s.erase(first, first + step);
    s.write_back();
  }
  CHECK(cost >= jobs - step);
  CHECK(cost <= 2 * jobs);
}

TEST_CASE("erased ranges: draining by reverse scans steps over each tombstone about once") {
  constexpr std::uint64_t jobs = 4'000;
  constexpr std::uint64_t step = 100;
  const bool is_in_batch = GENERATE(true, false);
  const job_store s;
  s.put(0, jobs);
  const auto& skipped = rocksdb::get_perf_context()->internal_delete_skipped_count;
  std::uint64_t cost = 0;
  for (auto left = jobs; left > 0; left -= step) {
    const std::unique_ptr<state_view> view = is_in_batch ? s.state->begin() : s.state->view();
    const auto before = skipped;
    REQUIRE(last_jobs(*view, "", 1) == job_list{{job(left - 1), ""}});
    cost += skipped - before;
    s.erase(left - step, left);
    s.write_back();
  }
  CHECK(cost >= jobs - step);
  CHECK(cost <= 2 * jobs);
}

TEST_CASE("state: a reverse scan stays in its prefix, and its visitor may erase") {
  using keys = std::vector<std::string>;
  const job_store s;
  memory_state in_memory;
  group_state& state = GENERATE(true, false) ? *s.state : in_memory;
  const auto reversed = [](const state_view& view, std::string_view prefix,
                           std::string_view before) {
    keys found;
    view.scan_reverse(prefix, before, [&](std::string_view key, std::string_view) {
      found.emplace_back(key);
      return true;
    });
    return found;
  };
  const auto check = [&](const state_view& view) {
    CHECK(reversed(view, "", "") == keys{"\xff\xff", "\xff", "b", "a\xff", "ab", "a", ""});
    CHECK(reversed(view, "a", "") == keys{"a\xff", "ab", "a"});
    CHECK(reversed(view, "a", "c") == keys{"a\xff", "ab", "a"});
    CHECK(reversed(view, "a", "ab") == keys{"a"});
    CHECK(reversed(view, "a\xff", "") == keys{"a\xff"});
    CHECK(reversed(view, "\xff", "") == keys{"\xff\xff", "\xff"});
    CHECK(reversed(view, "b", "ab").empty());
  };
  auto batch = state.begin();
  for (const auto* key : {"", "a", "ab", "a\xff", "b", "\xff", "\xff\xff"}) batch->put(key, "");
  check(*batch);
  REQUIRE(batch->commit({raft::log_index{1}, raft::term{1}, {}}).ok());
  check(*state.view());

  batch = state.begin();
  for (std::uint64_t n = 0; n < 1'000; ++n) batch->put(job(n), "");
  std::uint64_t left = 1'000;
  batch->scan_reverse("jobs/", "", [&](std::string_view key, std::string_view) {
    batch->erase(key);
    return key == job(--left);
  });
  CHECK(left == 0);
  check(*batch);
}

TEST_CASE("erased ranges: puts into a range, also during its first scan, keep the rest of it") {
  const job_store s;
  s.put(0, 1);
  s.erase(1, 3'000);
  s.write_back();
  s.state->view()->scan("jobs/", "", [&](std::string_view, std::string_view) {
    s.put(2'000, 2'001);
    return true;
  });
  s.put(10, 30);
  s.write_back();
  CHECK(cost_of_scan(*s.state->view(), "", 100, 22) < 1'100);
  CHECK(cost_of_scan(*s.state->view(), "", 100, 22) < 100);
}

TEST_CASE("erased ranges: scans of batches and of old and new views agree with a model", "[gate]") {
  constexpr std::uint64_t keys = 600;
  std::mt19937_64 random(GENERATE(1, 2, 3));
  const job_store s;
  const auto check = [&](const state_view& view, const model& all) {
    const auto from = random() % 2 == 0 ? std::string() : job(random() % keys);
    const auto count = 1 + random() % 20;
    model expected;
    for (auto at = all.lower_bound(from); at != all.end() && expected.size() < count; ++at) {
      expected.insert(*at);
    }
    REQUIRE(first_jobs(view, from, count) == expected);
    const auto before = random() % 2 == 0 ? std::string() : job(random() % keys);
    job_list reversed(
        std::make_reverse_iterator(before.empty() ? all.end() : all.lower_bound(before)),
        all.rend());
    reversed.resize(std::min<std::size_t>(reversed.size(), count));
    REQUIRE(last_jobs(view, before, count) == reversed);
  };
  model committed;
  std::deque<std::pair<std::unique_ptr<state_view>, model>> views;
  for (int round = 0; round < 200; ++round) {
    const auto batch = s.state->begin();
    auto pending = committed;
    for (int command = 0; command < 6; ++command) {
      batch->set_savepoint();
      const auto before = pending;
      const bool is_put = random() % 3 != 0;
      const auto first = random() % keys;
      const auto end = first + 1 + random() % (is_put ? 8 : 150);
      for (auto n = first; n < end; ++n) {
        if (is_put) {
          batch->put(job(n), pending[job(n)] = std::to_string(round));
        } else {
          batch->erase(job(n));
          pending.erase(job(n));
        }
      }
      check(*batch, pending);
      if (random() % 4 != 0) continue;
      batch->rollback();
      pending = before;
      check(*batch, pending);
    }
    if (random() % 5 != 0) {
      s.commit(*batch);
      committed = pending;
    }
    if (random() % 10 == 0) s.write_back();
    views.emplace_front(s.state->view(), committed);
    if (views.size() > 4) views.pop_back();
    for (const auto& [view, all] : views) check(*view, all);
  }
}

TEST_CASE("erased ranges: a scan of an erased group hides no key from an earlier view") {
  const job_store jobs;
  jobs.put(0, 2'000);
  // A scan that jumps over several ranges and finds no key between them joins them.
  for (std::uint64_t first = 100; first < 2'000; first += 200) jobs.erase(first, first + 100);
  jobs.write_back();
  REQUIRE(first_jobs(*jobs.state->view(), "", 2'000).size() == 1'000);
  const auto earlier = jobs.state->view();
  REQUIRE(jobs.store->erase(raft::group_id{7}).ok());
  CHECK(first_jobs(*jobs.state->view(), "", 1).empty());
  CHECK(first_jobs(*earlier, "", 2'000).size() == 1'000);
}

TEST_CASE("erased ranges: their number is bounded, also when many keys split one") {
  const auto count = [](const empty_ranges& ranges) {
    std::size_t found = 0;
    for (auto at = ranges.first_in("", "z"); at; at = ranges.first_in(at->end, "z")) ++found;
    return found;
  };
  empty_ranges ranges;
  ranges.add({"a", "z"});
  for (std::uint64_t n = 0; n < 1'000; ++n) ranges.exclude(job(n));
  CHECK(count(ranges) == 5);
  ranges.clear();
  for (std::uint64_t n = 0; n < 10'000; ++n) ranges.add({job(n) + '.', job(n) + '/'});
  CHECK(count(ranges) < 4'096);
}

}  // namespace
}  // namespace troupe::persistence::erased_ranges_test
