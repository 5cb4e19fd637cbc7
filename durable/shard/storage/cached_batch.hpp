// cached_batch: an entry's batch, which reads the shard's record and recently used actors and lanes
// from memory. Writes go through, so it never changes what an entry writes or returns.
//
// Every entry that writes a cached row ends by writing a new shard row. An entry that does not
// directly follow the last one, as after a snapshot or a batch that was not committed, compares
// that row with the cache and empties the cache if they differ. A failed entry that wrote to it
// empties it too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "durable/shard/storage/row_cache.hpp"
#include "durable/shard/storage/rows.hpp"
#include "persistence/prefix_discard.hpp"

namespace troupe::durable {

/// What a shard keeps between entries. Not thread-safe, so queries do not use it.
struct shard_cache {
  explicit shard_cache(std::size_t bytes_max) : rows(bytes_max) {}

  /// False if the rest belongs to no state, such as in the middle of an entry.
  bool is_valid = false;
  std::uint64_t last_index = 0;  ///< of the last entry, whether or not it wrote
  shard_record record;
  row_cache rows;
};

class cached_batch final : public state_batch, public persistence::discards_prefixes {
 public:
  /// For the entry at `index`. The references must outlive it.
  cached_batch(state_batch& stored, shard_cache& cache, raft::log_index index);

  /// As of the start of the entry, until keep().
  [[nodiscard]] const shard_record& shard() const { return cache_.record; }
  /// After an entry that succeeded and wrote this record.
  void keep(shard_record&& record);

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override;
  void scan(std::string_view prefix, std::string_view from,
            const persistence::key_visitor& visit) const override {
    stored_.scan(prefix, from, visit);
  }
  void scan_reverse(std::string_view prefix, std::string_view before,
                    const persistence::key_visitor& visit) const override {
    stored_.scan_reverse(prefix, before, visit);
  }
  void put(std::string_view key, std::string_view value) override;
  void erase(std::string_view key) override;
  void send(std::string_view group, std::string_view command) override {
    stored_.send(group, command);
  }
  void send_owed(std::string_view group, std::string_view command) override {
    stored_.send_owed(group, command);
  }
  [[nodiscard]] bool can_send(std::string_view group) const override {
    return stored_.can_send(group);
  }
  [[nodiscard]] bool has_spare_room(std::string_view group) const override {
    return stored_.has_spare_room(group);
  }
  /// Only for rows that are never cached.
  void discard(std::string_view prefix) override { persistence::discard_prefix(stored_, prefix); }
  [[nodiscard]] persistence::status read_status() const override { return stored_.read_status(); }

 private:
  state_batch& stored_;
  shard_cache& cache_;
};

}  // namespace troupe::durable
