// process_figures: the resource usage of this process, as the system reports it. Independent of
// limits and alerts.
#pragma once

#include <cstdint>

namespace troupe::http {

/// A value is 0 if the system does not report it.
struct process_figures {
  double cpu_seconds = 0;
  std::uint64_t resident_bytes = 0;
  std::uint64_t open_files = 0;
  std::uint64_t open_files_max = 0;
  std::uint64_t started_ms = 0;  ///< since the epoch
};

/// Lists every open file, so do not call it on a socket thread.
process_figures read_process_figures();
std::uint64_t resident_bytes();

}  // namespace troupe::http
