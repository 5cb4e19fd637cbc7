// deleted_data: removes deleted keys and values from RocksDB's files, to free their space or to
// erase them. Independent of what they were. Thread-safe; its compactions block, one at a time.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "persistence/status.hpp"

namespace rocksdb {
class DB;
}

namespace troupe::persistence {

/// RocksDB replaces a MANIFEST that is longer. Its list of tables fits about 2,400 of them.
inline constexpr std::size_t manifest_bytes_max = 256U << 10U;

/// A compaction then reads at most four times the bytes that it frees.
constexpr bool is_worth_compacting(std::uint64_t deleted_bytes, std::uint64_t range_bytes) {
  constexpr std::uint64_t gain_bytes_min = 16U << 20U;
  return deleted_bytes >= gain_bytes_min && deleted_bytes >= range_bytes / 4;
}

/// Estimates the size of these keys and their values by reading a few. RocksDB itself assumes that
/// a deletion frees an average value, and looks at deletions only when other writes flush them.
std::uint64_t estimate_stored_bytes(rocksdb::DB& db, const std::vector<std::string_view>& keys);

class deleted_data {
 public:
  explicit deleted_data(rocksdb::DB& db) : db_(db) {}

  /// Frees the space of what is deleted in the range. If this fails, a later compaction does.
  void compact(std::string_view first, std::string_view last);
  /// See state_store::scrub().
  status scrub(const std::function<bool()>& wait);
  /// Ends the running compaction, and fails all later ones.
  void cancel() { is_cancelled_ = true; }

 private:
  status rewrite_tables();
  status replace_manifest();

  rocksdb::DB& db_;
  std::mutex compacting_;
  std::atomic<bool> is_cancelled_{false};
};

}  // namespace troupe::persistence
