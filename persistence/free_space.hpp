// free_space: the free space of a file system, as the OS reports it. Independent of thresholds.
#pragma once

#include <cstdint>
#include <string>

namespace troupe::persistence {

/// Unlimited if the OS does not report it.
struct free_space {
  std::uint64_t free_bytes = UINT64_MAX;  ///< for unprivileged users
  std::uint64_t all_bytes = UINT64_MAX;
};

/// Of the file system that holds `path`.
free_space free_space_at(const std::string& path);

}  // namespace troupe::persistence
