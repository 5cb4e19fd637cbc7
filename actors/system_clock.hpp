// system_clock: wall-clock time for timestamps in replicated data. Independent of its callers.
#pragma once

#include <chrono>
#include <cstdint>

namespace troupe {

/// Since 1970, in whole `Unit`s.
template <class Unit>
std::uint64_t system_now() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(std::chrono::duration_cast<Unit>(now).count());
}

inline std::uint64_t system_now_ms() {
  return system_now<std::chrono::milliseconds>();
}

}  // namespace troupe
