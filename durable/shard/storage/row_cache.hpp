// row_cache: copies of rows within a memory budget. Independent of what the rows contain and of
// when a copy is stale.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

namespace troupe::durable {

/// Set-associative, so a lookup costs two CPU cache misses where std::unordered_map takes five.
/// Not thread-safe.
class row_cache {
 public:
  /// A larger row costs more to decode than to read, and would evict many others.
  static constexpr std::size_t row_bytes_max = 4096;

  /// Above `bytes_max`, arbitrary rows are evicted.
  explicit row_cache(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  /// The view is valid until the next change.
  [[nodiscard]] std::optional<std::string_view> find(std::string_view key);
  void store(std::string_view key, std::string_view value);
  void erase(std::string_view key);
  void clear();

  // Those two misses can overlap with other work: call these in order, some time apart.
  /// Returns the key's hash.
  [[nodiscard]] std::uint32_t prefetch_set(std::string_view key) const;
  void prefetch_row(std::uint32_t hash) const;

  [[nodiscard]] std::size_t bytes() const { return row_bytes_ + sets_.size() * sizeof(row_set); }

 private:
  struct row {
    std::uint32_t hash = 0;
    std::uint16_t key_bytes = 0;
    std::uint16_t value_bytes = 0;
    std::unique_ptr<char[]> bytes;  ///< the key, then the value; null in a free slot
  };
  /// With fewer, some sets overflow in a cache that is far from full. One read from the database
  /// costs as much as hundreds of lookups.
  static constexpr std::size_t ways = 16;
  using row_set = std::array<row, ways>;

  [[nodiscard]] row* slot_of(std::string_view key, std::uint32_t hash);
  row& free_slot(std::uint32_t hash);
  void grow();
  void evict(row& victim);

  std::size_t bytes_max_;
  std::vector<row_set> sets_ = std::vector<row_set>(1);  ///< a power of two
  std::size_t row_bytes_ = 0;
  std::size_t next_victim_ = 0;
};

}  // namespace troupe::durable
