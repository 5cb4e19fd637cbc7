// log_reading: entries from where they stand, neighbours with one read of the disk, each verified
// by its checksum. Knows nothing of what else the log holds.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>

#include "persistence/segments/group_log.hpp"
#include "persistence/segments/log_segments.hpp"
#include "persistence/status.hpp"
#include "raft/entry.hpp"

namespace troupe::persistence {

/// Consecutive entries of a group, from the index `first` on.
struct placed_entries {
  raft::group_id group;
  raft::log_index first;
  std::span<const placed_entry> places;
};

/// Gets each entry, and of a bundle the part that was asked for; false ends the reading.
using take_entry = std::function<bool(raft::entry_ptr)>;

/// `files` holds every segment that the places name. Says corrupt, with group, index, segment and
/// offset, when an entry is not what belongs there.
status read_entries(const std::string& directory,
                    const std::map<segment_number, segment_file>& files,
                    const placed_entries& wanted, const take_entry& take);

}  // namespace troupe::persistence
