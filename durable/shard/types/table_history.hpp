// table_history: the rows that workers' handlers have recently replaced, so that a query can read
// the tables of its state while commands continue, and a worker can update its cache. It is one
// replica's memory, and no part of the state. Independent of actors and entries. Thread-safe.
//
// A change is found by the stamp that it has produced. No other change produces that stamp, so one
// from an entry that was undone or lost is harmless, and nothing needs to be invalidated.
//
//   bound   `bytes_max`, above which the oldest changes are dropped
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "durable/shard/types/actor_tables.hpp"

namespace troupe::durable {

class table_history {
 public:
  explicit table_history(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  [[nodiscard]] std::size_t bytes_max() const { return bytes_max_; }
  void add(std::uint64_t stamp_before, std::uint64_t stamp, replaced_rows replaced);
  /// Makes one of `tables`, which have `stamp`, read as it did at `wanted`. Returns false if that
  /// is no ancestor, or too old, or if the table has been cleared since. Adds what it has
  /// copied to `bytes`.
  [[nodiscard]] bool rewind(actor_tables& tables, std::string_view table, std::uint64_t stamp,
                            std::uint64_t wanted, std::size_t& bytes) const;
  /// The keys of `table` that were written between two ancestors of `stamp`, in either order.
  /// Nullopt if rewind() would fail for one of them. Adds what it has visited to `bytes`.
  [[nodiscard]] std::optional<std::set<std::string>> keys_between(std::string_view table,
                                                                  std::uint64_t stamp,
                                                                  std::uint64_t one,
                                                                  std::uint64_t other,
                                                                  std::size_t& bytes) const;

 private:
  struct change {
    std::uint64_t stamp_before = 0;
    replaced_rows replaced{};
    std::size_t bytes = 0;
  };

  [[nodiscard]] std::shared_ptr<const change> find(std::uint64_t stamp) const;
  [[nodiscard]] bool has_change_after(std::uint64_t stamp) const;
  /// The changes that lead from `wanted` to `stamp`, the newest first. Fails like rewind().
  [[nodiscard]] std::optional<std::vector<std::shared_ptr<const change>>> path(
      std::string_view table, std::uint64_t stamp, std::uint64_t wanted, std::size_t& bytes) const;

  const std::size_t bytes_max_;
  mutable std::mutex mutex_;
  std::unordered_map<std::uint64_t, std::shared_ptr<const change>> changes_;  ///< by stamp
  std::unordered_multiset<std::uint64_t> stamps_before_;                      ///< of `changes_`
  std::deque<std::uint64_t> order_;
  std::size_t bytes_ = 0;
};

}  // namespace troupe::durable
