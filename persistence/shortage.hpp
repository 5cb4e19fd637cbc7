// shortage: identifies transient failures, which end by themselves or with an operator's help.
// Nothing was written, and the operation can be retried. Independent of the caller.
#pragma once

#include <exception>
#include <new>
#include <system_error>

#include "persistence/status.hpp"

namespace troupe::persistence {

constexpr bool is_shortage(status_code code) {
  return code == status_code::lacking || code == status_code::no_space;
}

/// Whether it is caused by this machine at this moment, so that other replicas may not see it. An
/// array that is longer than any machine can hold fails everywhere.
inline bool is_shortage(const std::exception& e) {
  if (dynamic_cast<const std::bad_alloc*>(&e) != nullptr) {
    return dynamic_cast<const std::bad_array_new_length*>(&e) == nullptr;
  }
  const auto* failed = dynamic_cast<const std::system_error*>(&e);
  return failed != nullptr && (failed->code() == std::errc::not_enough_memory ||
                               failed->code() == std::errc::too_many_files_open ||
                               failed->code() == std::errc::too_many_files_open_in_system);
}

}  // namespace troupe::persistence
