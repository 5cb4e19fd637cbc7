// apply_hold: how a processor makes its node hold an entry back; see applying/held_entry.hpp.
// Independent of how the entry is retried.
#pragma once

#include <stdexcept>

namespace troupe::actors {

/// Thrown by `apply` if this program must neither apply nor reject an entry, because other replicas
/// may do the opposite. The node holds the entry back, and reports what().
class incompatible_program final : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

}  // namespace troupe::actors
