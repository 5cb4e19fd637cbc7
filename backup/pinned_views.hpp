// pinned_views: the states of this node's groups that a backup has pinned, and their export in
// parts (docs/specification/disk-format.md#backup-file). Independent of other nodes, and of holds.
//
// Thread-safe. Bound: `views_max` views, each dropped when it has not been used for `idle_timeout`.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "actors/loop_actor.hpp"
#include "codec/backup_format.hpp"
#include "codec/channel_commands.hpp"
#include "durable/protocol.hpp"
#include "groups/channels/channel_request.hpp"
#include "persistence/state_store.hpp"

namespace troupe::durable {

/// No cluster has this origin, so a shard from a backup is stopped wherever it is restored.
/// Otherwise it would exchange messages with shards that are not restored yet. In backups.
inline constexpr std::uint64_t backup_origin = 1;

/// A shard is saved without its restore mark, and stopped unless it is its app's only one.
enum class saved_as : std::uint8_t { it_is, only_shard, stopped_shard };

class pinned_group {
 public:
  /// `find` is for groups::outgoing_row_to_save(). Without it, rows are saved as they are.
  pinned_group(raft::group_id group, persistence::pinned_state state, saved_as form,
               groups::receiver_finder find = {})
      : group_(group), state_(std::move(state)), form_(form), find_(std::move(find)) {}

  // These two are for shards. They throw std::runtime_error if a row is corrupt or cannot be read,
  // and channels() also during a restore.
  [[nodiscard]] channels_reply channels() const;
  [[nodiscard]] std::uint32_t version() const;
  /// See the free function.
  [[nodiscard]] bool uses_channels() const;
  /// `from` is that of codec::channel_rows_query. Throws like channels().
  [[nodiscard]] codec::channel_page channel_rows(std::string from) const;
  /// Parts are numbered from 0 and read in order. The latest one can be read again, and part 0
  /// starts over. Errors: invalid_argument, storage_failed.
  raft::expected<std::string, error> part(std::uint64_t number);

 private:
  [[nodiscard]] std::string next_part();
  /// Empty if the record is saved as it is.
  [[nodiscard]] std::string rewritten(std::string_view key, std::string_view value) const;

  const raft::group_id group_;
  const persistence::pinned_state state_;
  const saved_as form_;
  const groups::receiver_finder find_;
  std::mutex guard_;
  std::uint64_t next_ = 0;
  std::string last_;  ///< the part before `next_`
  std::string from_;  ///< the key at which the next part starts
  codec::content_sum sum_;
};

/// Whether the group has channels. Those between hashed shards do not count. False if the state
/// cannot be read.
bool uses_channels(const persistence::pinned_state& state);

class pinned_views {
 public:
  static constexpr std::chrono::seconds idle_timeout{60};

  pinned_views(caf::actor_system& system, std::size_t views_max)
      : system_(system), views_max_(views_max) {}

  /// Creates the view if necessary. False if there are too many, or after stop().
  bool add(const std::string& view, std::uint32_t shard, std::shared_ptr<pinned_group> pinned);
  /// Null if the view has no such shard. Either way it counts as a use of the view.
  std::shared_ptr<pinned_group> find(const std::string& view, std::uint32_t shard);
  void drop(const std::string& view);
  /// Drops all views, which keep the database open. Call it before the system ends.
  void stop();

 private:
  struct pinned_view {
    int idle_checks = 0;  ///< since its last use
    std::map<std::uint32_t, std::shared_ptr<pinned_group>> shards;
  };
  actors::loop_actor::time_point drop_idle(actors::loop_actor::time_point now);

  caf::actor_system& system_;
  const std::size_t views_max_;
  std::mutex guard_;
  std::map<std::string, pinned_view> views_;
  /// Starts with the first view.
  actors::loop_actor expiry_{"view_expiry", actors::loop_actor::runs::detached};
};

}  // namespace troupe::durable
