// The table of hot rows, alone and in a store: it saves reads and writes, and changes no result.
#include "persistence/database/hot_rows.hpp"

#include <rocksdb/db.h>
#include <rocksdb/perf_context.h>

#include <atomic>
#include <catch2/catch.hpp>
#include <map>
#include <mutex>
#include <random>
#include <string>
#include <thread>

#include "persistence/database/held_writes.hpp"
#include "persistence/database/info_log.hpp"
#include "persistence/prefix_discard.hpp"
#include "persistence/state_store.hpp"
#include "tests/persistence/hot_keys_fixture.hpp"
#include "tests/persistence/log_fixture.hpp"
#include "tests/persistence/scratch_directory.hpp"

namespace troupe::persistence::hot_rows_test {
namespace {

using model = std::map<std::string, std::string>;

std::optional<std::string> value_in(const model& rows, const std::string& key) {
  const auto found = rows.find(key);
  return found == rows.end() ? std::nullopt : std::optional(found->second);
}

model rows_of(const state_view& view, std::string_view prefix = "") {
  model all;
  view.scan(prefix, "", [&](auto key, auto value) { return all.emplace(key, value).second; });
  return all;
}

model with_prefix(model rows, std::string_view prefix) {
  std::erase_if(rows, [&](const auto& row) { return !row.first.starts_with(prefix); });
  return rows;
}

/// Keys that begin with 'h' or 'i' are hot.
struct hot_store {
  scratch_directory directory;
  std::mutex rounds;  ///< none begins while a test holds it
  state_store_options options;
  std::uint64_t bytes_max;
  std::unique_ptr<state_store> store;
  std::shared_ptr<group_state> state;

  explicit hot_store(std::uint64_t table_bytes_max = 1U << 20U) : bytes_max(table_bytes_max) {
    options.path = directory.path() + "/state";
    options.writing = [this](bool) { const std::lock_guard wait(rounds); };
    reopen();
  }
  void close() {
    state.reset();
    store.reset();
  }
  void reopen() {
    close();
    auto opened = state_store::open(options);
    INFO((opened ? std::string() : opened.error().message()));
    REQUIRE(opened);
    store = *std::move(opened);
    take_over();
  }
  void take_over() {
    state = *store->open_group(raft::group_id{7}, voters_of({1}));
    state->keep_hot(hot_keys_of("hi", bytes_max));
  }
  [[nodiscard]] status commit(state_write& batch) const {
    return batch.commit({next(state->applied()), raft::term{1}, {}});
  }
  void write(const std::string& key, const std::optional<std::string>& value) const {
    const auto batch = state->begin();
    value ? batch->put(key, *value) : batch->erase(key);
    REQUIRE(commit(*batch).ok());
  }
};

/// How often `read` asks RocksDB for a key.
template <class Read>
std::uint64_t database_reads(const Read& read) {
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount);
  const auto& counts = *rocksdb::get_perf_context();
  const auto before = counts.get_from_memtable_count + counts.get_read_bytes;
  read();
  return counts.get_from_memtable_count + counts.get_read_bytes - before;
}

TEST_CASE("hot rows: the table over what it has spilled is the state, within its budget") {
  const std::uint64_t budget = GENERATE(0U, 4'000U, 1'000'000U);
  hot_rows table("p", budget);
  model state;
  model below;
  const auto take = [&](const change_log& spilled) {
    for (const auto& c : spilled.all()) {
      below.erase(std::string(c.key()));
      if (!c.is_erased) below.emplace(c.key(), c.value());
    }
  };
  std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed)
  const auto some_key = [&] { return "p" + std::to_string(random() % 400); };
  int hits = 0;
  for (int i = 0; i < 10'000; ++i) {
    const auto key = some_key();
    const auto found = table.find(key);
    hits += found ? 1 : 0;
    REQUIRE(found.value_or(value_in(below, key)) == value_in(state, key));
    table.remember(key, value_in(below, key));
    change_log changes;
    auto next = state;
    for (auto left = random() % 4; left > 0; --left) {
      const auto changed = left == 1 ? key : some_key();
      if (random() % 4 == 0) {
        next.erase(changed);
        changes.erase("", changed);
      } else {
        changes.put("", changed, next[changed] = std::string(random() % 90, 'v'));
      }
    }
    const auto reserved = table.reserve(changes);
    // Otherwise the commit has run out of memory after the reservation.
    if (random() % 10 != 0) {
      table.commit(changes, reserved);
      state = std::move(next);
    }
    if (random() % 50 == 0) {
      try {
        table.spill([](const change_log&) { throw std::bad_alloc(); });
        REQUIRE(table.dirty_bytes() == 0);
      } catch (const std::bad_alloc&) {
        REQUIRE(table.dirty_bytes() > 0);
      }
    }
    if (table.needs_spill() || random() % 100 == 0) {
      table.spill(take);
      REQUIRE(below == state);
    }
    table.trim();
    REQUIRE(table.bytes() <= budget);
  }
  CHECK(hits >= (budget == 0 ? 0 : budget < 10'000 ? 300 : 7'000));
}

TEST_CASE("hot rows: a row that is used often outlasts many that are used once") {
  hot_rows table("", 8'000);
  table.remember("often", "1");
  for (int i = 0; i < 1'000; ++i) {
    REQUIRE(table.find("often"));
    table.remember(std::to_string(i), "1");
    table.trim();
  }
  CHECK(table.removals() > 800);
}

TEST_CASE("hot rows: a large row evicts no others, and neither does one that was large") {
  hot_rows table("", 8'000);
  table.remember("small", "1");
  table.remember("read", std::string(7'900, 'v'));
  change_log changes;
  changes.put("", "written", std::string(7'900, 'v'));
  changes.put("", "shrunk", std::string(7'900, 'v'));
  changes.put("", "shrunk", "1");
  table.commit(changes, table.reserve(changes));
  REQUIRE(table.needs_spill());
  table.spill([](const change_log& spilled) { CHECK(spilled.size() == 2); });
  CHECK(table.bytes() < 200);
  CHECK(table.find("small"));
}

TEST_CASE("hot rows: a value that was read before its row came and went is not remembered") {
  held_writes held;
  held.keep_hot(hot_keys_of("h", 1'000), "p");
  const auto before = held.find_hot("ph").stamp;
  batch_changes erasure;
  erasure.hot.erase("p", "h");
  held.add(erasure);
  REQUIRE(held.begin_writing());
  held.remember("ph", "old", before);
  CHECK(!held.find_hot("ph").value);
}

TEST_CASE("hot rows: a batch whose table is gone is not committed in part") {
  held_writes held;
  batch_changes changes;
  changes.plain.put("p", "plain", "1");
  changes.hot.put("p", "here", "1");
  CHECK_THROWS_AS(held.add(changes), std::logic_error);
  CHECK(held.seen().empty());
}

TEST_CASE("hot rows: any order of batches, rounds, views and restarts agrees with a map") {
  const auto seed = GENERATE(1U, 2U, 3U);
  hot_store s(GENERATE(0U, 1'000U, 1'000'000U));
  INFO("seed " << seed << ", a table of " << s.bytes_max << " bytes");
  std::mt19937_64 chance(seed);
  const auto some_prefix = [&] { return std::string(1, "hhip"[chance() % 4]); };
  const auto some_key = [&] { return some_prefix() + std::to_string(chance() % 15); };
  model now;
  std::vector<std::pair<std::unique_ptr<state_view>, model>> views;
  const auto sometimes_look = [&](const model& committed) {
    if (chance() % 100 == 0) REQUIRE(s.store->flush().ok());
    if (chance() % 25 == 0) views.emplace_back(s.state->view(), committed);
    if (views.size() > 4) views.erase(views.begin());
    for (const auto& [view, expected] : views) {
      const auto key = some_key();
      REQUIRE(view->get(key) == value_in(expected, key));
      if (chance() % 40 == 0) REQUIRE(rows_of(*view) == expected);
    }
  };
  for (int step = 0; step < 600; ++step) {
    if (chance() % 200 == 0) {
      views.clear();
      s.reopen();
    }
    if (chance() % 50 == 0) s.take_over();
    const auto batch = s.state->begin();
    auto next = now;
    for (auto entries = chance() % 5 + 1; entries > 0; --entries) {
      sometimes_look(now);
      batch->set_savepoint();
      const auto key = some_key();
      if (chance() % 2 == 0) REQUIRE(batch->get(key) == value_in(next, key));
      const auto before = next;
      if (chance() % 3 == 0) {
        batch->erase(key);
        next.erase(key);
      } else {
        batch->put(key, next[key] = std::to_string(step) + std::string(chance() % 80, 'v'));
      }
      if (chance() % 5 == 0) {
        batch->rollback();
        next = before;
      }
      if (chance() % 20 == 0) {
        const auto prefix = chance() % 4 == 0 ? "" : some_prefix();
        REQUIRE(rows_of(*batch, prefix) == with_prefix(next, prefix));
      }
    }
    if (chance() % 10 == 0) continue;  // the batch is dropped
    REQUIRE(s.commit(*batch).ok());
    now = std::move(next);
  }
  views.clear();
  s.reopen();
  CHECK(rows_of(*s.state->view()) == now);
}

TEST_CASE("hot rows: a row is read from the database once, also if it is missing") {
  hot_store s;
  s.write("here", "1");
  s.write("plain", "1");
  s.reopen();
  s.write("other", "1");  // RocksDB counts only lookups in a memtable that has keys
  REQUIRE(s.store->content_of(raft::group_id{7}));
  const auto read = [&] {
    CHECK(s.state->begin()->get("here") == "1");
    CHECK(!s.state->begin()->get("hidden"));
  };
  CHECK(database_reads(read) > 0);
  CHECK(database_reads(read) == 0);
  CHECK(database_reads([&] { CHECK(s.state->view()->get("here") == "1"); }) == 0);
  CHECK(database_reads([&] { CHECK(s.state->view()->get("plain") == "1"); }) > 0);
}

TEST_CASE("hot rows: a batch finds an erasure that left the table after its first read") {
  hot_store s;
  s.write("item", "1");
  s.reopen();
  const std::lock_guard no_round(s.rounds);
  s.write("item", std::nullopt);
  const auto batch = s.state->begin();
  CHECK(!batch->get("plain"));
  CHECK(!s.state->view()->get("item"));
  CHECK(!batch->get("item"));
}

TEST_CASE("hot rows: a fenced batch leaves no old value in the table") {
  hot_store s(GENERATE(0U, 1'000'000U));
  s.write("here", "old");
  s.reopen();
  const auto fenced = s.state->begin();
  CHECK(!fenced->get("plain"));
  s.take_over();
  s.write("here", "new");
  static_cast<void>(fenced->get("here"));
  fenced->put("here", "fenced");
  CHECK(s.commit(*fenced).code() == status_code::fenced);
  CHECK(s.state->begin()->get("here") == "new");
}

TEST_CASE("hot rows: a discarded prefix takes its hot rows along") {
  hot_store s;
  s.write("ha", "1");
  s.write("hb", "1");
  const auto batch = s.state->begin();
  discard_prefix(*batch, "ha");
  REQUIRE(s.commit(*batch).ok());
  CHECK(!s.state->begin()->get("ha"));
  CHECK(rows_of(*s.state->view()) == model{{"hb", "1"}});
}

TEST_CASE("hot rows: an erasure reaches the database only if the row did") {
  hot_store s;
  s.options.write_table_bytes_min = UINT64_MAX;
  s.write("item", "stored");
  REQUIRE(s.store->flush().ok());
  s.reopen();  // so that no block is cached
  auto batch = s.state->begin();
  batch->erase("item");
  for (const auto* key : {"inbox", "plain"}) {
    batch->put(key, "brief");
    batch->erase(key);
  }
  REQUIRE(s.commit(*batch).ok());
  batch.reset();
  s.close();
  rocksdb::Options unlogged;
  unlogged.info_log = make_info_log(s.options.path);
  rocksdb::DB* opened = nullptr;
  REQUIRE(rocksdb::DB::OpenForReadOnly(unlogged, s.options.path, &opened).ok());
  std::unique_ptr<rocksdb::DB> db(opened);
  std::uint64_t tombstones = 0;
  REQUIRE(db->GetIntProperty(rocksdb::DB::Properties::kNumDeletesActiveMemTable, &tombstones));
  CHECK(tombstones == 1);
  db.reset();
  s.reopen();
  CHECK(rows_of(*s.state->view()).empty());
}

TEST_CASE("hot rows: held bytes count a changed row once, and return to zero") {
  hot_store s;
  const auto batch = s.state->begin();
  for (int i = 0; i < 1'000; ++i) batch->put("here", std::string(1'000, 'v'));
  std::unique_lock no_round(s.rounds);
  REQUIRE(s.commit(*batch).ok());
  CHECK(s.store->held_bytes() > 1'000);
  CHECK(s.store->held_bytes() < 10'000);
  CHECK(s.state->view()->get("here"));
  no_round.unlock();
  REQUIRE(s.store->flush().ok());
  CHECK(s.store->held_bytes() == 0);
}

TEST_CASE("hot rows: readers on other threads see whole batches while rounds go on") {
  hot_store s(GENERATE(200U, 1'000'000U));
  s.options.write_pause_max = {};
  s.reopen();
  std::atomic<bool> is_over = false;
  std::atomic<int> torn = 0;
  std::thread reader([&] {
    while (!is_over) {
      const auto view = s.state->view();
      const auto count = view->get("plain");
      const bool has_item = !count || view->get("item" + *count);
      if (view->get("here") != count || !has_item || rows_of(*view, "i").size() > 1) ++torn;
    }
  });
  int wrong = 0;
  for (int i = 1; i <= 2'000; ++i) {
    const auto batch = s.state->begin();
    wrong += batch->get("here").value_or("0") == std::to_string(i - 1) ? 0 : 1;
    wrong += batch->get("item" + std::to_string(i - 2)) ? 1 : 0;
    batch->erase("item" + std::to_string(i - 1));
    batch->put("item" + std::to_string(i), "");
    batch->put("here", std::to_string(i));
    batch->put("plain", std::to_string(i));
    wrong += s.commit(*batch).ok() ? 0 : 1;
  }
  is_over = true;
  reader.join();
  CHECK(wrong == 0);
  CHECK(torn == 0);
}

}  // namespace
}  // namespace troupe::persistence::hot_rows_test
