// state_gaps: the ranges of a group's committed state in which scans have found only erased keys,
// so that later scans can jump over them. RocksDB steps over each erased key until a compaction
// drops it, which would make draining a range quadratic. Only in memory; it never changes what a
// scan returns. Independent of RocksDB. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "persistence/database/change_log.hpp"
#include "persistence/database/empty_ranges.hpp"

namespace troupe::persistence {

class state_gaps {
 public:
  /// One scan of `range` in the state at `version`. The gaps and the range must outlive it.
  class scan {
   public:
    scan(state_gaps& of, std::uint64_t version, const key_range& range);
    ~scan();
    scan(const scan&) = delete;
    scan& operator=(const scan&) = delete;

    /// The first gap in the range that ends after `start`.
    [[nodiscard]] std::optional<key_range> first_from(std::string_view start) const;
    /// The last gap in the range that starts before `end`.
    [[nodiscard]] std::optional<key_range> last_before(std::string_view end) const;
    /// The scan has found no key in [start, end).
    void found(std::string_view start, std::string_view end);

   private:
    friend class state_gaps;

    state_gaps& of_;
    const std::uint64_t version_;
    const key_range& range_;
    /// No commit since `version_` has put a key of the range below this. Nullopt: none at all.
    std::optional<std::string> first_put_;
  };

  /// Rises with every commit. Read it under the lock that orders commits.
  [[nodiscard]] std::uint64_t version() const { return version_; }
  /// Call it under that lock, before the changes become visible.
  void commit(const change_log& changes);
  /// For a change of the state that is not a commit.
  void clear();

 private:
  std::mutex mutex_;
  std::atomic<std::uint64_t> version_{0};  ///< changes under the mutex
  empty_ranges ranges_;
  std::vector<scan*> scans_;
};

}  // namespace troupe::persistence
