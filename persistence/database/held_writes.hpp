// held_writes: what one group has committed and the database does not have yet. Keys are whole keys
// of the database. Knows nothing of when they are written.
//
// Changes of hot keys are in a table, and all others in a change log. Dirty rows are *spilled* to
// that log before anything reads it as the whole state, so a round and a view are each the state
// after one commit.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "persistence/database/change_log.hpp"
#include "persistence/database/hot_rows.hpp"
#include "persistence/database/state_gaps.hpp"
#include "persistence/hot_keys.hpp"

namespace troupe::persistence {

/// The first changes of a log; what comes behind them is not seen.
struct changes_seen {
  std::shared_ptr<const change_log> log;
  std::size_t count = 0;
  bool is_written = false;  ///< the database has these changes too, so a reader may skip them
};

/// A batch's changes.
struct batch_changes {
  change_log plain;
  change_log hot;
};

/// The table at some moment.
struct table_stamp {
  std::uint64_t commits = 0;
  std::uint64_t removals = 0;
};

/// Thread-safe.
class held_writes {
 public:
  /// Starts with an empty table for the keys of the space with this prefix, unless it has one.
  void keep_hot(const hot_keys& keys, std::string space_prefix);
  /// None if the table is for another space.
  [[nodiscard]] hot_keys hot_in(std::string_view space_prefix) const;
  [[nodiscard]] bool has_table() const;

  /// Takes the changes over; or, where that throws, none. Returns by how much the held bytes have
  /// grown, modulo 2^64.
  std::uint64_t add(batch_changes& committed);
  /// Frees large values that later changes have overwritten, so that they do not force an early
  /// round. Call it for every commit: it takes amortized constant time. Returns the bytes freed.
  [[nodiscard]] std::uint64_t drop_overwritten();

  /// What is held at this moment, then the written logs that are still in memory; newest first.
  [[nodiscard]] std::vector<changes_seen> seen() const {
    const std::lock_guard guard(mutex_);
    return seen_now();
  }
  /// Calls `beside` at the same moment: between two commits, and not between a write to the
  /// database and end_writing().
  template <class Beside>
  [[nodiscard]] std::vector<changes_seen> seen(bool spills, const Beside& beside) {
    const std::lock_guard guard(mutex_);
    if (spills) spill();
    auto all = seen_now();
    beside(stamp());
    return all;
  }

  struct table_lookup {
    std::optional<hot_rows::stored_value> value;  ///< nullopt if the table does not know
    table_stamp stamp;
  };
  [[nodiscard]] table_lookup find_hot(std::string_view key);
  /// `value` was read from what seen() returned at `stamp`, and from the database at that moment.
  void remember(std::string_view key, const hot_rows::stored_value& value, const table_stamp& at);

  /// Everything that is held: it is to be written now and stays visible until end_writing(). What
  /// is added meanwhile is the next round's. nullptr when there is nothing. What was begun and not
  /// ended comes again, by itself.
  std::shared_ptr<const change_log> begin_writing();
  /// The database has what begin_writing() answered. Answers how many bytes fewer are held.
  std::uint64_t end_writing();
  /// As if nothing were held, but for what is being written, and there were no table.
  /// Answers how many bytes fewer are.
  std::uint64_t clear();
  [[nodiscard]] std::uint64_t bytes() const;

  /// Whoever writes to the database knows of this group: set and reset by it alone.
  std::atomic<bool> is_waiting = false;
  std::atomic<bool> is_abandoned = false;  ///< what it holds is dropped instead of written
  /// Of the group's whole state. seen() is the place to read its version.
  const std::shared_ptr<state_gaps> gaps = std::make_shared<state_gaps>();

 private:
  [[nodiscard]] std::vector<changes_seen> seen_now() const;
  [[nodiscard]] table_stamp stamp() const;
  [[nodiscard]] bool is_in_table_space(std::string_view key) const;
  void spill();
  /// Brings counted_bytes_ up to date, and returns its growth modulo 2^64.
  std::uint64_t recount();

  mutable std::mutex mutex_;
  hot_keys hot_;
  std::optional<hot_rows> table_;
  table_stamp base_;  ///< all commits, and the removals of earlier tables
  /// Of added_ and the dirty rows, as last returned. A view's spill returns nothing.
  std::uint64_t counted_bytes_ = 0;
  std::uint64_t counted_writing_bytes_ = 0;  ///< of being_written_, likewise
  std::shared_ptr<change_log> added_ = std::make_shared<change_log>();
  std::uint64_t kept_bytes_ = 0;  ///< of added_, after it last dropped overwritten changes
  std::shared_ptr<const change_log> being_written_;
  std::array<std::weak_ptr<const change_log>, 3> written_;  ///< by the last rounds, newest first
};

}  // namespace troupe::persistence
