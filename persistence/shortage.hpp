// shortage: identifies transient failures, which end by themselves or with an operator's help.
// Nothing was written, and the operation can be retried. Independent of the caller.
#pragma once

#include "persistence/status.hpp"

namespace troupe::persistence {

constexpr bool is_shortage(status_code code) {
  return code == status_code::lacking || code == status_code::no_space;
}

}  // namespace troupe::persistence
