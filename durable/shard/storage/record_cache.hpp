// record_cache: the shard's record, decoded, from one entry to the next. An entry that does not
// directly follow the last one, as after a snapshot or a batch that was not committed, reads it
// again. Not thread-safe, so queries do not use it.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "durable/shard/storage/restore_mark.hpp"
#include "durable/shard/storage/rows.hpp"

namespace troupe::durable {

class record_cache {
 public:
  explicit record_cache(bool is_one_of_several) : has_restore_mark_(is_one_of_several) {}

  /// As of the start of the entry at `index`.
  const shard_record& before(raft::log_index index, const state_view& rows) {
    if (std::exchange(last_index_, index.value()) + 1 == index.value() && is_valid_) return record_;
    is_valid_ = false;
    const auto stored = find_row<shard_record>(rows, row_key(row_kind::shard));
    record_ = stored.value_or(shard_record{});
    // It changes without the shard row.
    if (has_restore_mark_) record_.status.restore = load_restore_mark(rows);
    is_valid_ = stored.has_value();  // a failed read looks like a missing row
    return record_;
  }
  /// After an entry that succeeded and wrote this record.
  void keep(shard_record record) {
    record_ = std::move(record);
    is_valid_ = true;
  }

 private:
  const bool has_restore_mark_;
  bool is_valid_ = false;
  std::uint64_t last_index_ = 0;  ///< of the last entry, whether or not it wrote
  shard_record record_;
};

}  // namespace troupe::durable
