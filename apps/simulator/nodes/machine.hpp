// machine: the clocks, the randomness and the disk space that a simulated node sees. The linker
// redirects the standard library's functions here (CMakeLists.txt), so no call in Troupe can
// escape them.
#pragma once

#include <chrono>
#include <random>
#include <string>

#include "persistence/memory_state.hpp"

namespace troupe::simulated {

struct machine {  // NOLINT(bugprone-random-generator-seed): the simulation seeds it
  std::chrono::steady_clock::time_point steady;
  std::chrono::system_clock::time_point wall;
  std::mt19937_64 random;
  bool is_disk_full = false;
};

/// The machine whose code runs on this thread. Null: the real one.
inline thread_local machine* running_machine = nullptr;

/// The state store at `path` loses everything, and its node has to replay its log.
void erase_states(const std::string& path);
/// The rows of a group in that store; null if it has none.
const persistence::memory_keys* stored_rows(const std::string& path, raft::group_id group);

}  // namespace troupe::simulated
