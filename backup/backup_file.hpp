// backup_file: reads a backup on this node's disk. Independent of what happens to its groups.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "codec/backup_format.hpp"
#include "persistence/open_file.hpp"

namespace troupe::groups {

/// Errors show when the file is read.
codec::backup_reader::source bytes_of_file(const std::string& path);
codec::backup_reader read_backup_file(const std::string& path);

/// Reads the groups in any order.
class indexed_backup {
 public:
  explicit indexed_backup(std::string path);

  /// The next records of reader() are then the group's. The first call reads the whole file.
  raft::expected<codec::backup_group, std::string> go_to(const std::string& group);
  [[nodiscard]] codec::backup_reader& reader() { return reader_; }
  /// Valid after go_to().
  [[nodiscard]] std::uint32_t level() const { return level_; }

 private:
  [[nodiscard]] std::string make_index();

  const std::string path_;
  std::shared_ptr<persistence::open_file> file_;
  codec::backup_reader reader_{nullptr};
  std::uint32_t level_ = 0;
  /// By codec::stored_id_of() the name, because that is all that a backup may know of a group.
  std::map<raft::group_id, codec::backup_reader::place> places_;
};

}  // namespace troupe::groups
