// Every table file has the format that RocksDB 7.8 reads, whichever version of RocksDB wrote it.
#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>
#include <string>

#include "persistence/database/snapshot_tables.hpp"
#include "tests/persistence/snapshot_fixture.hpp"

namespace troupe::persistence::table_format_test {
namespace {

/// A table ends with a footer: the checksum type, 40 bytes that locate blocks, the format version
/// and a magic number.
void check_tables_in(const std::string& directory) {
  constexpr int footer_bytes = 53;
  constexpr char xxh3 = 4;
  int tables = 0;
  for (const auto& entry : std::filesystem::directory_iterator(directory)) {
    if (entry.path().extension() != ".sst") continue;
    ++tables;
    std::string footer(footer_bytes, '\0');
    std::ifstream file(entry.path(), std::ios::binary);
    REQUIRE(file.seekg(-footer_bytes, std::ios::end).read(footer.data(), footer_bytes).good());
    INFO(entry.path());
    CHECK(footer[0] == xxh3);
    CHECK(footer.substr(41) == std::string("\5\0\0\0\xf7\xcf\xf4\x85\xb7\x41\xe2\x88", 12));
  }
  CHECK(tables > 0);
}

TEST_CASE("table format: the database and its snapshots use version 5") {
  state_fixture node;
  node.apply_up_to(100);
  const auto snapshot = node.fresh_path();
  node.export_to(snapshot);
  check_tables_in(snapshot);
  REQUIRE(node.store->flush().ok());
  node.reopen();  // turns the write-ahead log into a table
  node.close();
  check_tables_in(node.path());
}

TEST_CASE("table format: a snapshot made from a backup uses version 5") {
  const scratch_directory scratch;
  const auto snapshot = scratch.path() + "/snapshot";
  const auto maker =
      snapshot_maker::begin(snapshot, state_fixture::group, state_fixture::point_at(1));
  REQUIRE(maker);
  REQUIRE((*maker)->finish().ok());
  check_tables_in(snapshot);
}

}  // namespace
}  // namespace troupe::persistence::table_format_test
