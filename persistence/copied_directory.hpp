// copied_directory: whether the files of a data directory are copies of those that the node last
// ran on. Knows nothing of their age, and does not see a snapshot of the disk or a file overwritten
// in place.
#pragma once

#include <string>

namespace troupe::persistence {

/// True once for each copy; false where it cannot be told. The directory has to be open.
bool notice_copy(const std::string& directory);

}  // namespace troupe::persistence
