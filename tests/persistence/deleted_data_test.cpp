// Deleted keys and values leave RocksDB's files.
#include "persistence/database/deleted_data.hpp"

#include <catch2/catch.hpp>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <random>
#include <thread>

#include "persistence/durable_file.hpp"
#include "persistence/state_store.hpp"
#include "tests/persistence/log_fixture.hpp"
#include "tests/persistence/scratch_directory.hpp"

namespace troupe::persistence::deleted_data_test {
namespace {

constexpr raft::group_id deleting_group{7};
/// Nothing in it repeats, so compression cannot hide it.
constexpr std::string_view marker = "Zq8xK3vN7wRb5TgY";

struct deleting_store {
  scratch_directory directory;
  state_store_options options{.path = directory.path() + "/state"};
  std::unique_ptr<state_store> store;
  std::shared_ptr<group_state> state;

  deleting_store() { reopen(); }
  void reopen() {
    state.reset();
    store.reset();
    store = state_store::open(options).value();
    state = store->open_group(deleting_group, voters_of({1})).value();
  }
  /// An empty value erases the key.
  void write(std::string_view key, std::string_view value) const {
    const auto batch = state->begin();
    value.empty() ? batch->erase(key) : batch->put(key, value);
    REQUIRE(batch->commit({next(state->applied()), raft::term{1}, {}}).ok());
  }
  void scrub() const {
    int waits = 0;  // for RocksDB's threads, which delete the files
    const auto done = store->scrub([&waits] {
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
      return ++waits < 10'000;
    });
    REQUIRE(done.message().empty());
  }
  [[nodiscard]] std::string files_with_marker() const {
    std::string names;
    for (const auto& file : std::filesystem::directory_iterator(options.path)) {
      const auto bytes = read_file(file.path());
      if (bytes && bytes->find(marker) != std::string::npos) names += file.path().string() + ' ';
    }
    return names;
  }
};

}  // namespace

TEST_CASE("a scrub leaves a deleted key or an overwritten value in no file") {
  deleting_store s;
  s.options.write_table_bytes_min = GENERATE(1U, 1U << 20U);
  s.options.disk_bytes = GENERATE(std::uint64_t{256} << 20U, UINT64_MAX);
  std::ofstream(s.options.path + "/written-back.new") << marker;
  std::ofstream(s.options.path + "/LOG.old") << marker;
  s.reopen();
  s.write("kept", marker);
  s.write(marker, "the first key of its table");
  REQUIRE(s.store->flush().ok());
  REQUIRE_THAT(s.files_with_marker(), Catch::Contains("MANIFEST") && Catch::Contains(".sst"));
  if (GENERATE(false, true)) s.scrub();  // moves it to the last level
  s.write("kept", "new");
  s.write(marker, "");
  s.scrub();
  CHECK(s.files_with_marker().empty());
  s.reopen();
  s.scrub();  // with an empty write-ahead log from before the restart
  CHECK(s.state->view()->get("kept") == "new");
}

TEST_CASE("installing more tables than 256 KiB can list does not rewrite the MANIFEST") {
  // With long keys, 60 groups fill as much of the list as 4,000 usual ones.
  const std::string key(8'000, 'k');
  const scratch_directory directory;
  const auto from = state_store::open({.path = directory.path() + "/from"}).value();
  state_store_options options{.path = directory.path() + "/to"};
  options.write_table_bytes_min = 1;
  const auto to = state_store::open(options).value();
  const auto manifest_in_use = [&] { return read_file(options.path + "/CURRENT").value(); };
  const auto first = manifest_in_use();
  for (std::uint64_t id = 1; id <= 60; ++id) {
    const raft::group_id group{id};
    const auto state = from->open_group(group, voters_of({1})).value();
    const auto batch = state->begin();
    batch->own().put(key, "value");
    REQUIRE(batch->commit({raft::log_index{5}, raft::term{1}, {}}).ok());
    const auto snapshot = directory.path() + "/snapshot" + std::to_string(id);
    REQUIRE(from->export_snapshot(group, snapshot));
    REQUIRE(to->open_group(group, voters_of({1})));
    REQUIRE(to->install_snapshot(group, snapshot).ok());
  }
  CHECK(manifest_in_use() == first);
  CHECK(std::filesystem::file_size(options.path + '/' + first.substr(0, first.find('\n'))) >
        256U << 10U);
}

TEST_CASE("a scrub replaces the MANIFEST while a group writes") {
  const deleting_store s;
  s.write(marker, "the first key of its table");
  REQUIRE(s.store->flush().ok());
  s.write(marker, "");
  const std::jthread writer([&s](const std::stop_token& stop) {
    for (bool is_written = true; is_written && !stop.stop_requested();) {
      const auto batch = s.state->begin();
      batch->put("other", "value");
      is_written = batch->commit({next(s.state->applied()), raft::term{1}, {}}).ok();
    }
  });
  s.scrub();
  CHECK(s.files_with_marker().empty());
}

TEST_CASE("a scrub does not succeed while a view can read the deleted value") {
  deleting_store s;
  s.write("key", marker);
  REQUIRE(s.store->flush().ok());
  auto older = s.state->view();
  s.write("key", "");
  CHECK(s.store->scrub([] { return false; }).code() == status_code::stalled);
  CHECK(older->get("key") == marker);
  older = s.state->view();
  s.scrub();
  CHECK(s.files_with_marker().empty());
}

TEST_CASE("deleting a few large values frees their space without a shortage") {
  deleting_store s;
  std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed): repeatable
  std::string value(2U << 20U, '\0');
  for (auto& byte : value) byte = static_cast<char>(random());
  for (int i = 0; i < 10; ++i) s.write(std::to_string(i), value);
  s.scrub();  // leaves RocksDB no reason to compact by itself
  REQUIRE(s.store->estimated_bytes(deleting_group) > 9 * value.size());
  for (int i = 0; i < 10; ++i) s.write(std::to_string(i), "");
  REQUIRE(s.store->flush().ok());
  s.store->reclaim(false);
  CHECK(s.store->estimated_bytes(deleting_group) < value.size());
}

TEST_CASE("a small deletion does not cause the compaction of a large range") {
  CHECK_FALSE(is_worth_compacting(1U << 20U, 1U << 20U));
  CHECK_FALSE(is_worth_compacting(100U << 20U, 1U << 30U));
  CHECK(is_worth_compacting(300U << 20U, 1U << 30U));
}

}  // namespace troupe::persistence::deleted_data_test
