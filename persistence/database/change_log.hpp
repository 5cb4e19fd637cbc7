// change_log: puts and erasures of keys in the order they were made, readable by key. What is only
// written costs a copy into a buffer: each index is built when a read first needs it.
// Knows nothing of what lies below the changes, and of groups.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "persistence/database/state_keys.hpp"

namespace troupe::persistence {

/// Points into the log that it came from.
struct change {
  const char* bytes = nullptr;  ///< the key, and behind it the value
  std::uint32_t key_bytes = 0;
  std::uint32_t value_bytes = 0;
  bool is_erased = false;
  std::uint8_t section = 0;    ///< see change_log::section_offset
  std::uint32_t key_hash = 0;  ///< computed once, for every table that the change enters

  [[nodiscard]] std::string_view key() const { return {bytes, key_bytes}; }
  [[nodiscard]] std::string_view value() const { return {bytes + key_bytes, value_bytes}; }
};

/// One thread writes; any may read at the same time what was there when append() or size()
/// returned. Keys and values are shorter than 4 GiB.
class change_log {
 public:
  /// Keys with the same byte at this offset form a section, and only the sections that a range has
  /// touched are kept in order. Processors usually begin a key with its kind, and scan few kinds.
  static constexpr std::size_t section_offset = state_prefix_bytes;

  change_log() = default;
  change_log(const change_log&) = delete;
  change_log& operator=(const change_log&) = delete;

  /// The key is `prefix` and `key`, one behind the other.
  void put(std::string_view prefix, std::string_view key, std::string_view value);
  void erase(std::string_view prefix, std::string_view key);
  /// Erases the key, and adds it to discarded(). The other readers of this class ignore that.
  void discard(std::string_view prefix, std::string_view key);
  /// Forgets all but the first `count` changes; no longer than nobody else reads.
  void truncate(std::size_t count);
  /// Takes over all changes of `later`, behind its own; or, where that throws, none.
  void append(change_log& later);
  /// The same, but a value overwrites its key's newest one if that has the same size, so a key that
  /// is written often takes memory only once. The other changes are packed without gaps. Only while
  /// nobody else reads.
  void merge(change_log& later);

  [[nodiscard]] std::size_t size() const;
  /// Oldest first. Only for the thread that writes.
  [[nodiscard]] const std::vector<change>& all() const { return changes_; }
  /// What the changes take in memory.
  [[nodiscard]] std::uint64_t bytes() const;
  /// Whether find() has been called on its changes.
  [[nodiscard]] bool was_searched() const;

  /// The keys that discard() got among the first `seen` changes.
  [[nodiscard]] std::vector<std::string> discarded(std::size_t seen) const;
  /// The newest of the first `seen` changes that is of this key.
  [[nodiscard]] std::optional<change> find(std::string_view key, std::size_t seen) const;
  /// The newest of the first `seen` changes of each key in [start, end), in order of the keys; the
  /// first `count_max` of them.
  [[nodiscard]] std::vector<change> range(std::string_view start, std::string_view end,
                                          std::size_t seen, std::size_t count_max) const;
  /// The same in reverse order, so the last `count_max` of them.
  [[nodiscard]] std::vector<change> reverse_range(std::string_view start, std::string_view end,
                                                  std::size_t seen, std::size_t count_max) const;
  /// The newest change of each key, in order of the keys. Builds no index. Only when nobody writes
  /// any more: it takes long, and so takes no lock that readers would wait for.
  [[nodiscard]] std::vector<change> newest() const;
  /// A log with the same effect and only the newest change of each key, which shares the buffers
  /// of those changes. No other thread may write.
  [[nodiscard]] std::shared_ptr<change_log> without_overwritten() const;
  /// The newest of the first `seen` changes of each key, for a reader that scans all of them. It
  /// sorts them without the lock that commits need. The copy points into this log's buffers.
  [[nodiscard]] std::unique_ptr<const change_log> sorted_copy(std::size_t seen) const;

 private:
  using position = std::uint32_t;
  static constexpr position no_position = UINT32_MAX;

  /// The position of one change per key. An open-addressing hash table: in a node-based one, cache
  /// misses make a lookup take longer than a small command.
  class key_table {
   public:
    explicit key_table(const std::vector<change>& changes) : changes_(changes) {}

    [[nodiscard]] position find(std::string_view key) const;
    [[nodiscard]] position find(const change& of_key) const;
    /// Reads no key, so it may name another key with the same hash.
    [[nodiscard]] position guess(const change& of_key) const;
    void prefetch(const change& of_key) const;
    /// Returns the key's position before. Storing no_position removes a key and never throws.
    position exchange(const change& of_key, position next);
    /// Afterwards exchange() does not throw for this many new keys.
    void reserve(std::size_t keys);
    void clear();

   private:
    struct slot {
      std::uint32_t hash = 0;  ///< 0: never used
      position at = no_position;
    };
    /// The key's slot, or the unused one at which the search ended.
    [[nodiscard]] std::size_t slot_of(std::string_view key, std::uint32_t hash) const;
    void grow();

    const std::vector<change>& changes_;
    std::vector<slot> slots_;  ///< a power of two; at most half are used
    std::size_t used_ = 0;
  };

  struct buffer {
    std::shared_ptr<char[]> bytes;
    std::size_t size = 0;

    [[nodiscard]] bool has(const change& c) const;
  };

  struct probe {
    std::string_view key;
    std::size_t behind;  ///< stands before the change at this position of the same key
  };
  struct order {
    using is_transparent = void;
    const std::vector<change>* changes;
    bool operator()(position a, position b) const;
    bool operator()(position a, const probe& b) const;
    bool operator()(const probe& a, position b) const;
  };

  char* room_for(std::size_t bytes);
  void add(std::string_view prefix, std::string_view key, std::string_view value, bool is_erased);
  void prefetch_newest(std::span<const change> of_keys, std::size_t round) const;
  [[nodiscard]] bool overwrite(const change& newer);
  void clear();
  /// Afterwards latest_ has all changes.
  void build_table() const;
  /// Afterwards index_ has at least all changes in [start, end).
  void build_index(std::string_view start, std::string_view end) const;

  mutable std::mutex mutex_;
  std::vector<change> changes_;
  std::vector<position> discards_;  ///< ascending
  std::vector<buffer> buffers_;     ///< in the order of their changes
  std::size_t buffer_bytes_ = 0;    ///< of all buffers
  bool shares_buffers_ = false;     ///< with another log, whose readers must see no overwriting
  std::size_t next_buffer_ = 512;
  char* free_ = nullptr;  ///< in the last buffer
  std::size_t free_bytes_ = 0;
  mutable std::set<position, order> index_{order{&changes_}};  ///< by key, then oldest first
  mutable std::size_t indexed_ = 0;                            ///< it has seen so many changes
  mutable std::bitset<256> indexed_sections_;                  ///< and has those of these sections
  // For find() and merge(), which do not need the keys in order.
  mutable key_table latest_{changes_};
  mutable std::vector<position> previous_;  ///< for each change in latest_: its key's one before
  mutable bool was_searched_ = false;
};

}  // namespace troupe::persistence
