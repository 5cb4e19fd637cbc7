// process_figures: what this process takes of its machine, as the system tells it. Knows nothing of
// what is too much.
#pragma once

#include <cstdint>

namespace troupe::http {

/// A figure is 0 where the system does not say.
struct process_figures {
  double cpu_seconds = 0;
  std::uint64_t resident_bytes = 0;
  std::uint64_t open_files = 0;
  std::uint64_t open_files_max = 0;
  std::uint64_t started_ms = 0;  ///< since the epoch
};

/// Lists every open file: not for a thread that serves sockets.
process_figures read_process_figures();
std::uint64_t resident_bytes();

}  // namespace troupe::http
