// write_probe: finds out whether a directory's disk takes a write now. Independent of the stores.
#pragma once

#include <string>

#include "persistence/status.hpp"

namespace troupe::persistence {

/// Writes and syncs one block of a new file, and leaves nothing behind. Blocks for as long as the
/// disk does. Errors: no_space, also for a quota; lacking; io_error.
status probe_write(const std::string& directory);

}  // namespace troupe::persistence
