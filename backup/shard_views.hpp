// shard_views: the states of this node's shards that a backup has pinned, and their export in the
// parts of backup/backup_exports.hpp. Independent of other nodes, and of holds.
//
// Thread-safe. Bound: `views_max` views, each dropped when it has not been used for `idle_timeout`.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "codec/backup_format.hpp"
#include "durable/protocol.hpp"
#include "persistence/state_store.hpp"

namespace troupe::durable {

/// No cluster has this origin, so a shard from a backup is stopped wherever it is restored.
/// Otherwise it would exchange messages with shards that are not restored yet. In backups.
inline constexpr std::uint64_t backup_origin = 1;

class pinned_shard {
 public:
  pinned_shard(raft::group_id group, persistence::pinned_state state)
      : group_(group), state_(std::move(state)) {}

  // These two throw std::runtime_error if a row is corrupt or cannot be read, and channels() also
  // during a restore.
  [[nodiscard]] channels_reply channels() const;
  [[nodiscard]] std::uint32_t version() const;
  /// Parts are numbered from 0 and read in order; the latest one can be read again. Errors:
  /// invalid_argument, storage_failed.
  raft::expected<std::string, error> part(std::uint64_t number);

 private:
  [[nodiscard]] std::string next_part();

  const raft::group_id group_;
  const persistence::pinned_state state_;
  std::mutex guard_;
  std::uint64_t next_ = 0;
  std::string last_;  ///< the part before `next_`
  std::string from_;  ///< the key at which the next part starts
  codec::content_sum sum_;
};

class shard_views {
 public:
  static constexpr std::size_t views_max = 256;

  explicit shard_views(std::chrono::milliseconds idle_timeout = std::chrono::minutes{1})
      : idle_timeout_(idle_timeout) {}

  /// Creates the view if necessary. False if there are too many.
  bool add(const std::string& view, std::uint32_t shard, std::shared_ptr<pinned_shard> pinned);
  /// Null if the view has no such shard. Either way it counts as a use of the view.
  std::shared_ptr<pinned_shard> find(const std::string& view, std::uint32_t shard);
  void drop(const std::string& view);
  /// A view keeps the database open.
  void clear();

 private:
  struct pinned_view {
    std::chrono::steady_clock::time_point used;
    std::map<std::uint32_t, std::shared_ptr<pinned_shard>> shards;
  };
  void drop_idle(const std::stop_token& stop);

  const std::chrono::milliseconds idle_timeout_;
  std::mutex guard_;
  std::condition_variable_any stopped_;
  std::map<std::string, pinned_view> views_;
  std::jthread expiry_;  ///< starts with the first view
};

}  // namespace troupe::durable
