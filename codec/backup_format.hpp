// backup_format: the backup file format of docs/specification/disk-format.md. Each frame's checksum
// also covers the previous frame, which detects missing, duplicated and reordered frames.
// Independent of files and of what the records mean.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "codec/kind_layout.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"
#include "troupe/quota.hpp"

namespace troupe::codec {

/// The newest version, for backups of kinds with `has_ids` or a `layout`. Others have version 4 if
/// they have a kind, 3 if they have a `level`, 2 if they have apps of several shards, and
/// otherwise 1.
constexpr std::uint32_t backup_version = 5;
/// From this feature level on, a backup needs a cluster that has its level.
constexpr std::uint32_t backup_level_min = 3;
/// A record frame ends after this many bytes; only a larger record makes a larger frame.
constexpr std::size_t backup_frame_bytes = 1U << 20U;

/// A kind, a worker app, or an app with several shards. Each shard is a group of the backup, named
/// by shard_group_name().
struct backup_app {
  std::string name;
  std::uint32_t shard_count = 0;  ///< 0 for a kind
  std::uint32_t version = 0;      ///< the highest that is active in a shard; 0 with only one shard
  bool has_workers = false;       ///< only in a backup with a `level`
  bool is_partial = false;        ///< of a kind: only some of its groups were selected
  bool has_zones = false;         ///< of a kind: it had to stay in certain zones; from level 7
  kind_layout layout{};           ///< of a kind; from level 8
  quota limits{};                 ///< of a kind; from level 8
  bool has_tenants = false;       ///< of a kind: it is an app with a group for each tenant
  /// The types that are paused in all its tenants, as in placement::pause_record.
  std::map<std::string, std::uint64_t> pauses{};

  [[nodiscard]] bool is_kind() const { return shard_count == 0; }
  friend bool operator==(const backup_app&, const backup_app&) = default;
};

struct backup_head {
  std::uint64_t made_ms = 0;  ///< since 1970
  std::string cluster;
  std::string program;                      ///< version of the program that made it
  std::vector<std::string> groups;          ///< in file order
  std::vector<std::string> unregistered{};  ///< those of `groups` that had no processor
  std::vector<backup_app> apps{};
  std::uint32_t level = 0;  ///< the cluster's feature level; 0 if it was below backup_level_min
  bool has_ids = false;     ///< the groups of kinds have their `id`; from level 8
  friend bool operator==(const backup_head&, const backup_head&) = default;
};

/// The app of a shard's group `APP:SHARD`; any other name is returned as it is.
inline std::string_view app_of_shard(std::string_view group) {
  return group.substr(0, group.find(':'));
}

/// Whether `name` is one of the kinds among `apps`, or that of one of their groups.
bool is_of_kind(const std::vector<backup_app>& apps, std::string_view name);

/// Whether `name` selects the group. That of an app or a kind selects all of its groups.
bool selects(const backup_head& head, const std::string& name, const std::string& group);

/// The group's state after the entry at this index was applied. A kind's group that was removed
/// while the backup was made has no index and no records, and is not restored. Nor has a shard
/// without a surviving replica, which is restored empty.
struct backup_group {
  std::string name;
  raft::log_index index;
  raft::term term;
  raft::group_id id{};   ///< of the saved group of a kind; none if the backup does not record it
  bool is_copy = false;  ///< the group with that `id` had another name
  quota limits{};        ///< its overrides of its kind's; only with an `id`
  friend bool operator==(const backup_group&, const backup_group&) = default;
};

struct backup_record {
  char space = 0;  ///< see persistence/database/state_keys.hpp
  std::string_view key;
  std::string_view value;
  friend bool operator==(const backup_record&, const backup_record&) = default;
};

/// The hash that GET …/content shows, over records in the order of space and key.
class content_sum {
 public:
  void add(const backup_record& r);
  [[nodiscard]] std::uint64_t hash() const { return hash_; }
  [[nodiscard]] std::uint64_t records() const { return records_; }

 private:
  std::uint64_t hash_ = 0;
  std::uint64_t records_ = 0;
  std::string before_;  ///< a buffer reused for each record
};

void append_record(std::string& out, const backup_record& r);

/// What the parts of one group's export have said so far; see backup/pinned_views.hpp.
struct backup_part {
  backup_group group{};
  std::uint64_t records = 0;
  std::uint64_t hash = 0;
  bool is_last = false;
};

/// Produces the bytes of a backup, one piece per call.
class backup_writer {
 public:
  /// Calls the function below that fits a part of the group's export. None if it is malformed.
  /// An export has no ID, so the caller sets `id` and `limits` of `seen.group` first.
  std::optional<std::string> part(const std::string& group, std::string_view bytes,
                                  backup_part& seen);

  std::string begin(const backup_head& head);
  std::string begin_group(const backup_group& group);
  /// Encoded by append_record(); at least one.
  std::string records(std::string_view encoded);
  std::string end_group(std::uint64_t records, std::uint64_t hash);
  std::string end();

 private:
  std::string frame(char kind, std::string_view body);
  std::uint64_t last_ = 0;  ///< checksum of the previous frame
  std::uint32_t groups_ = 0;
  bool has_ids_ = false;
};

/// Reads a backup sequentially, and reports the first error with its offset. Must not be used after
/// a failure.
class backup_reader {
 public:
  template <class T>
  using understood = raft::expected<T, std::string>;
  /// Returns the next `bytes` bytes; fewer only at the end or after a read error.
  using source = std::function<std::string(std::size_t bytes)>;

  explicit backup_reader(source from) : from_(std::move(from)) {}

  /// Call this first.
  understood<backup_head> begin();
  /// The next group; empty at the end of the backup. The rest of the previous group is read and
  /// verified.
  understood<std::optional<backup_group>> next_group();
  /// Calls `visit` for the group's next records; the views are valid until it returns. False once
  /// the group is exhausted and verified.
  understood<bool> next_records(const std::function<void(const backup_record&)>& visit);
  /// Before or after a whole group.
  struct place {
    std::uint64_t byte = 0;
    std::uint64_t checksum = 0;
    std::size_t groups = 0;
  };
  [[nodiscard]] place where() const { return {at_, last_, groups_}; }
  /// The caller makes the source continue at that byte. The reader may have failed before.
  void go_to(const place& earlier);
  /// Of the group that was read last.
  [[nodiscard]] const content_sum& sum() const { return sum_; }

 private:
  struct frame {
    char kind = 0;
    std::string body;
  };
  [[nodiscard]] raft::unexpected<std::string> fail(const std::string& why) const;
  understood<std::string> take(std::size_t bytes);
  understood<frame> next_frame();
  understood<bool> visit_records(std::string_view body,
                                 const std::function<void(const backup_record&)>& visit);
  understood<bool> end_group(std::string_view body);

  source from_;
  backup_head head_;
  std::size_t groups_ = 0;  ///< started so far
  bool in_group_ = false;
  content_sum sum_;
  std::string last_key_;  ///< in this group, prefixed with its key space
  std::uint64_t last_ = 0;
  std::uint64_t at_ = 0;
};

}  // namespace troupe::codec
