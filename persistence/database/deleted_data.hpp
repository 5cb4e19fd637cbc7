// deleted_data: removes deleted keys and values from RocksDB's files, to free their space or to
// erase them. Independent of what they were. Thread-safe; its compactions block, one at a time.
//
// RocksDB frees a deleted value only when later writes happen to compact its table. So the node
// compacts the range of all erased keys once their estimate reaches 16 MiB and 25% of that range,
// and on a full disk after any deletion. It then pauses for five times as long as that took. The
// estimate is only in memory, and starts at 0 after a restart.
#pragma once

#include <algorithm>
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

/// RocksDB replaces a MANIFEST that is longer, and a scrub writes that much to make it do so. Once
/// the list of tables alone is longer, every change writes the whole list again. A table takes 110
/// bytes there, and each installed group of 1 MiB or more has its own. So the limit fits four
/// tables per MiB of the disk, and at most 76,000: one for each of 55,000 groups, and 1 TB more.
constexpr std::uint64_t manifest_bytes_max(std::uint64_t disk_bytes) {
  return std::clamp<std::uint64_t>(disk_bytes / 2048, 256U << 10U, 8U << 20U);
}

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
