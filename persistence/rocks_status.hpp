// rocks_status: RocksDB's outcomes in our words. Knows nothing of what was read or written.
#pragma once

#include <string_view>

#include "persistence/status.hpp"

namespace rocksdb {
class Status;
}

namespace troupe::persistence {

/// In the text of an open's error if it was not allowed to wait any longer.
inline constexpr std::string_view descriptor_wait_ended = "not waiting for a file descriptor";

/// RocksDB keeps only the text of errno. That of ENFILE starts like that of EMFILE.
inline constexpr std::string_view no_descriptors_text = "Too many open files";

/// `doing` and `path` go into the message: "write /data/log: No space left on device".
status to_status(const rocksdb::Status& outcome, std::string_view doing, std::string_view path);

}  // namespace troupe::persistence
