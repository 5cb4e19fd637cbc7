// event_cache: the stored events that polls have read, with an index by key. A node thus reads an
// event once for all watchers, and a poll visits only its own. Only polls fill it, from committed
// state, so it costs a write nothing. Independent of how polls wait. Thread-safe.
//
//   bound   the events that the store had at the last poll, and 24 bytes for each of their changes
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "processors/kv/event_pages.hpp"

namespace troupe::processors::kv {

struct watched_keys {
  std::string_view prefix;
  bool is_key = false;  ///< only the key `prefix` itself

  [[nodiscard]] bool contains(std::string_view key) const {
    return is_key ? key == prefix : key.starts_with(prefix);
  }
};

class event_cache {
 public:
  /// Returns false to stop.
  using visitor = std::function<bool(std::uint64_t number, const std::string& encoded)>;

  /// Visits, in order, the events of `view` from the number `from` on that change a watched key.
  /// `stored` is from `view`, and still has that event. Throws std::runtime_error if a row is
  /// missing, corrupt or unreadable. Blocks, on the disk and on other polls.
  void find(const state_view& view, const store_record& stored, std::uint64_t from,
            const watched_keys& watched, const visitor& visit);
  /// Does not block: the next find() starts over.
  void invalidate() { is_invalid_ = true; }

 private:
  /// Consecutive events whose numbers have the same quotient by a fixed block size. A poll searches
  /// each block after its cursor, and needs no earlier one.
  struct block {
    std::uint64_t first = 0;
    std::deque<std::string> events{};
    /// A key in `events`, and the number of its event. Sorted.
    std::vector<std::pair<std::string_view, std::uint64_t>> keys{};

    [[nodiscard]] std::uint64_t end() const { return first + events.size(); }
    void extend(const state_view& view, const store_record& stored, std::uint64_t stop);
    /// Ascending, and within [from, stop).
    [[nodiscard]] std::vector<std::uint64_t> numbers_of(const watched_keys& watched,
                                                        std::uint64_t from,
                                                        std::uint64_t stop) const;
  };

  void drop_outdated(const durable::shard_record& stored);

  std::atomic<bool> is_invalid_{false};
  std::mutex mutex_;  ///< guards what follows it
  /// Within one epoch a number names one event, so older and newer views share the blocks.
  std::uint64_t epoch_ = 0;
  std::uint64_t history_ = 0;
  std::map<std::uint64_t, block> blocks_;  ///< by the lowest number that each can have
};

}  // namespace troupe::processors::kv
