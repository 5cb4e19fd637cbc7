// renamed_backup: reads one group of a backup as a backup of its own, under another name and
// without its clients' sessions and its channels. Independent of files and clusters.
#pragma once

#include <cstddef>
#include <string>

#include "codec/backup_format.hpp"

namespace troupe::groups {

class renamed_backup {
 public:
  renamed_backup(codec::backup_reader::source from, std::string group, std::string new_name);

  /// Call it first. Empty, or why the group cannot have that name.
  [[nodiscard]] std::string begin();
  /// A backup_reader::source. It ends early if the original is damaged anywhere.
  [[nodiscard]] std::string read(std::size_t bytes);
  /// Empty, or the damage of the original.
  [[nodiscard]] const std::string& failure() const { return failure_; }

 private:
  [[nodiscard]] std::string next_frames();

  codec::backup_reader original_;
  const std::string group_;
  const std::string new_name_;
  codec::backup_writer writer_;
  codec::content_sum sum_;
  std::string unread_;
  std::string failure_;
  bool is_in_group_ = false;
  bool has_ended_ = false;
};

}  // namespace troupe::groups
