// stored_view: reads of the keys of one space, out of RocksDB and of what is held over it, as they
// were at one moment. Knows nothing of batches, generations and applied indexes.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "persistence/database/damage_watch.hpp"
#include "persistence/database/held_writes.hpp"
#include "persistence/database/layered_cursor.hpp"
#include "troupe/processor.hpp"

namespace rocksdb {
class DB;
class Snapshot;
struct ReadOptions;
}  // namespace rocksdb

namespace troupe::persistence {

/// Where a scan runs among the keys that begin with `space_prefix`; nothing when no key can match.
/// `edge` is the `from` of state_view::scan(), or the `before` of scan_reverse().
std::optional<key_range> range_of(std::string_view space_prefix, std::string_view prefix,
                                  std::string_view edge, scan_order order);

[[nodiscard]] bool starts_with_any(std::string_view key, const std::vector<std::string>& prefixes);

/// A moment of the database and of what one group holds over it; keeps the database open while it
/// lives. Keys are whole keys. Thread-safe.
class stored_moment {
 public:
  stored_moment(std::shared_ptr<rocksdb::DB> db, const held_writes& held,
                std::shared_ptr<damage_watch> damage);
  ~stored_moment();
  stored_moment(const stored_moment&) = delete;
  stored_moment& operator=(const stored_moment&) = delete;

  /// A read that fails shows as absent and is remembered.
  [[nodiscard]] std::optional<std::string> get(const std::string& key) const;
  /// Over the range with `above`, if there is something, on top; ends with the next change of it.
  /// Whoever is done with it notes its status.
  [[nodiscard]] layered_cursor cursor(const key_range& range, scan_order order,
                                      const change_log* above) const;
  /// The cursor still returns such a key until the database has the deletion.
  [[nodiscard]] bool is_discarded(std::string_view key) const {
    return starts_with_any(key, discarded_);
  }
  void note(const rocksdb::Status& failure) const;
  /// Before the moment is shared: all reads count as failed.
  void fail(status why) { failed_ = std::move(why); }
  /// Before the moment is shared: it will be scanned whole, in the background. Its scans then evict
  /// no other blocks from the cache, and do not make commits wait.
  void scan_in_background() { is_background_ = true; }
  [[nodiscard]] status failure() const;

 private:
  [[nodiscard]] rocksdb::ReadOptions options() const;

  std::shared_ptr<rocksdb::DB> db_;
  std::shared_ptr<damage_watch> damage_;
  const rocksdb::Snapshot* snapshot_ = nullptr;
  std::shared_ptr<state_gaps> gaps_;
  std::uint64_t gaps_version_ = 0;
  bool is_background_ = false;
  std::vector<changes_seen> held_;
  std::vector<std::string> discarded_;  ///< the prefixes that `held_` deletes
  mutable std::mutex mutex_;            ///< guards what follows it
  mutable status failed_;
  mutable std::vector<std::unique_ptr<const change_log>> copies_;  ///< for background scans
};

/// The keys of the moment that begin with `space_prefix`.
std::unique_ptr<state_view> make_stored_view(std::unique_ptr<stored_moment> moment,
                                             std::string space_prefix);

}  // namespace troupe::persistence
