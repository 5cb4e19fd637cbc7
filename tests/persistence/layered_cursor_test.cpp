// A cursor takes a layer's changes in growing portions, and loses none between two of them.
#include "persistence/database/layered_cursor.hpp"

#include <rocksdb/db.h>

#include <algorithm>
#include <catch2/catch.hpp>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "persistence/database/rocks_database.hpp"
#include "tests/persistence/scratch_directory.hpp"

namespace troupe::persistence::layered_cursor_test {
namespace {

using row_list = std::vector<std::pair<std::string, std::string>>;

std::string row_name(int number) {
  return "k" + std::to_string(1'000 + number);
}

row_list rows_in(rocksdb::DB& db, const std::vector<change_layer>& layers, scan_order order) {
  state_gaps gaps;
  const key_range range{"k", "l"};
  row_list found;
  layered_cursor at(db, nullptr, layers, gaps, gaps.version(), range, order, true);
  for (; at.is_valid(); at.next()) found.emplace_back(at.key(), at.value());
  REQUIRE(at.status().ok());
  return found;
}

TEST_CASE("layered cursor: a layer may end before, at or after the end of any portion") {
  const scratch_directory directory;
  rocksdb::Options options;
  set_common_options(options);
  const auto db = open_database(options, directory.path() + "/state", "version", "1").value();
  std::map<std::string, std::string> stored;
  for (int n = 0; n < 800; n += 3) stored[row_name(n)] = "stored";
  for (const auto& [key, value] : stored) REQUIRE(db->Put({}, key, value).ok());

  const bool is_committed = GENERATE(true, false);
  for (const int end_of_portion : {4, 12, 28, 60, 124, 252, 508, 764}) {
    for (const int count : {end_of_portion - 1, end_of_portion, end_of_portion + 1}) {
      CAPTURE(is_committed, count);
      auto expected = stored;
      change_log older;
      change_log newer;
      for (int n = 0; n < count; ++n) {
        older.put({}, row_name(n), "held");
        expected[row_name(n)] = "held";
        if (n % 5 != 0) continue;
        newer.erase({}, row_name(n));
        expected.erase(row_name(n));
      }
      const std::vector<change_layer> layers{{&newer, newer.size(), is_committed},
                                             {&older, older.size(), true}};
      // The cursor must not see this in a later portion either.
      older.put({}, row_name(count / 2), "too late");

      row_list rows(expected.begin(), expected.end());
      CHECK(rows_in(*db, layers, scan_order::ascending) == rows);
      std::ranges::reverse(rows);
      CHECK(rows_in(*db, layers, scan_order::descending) == rows);
    }
  }
}

}  // namespace
}  // namespace troupe::persistence::layered_cursor_test
