// actor_tables: one actor's tables as one handler sees them: the stored rows under its own buffered
// writes (durable/shard/storage/rows.hpp). Independent of row types and of the handler's limits.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "durable/app_definition.hpp"
#include "durable/shard/storage/shard_write.hpp"

namespace troupe::durable {

/// What a shard keeps about one table from level 3 on.
struct table_record {
  std::uint64_t generation = 0;  ///< how often it was cleared; part of its rows' keys
  std::uint64_t count = 0;
  /// In a table from level 2: the rows from this key on are not in `count` yet.
  std::optional<std::string> uncounted_from{};
};

/// What one handler has replaced.
struct replaced_rows {
  struct row {
    std::string table{};
    std::string key{};
    std::optional<std::string> value{};  ///< nullopt if there was no such row
  };
  std::vector<row> rows{};
  std::vector<std::string> cleared{};  ///< tables, whose earlier rows are not listed
};

/// A worker's handler gives the tables that it changes a new *stamp*, which no other contents have
/// in any history. It is 0 before the first.
std::uint64_t load_tables_stamp(const state_view& view, std::uint64_t tables_id);
void store_tables_stamp(shard_write& w, std::uint64_t tables_id, std::uint64_t stamp);

class actor_tables {
 public:
  /// `view` must outlive it. `tables_id` is 0 if the actor has no stored rows.
  /// `has_records`: the shard supports feature::table_records.
  actor_tables(const state_view& view, std::uint64_t tables_id, bool has_records)
      : view_(view), tables_id_(tables_id), has_records_(has_records) {}

  // See context_backend.
  [[nodiscard]] std::optional<std::string> get(std::string_view table, std::string_view key);
  void scan(std::string_view table, std::string_view bound, bool is_reverse,
            const row_visitor& visit);
  /// These two need level 3.
  [[nodiscard]] std::uint64_t count(std::string_view table);
  void clear(std::string_view table);

  /// The size of the value that this handler has written to the row; 0 after an erase.
  [[nodiscard]] std::optional<std::size_t> written_size(std::string_view table,
                                                        std::string_view key);
  /// Nullopt erases the row.
  void change(std::string_view table, std::string_view key, std::optional<std::string> value);

  [[nodiscard]] bool has_changes() const;
  /// Before commit(). Needs level 3. Nullopt if the values have more than `bytes_max`.
  [[nodiscard]] std::optional<replaced_rows> replaced(std::size_t bytes_max) const;
  void commit(shard_write& w, std::uint64_t tables_id);
  /// Instead of commit(), if no table has a row left. Also erases the tables' counts.
  void commit_emptied(shard_write& w, std::uint64_t tables_id);

 private:
  struct row_change {
    std::optional<std::string> value{};  ///< nullopt: erased
    bool is_stored = false;              ///< only known at level 3
  };
  struct open_table {
    table_record record{};
    bool is_record_changed = false;
    std::string prefix{};     ///< of the stored rows; empty if there are none, as after a clear
    bool is_cleared = false;  ///< `record` is then that of the next generation
    std::int64_t added = 0;   ///< by `rows`, less those that they erase
    std::map<std::string, row_change, std::less<>> rows{};
  };

  open_table& open(std::string_view table);
  void count_stored(open_table& t, std::uint64_t rows_max) const;

  const state_view& view_;
  const std::uint64_t tables_id_;
  const bool has_records_;
  std::map<std::string, open_table, std::less<>> tables_;
};

}  // namespace troupe::durable
