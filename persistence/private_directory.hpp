// private_directory: keeps other users of the machine out of the directories that hold data.
// RocksDB creates its files for everyone to read, so the directory has to protect them.
#pragma once

#include <string>
#include <system_error>

#include "persistence/status.hpp"

namespace troupe::persistence {

/// Like std::filesystem::create_directories(), with the mode 750.
[[nodiscard]] std::error_code create_private_directories(const std::string& path);

/// Leaves access only to the directory's owner and group. Succeeds if it does not exist.
[[nodiscard]] status make_private(const std::string& directory);

}  // namespace troupe::persistence
