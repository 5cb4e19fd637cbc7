// group_names: the names of the groups that were registered in a data directory, one per line in a
// text file; the log and the state know only ids. A name is hashed to find its id, so a torn or
// lost line costs only that name, and the file needs neither a checksum nor a sync. Not
// thread-safe.
#pragma once

#include <map>
#include <string>

#include "persistence/status.hpp"
#include "raft/types.hpp"

namespace troupe::persistence {

class group_names {
 public:
  /// A missing or unreadable file counts as empty.
  explicit group_names(std::string path);

  /// Appends a valid group name, unless it is recorded already.
  status record(const std::string& name);
  /// The recorded name, or the placeholder of codec/unnamed_group.hpp.
  [[nodiscard]] std::string name_of(raft::group_id group) const;

 private:
  std::string path_;
  std::map<raft::group_id, std::string> names_;
  bool may_be_torn_ = false;  ///< the file may end in the middle of a line
};

}  // namespace troupe::persistence
