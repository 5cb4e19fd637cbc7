// hot_rows: the committed values of a group's recently used rows, in one hash table. A commit
// changes a row in place and marks it dirty, so a row costs the same however often it changes.
// A dirty row is newer than every change log; spill() hands all of them over as one.
// Independent of what lies below the table. Not thread-safe.
//
//   bound   bytes_max after each trim(), which evicts clean rows that have not been used lately
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "persistence/database/change_log.hpp"

namespace troupe::persistence {

class hot_rows {
 public:
  /// Nullopt: the state has no such key.
  using stored_value = std::optional<std::string>;
  /// For each change of a log, its row.
  using reservation = std::vector<std::uint32_t>;

  /// All keys are whole keys of the database, and begin with `prefix`.
  hot_rows(std::string prefix, std::uint64_t bytes_max)
      : prefix_(std::move(prefix)), bytes_max_(bytes_max) {}

  [[nodiscard]] const std::string& prefix() const { return prefix_; }
  /// Nullopt if the table does not know.
  [[nodiscard]] std::optional<stored_value> find(std::string_view key);
  /// Adds a clean row, unless the table knows the key.
  void remember(std::string_view key, const stored_value& value);

  /// Allocates all that commit() needs, and changes no value.
  [[nodiscard]] reservation reserve(const change_log& changes);
  /// Directly after reserve().
  void commit(const change_log& changes, const reservation& reserved) noexcept;
  /// Passes the dirty rows to `take`, if there are any. They stay dirty if it throws.
  void spill(const std::function<void(change_log&)>& take);
  /// Whether trim() needs a spill() first, or a later one would take more than a few milliseconds.
  [[nodiscard]] bool needs_spill() const {
    return dirty_row_bytes_ > bytes_max_ / 2 || dirty_.size() > dirty_rows_max;
  }
  void trim() noexcept;

  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }
  /// About what a spill() would add to a change log.
  [[nodiscard]] std::uint64_t dirty_bytes() const { return dirty_row_bytes_; }
  /// Rises whenever a row leaves the table.
  [[nodiscard]] std::uint64_t removals() const { return removals_; }

 private:
  enum class row_state : std::uint8_t { free, unknown, present, absent };

  /// One CPU cache line, which also holds a small key and value.
  struct alignas(64) row {
    static constexpr std::size_t inside_bytes = 40;

    std::unique_ptr<char[]> outside;
    std::uint32_t capacity = inside_bytes;
    std::uint32_t key_bytes = 0;  ///< without the prefix
    std::uint32_t value_bytes = 0;
    row_state state = row_state::free;
    bool is_dirty = false;
    bool is_used = false;  ///< since trim() last passed it
    /// It was added by a read, so its absence is worth knowing too. Other rows leave the table once
    /// their erasure is spilled.
    bool was_read = false;
    std::array<char, inside_bytes> inside{};

    [[nodiscard]] char* data() { return outside ? outside.get() : inside.data(); }
    [[nodiscard]] std::string_view key() { return {data(), key_bytes}; }
    [[nodiscard]] std::string_view value() { return {data() + key_bytes, value_bytes}; }
    /// With its share of the index.
    [[nodiscard]] std::uint64_t bytes() const;
  };
  /// Of the index, which uses linear probing.
  struct slot {
    std::uint32_t hash = 0;  ///< 0: free
    std::uint32_t row = 0;
  };
  static constexpr std::uint32_t chunk_rows = 128;
  static constexpr std::size_t dirty_rows_max = 65'536;

  [[nodiscard]] row& at(std::uint32_t id) { return (*chunks_[id / chunk_rows])[id % chunk_rows]; }
  /// The key's slot, or the free one at which the search ended.
  [[nodiscard]] std::size_t slot_of(std::string_view key, std::uint32_t hash);
  /// The key's row, new if necessary, with space for a value of this size.
  [[nodiscard]] std::uint32_t claim(std::string_view key, std::size_t value_bytes);
  /// It would evict too many others.
  [[nodiscard]] bool is_large(std::size_t bytes) const { return bytes > bytes_max_ / 16; }
  void widen(row& r, std::size_t bytes);
  void add_chunk();
  void grow_index();
  void remove(std::uint32_t id) noexcept;
  static void set(row& r, std::optional<std::string_view> value) noexcept;

  std::string prefix_;
  std::uint64_t bytes_max_;
  std::vector<std::unique_ptr<std::array<row, chunk_rows>>> chunks_;  ///< rows never move
  std::vector<std::uint32_t> free_;                                   ///< has space for all rows
  std::vector<std::uint32_t> dirty_;                                  ///< likewise
  std::vector<slot> index_ = std::vector<slot>(1);  ///< a power of two; at most half are used
  std::uint32_t hand_ = 0;                          ///< where trim() continues
  std::uint64_t bytes_ = 0;
  std::uint64_t dirty_row_bytes_ = 0;
  std::uint64_t removals_ = 0;
};

}  // namespace troupe::persistence
