// All groups share RocksDB's block cache, which keeps half of its space for blocks that were read
// more than once.
#include <rocksdb/perf_context.h>

#include <catch2/catch.hpp>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "persistence/state_store.hpp"
#include "tests/persistence/log_fixture.hpp"
#include "tests/persistence/scratch_directory.hpp"

namespace troupe::persistence::block_cache_test {
namespace {

constexpr std::uint64_t row_bytes = 1'024;
constexpr std::uint64_t cache_rows = 1'024;

std::shared_ptr<group_state> group_with_rows(state_store& store, raft::group_id id,
                                             std::uint64_t rows, std::uint64_t bytes = row_bytes) {
  auto state = store.open_group(id, voters_of({1})).value();
  const auto batch = state->begin();
  for (std::uint64_t i = 0; i < rows; ++i) {
    batch->put(std::to_string(i), std::string(bytes, 'v'));
  }
  REQUIRE(batch->commit({next(state->applied()), raft::term{1}, {}}).ok());
  return state;
}

/// How many blocks a scan of all rows has to read from files.
std::uint64_t misses_of_scan(const group_state& state) {
  const auto before = rocksdb::get_perf_context()->block_read_count;
  state.view()->scan("", "", [](std::string_view, std::string_view) { return true; });
  return rocksdb::get_perf_context()->block_read_count - before;
}

TEST_CASE("a scan that exceeds the cache does not evict blocks that were read repeatedly") {
  const scratch_directory directory;
  state_store_options options;
  options.path = directory.path() + "/state";
  options.block_cache_bytes = cache_rows * row_bytes;
  {
    const auto store = state_store::open(options).value();
    group_with_rows(*store, raft::group_id{1}, cache_rows / 8);
    group_with_rows(*store, raft::group_id{2}, cache_rows * 8);
    REQUIRE(store->flush().ok());
  }
  const auto store = state_store::open(options).value();
  const auto small = store->open_group(raft::group_id{1}, voters_of({1})).value();
  const auto large = store->open_group(raft::group_id{2}, voters_of({1})).value();
  REQUIRE(misses_of_scan(*small) > 0);
  REQUIRE(misses_of_scan(*small) == 0);
  for (int round = 0; round < 3; ++round) {
    REQUIRE(misses_of_scan(*large) > cache_rows);
  }
  CHECK(misses_of_scan(*small) == 0);
}

TEST_CASE("a row of 1 MiB is read from its file only once") {
  const scratch_directory directory;
  state_store_options options;
  options.path = directory.path() + "/state";
  {
    const auto store = state_store::open(options).value();
    group_with_rows(*store, raft::group_id{1}, 1, 1U << 20U);
    REQUIRE(store->flush().ok());
  }
  const auto store = state_store::open(options).value();
  const auto state = store->open_group(raft::group_id{1}, voters_of({1})).value();
  misses_of_scan(*state);
  CHECK(misses_of_scan(*state) == 0);
}

}  // namespace
}  // namespace troupe::persistence::block_cache_test
