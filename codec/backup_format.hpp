// backup_format: the bytes of a backup, as docs/backup.md describes them: frames whose checksums
// cover the frame before, too, so that none can be missing, doubled or moved. Knows nothing of
// files, nor of what the records mean.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raft/expected.hpp"
#include "raft/types.hpp"

namespace troupe::codec {

/// Written by this program, which reads all up to it.
constexpr std::uint32_t backup_version = 1;
/// Frames of records end behind so many bytes; only a record that is longer makes a longer one.
constexpr std::size_t backup_frame_bytes = 1U << 20U;

struct backup_head {
  std::uint64_t made_ms = 0;  ///< since 1970
  std::string cluster;
  std::string program;                      ///< version of the program that made it
  std::vector<std::string> groups;          ///< in the order in which they follow
  std::vector<std::string> unregistered{};  ///< those of `groups` that had no processor
  friend bool operator==(const backup_head&, const backup_head&) = default;
};

/// The group's state once the entry at this index was applied.
struct backup_group {
  std::string name;
  raft::log_index index;
  raft::term term;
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
  std::string before_;  ///< kept: one is needed for each record
};

void append_record(std::string& out, const backup_record& r);

/// What is to be written, piece after piece.
class backup_writer {
 public:
  std::string begin(const backup_head& head);
  std::string begin_group(const backup_group& group);
  /// Encoded by append_record(); at least one.
  std::string records(std::string_view encoded);
  std::string end_group(std::uint64_t records, std::uint64_t hash);
  std::string end();

 private:
  std::string frame(char kind, std::string_view body);
  std::uint64_t last_ = 0;  ///< checksum of the frame before
  std::uint32_t groups_ = 0;
};

/// Reads a backup from its first byte to its last, and says of the first thing that is not as it
/// should be what it is, and where. After a failure it must not be asked again.
class backup_reader {
 public:
  template <class T>
  using understood = raft::expected<T, std::string>;
  /// Up to so many of the next bytes; fewer only at the end, or where they cannot be read.
  using source = std::function<std::string(std::size_t bytes)>;

  explicit backup_reader(source from) : from_(std::move(from)) {}

  /// First of all.
  understood<backup_head> begin();
  /// The next group; nothing once the backup is complete. Whatever is left of the one before is
  /// read and checked.
  understood<std::optional<backup_group>> next_group();
  /// Calls visit for some records of the group; the views live until it returns. False when it had
  /// no more, and all of them were what was backed up.
  understood<bool> next_records(const std::function<void(const backup_record&)>& visit);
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
  std::size_t groups_ = 0;  ///< begun
  bool in_group_ = false;
  content_sum sum_;
  std::string last_key_;  ///< of the group, with its space in front
  std::uint64_t last_ = 0;
  std::uint64_t at_ = 0;
};

}  // namespace troupe::codec
