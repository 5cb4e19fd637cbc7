// finding: the two ways in which a run of the explorer can end badly.
#pragma once

#include <string>

namespace troupe::durable::explorer {

/// A mistake in the test or in its plan file, which ends the exploration. It is no std::exception,
/// so that the test's own handlers let it pass.
struct misuse {
  std::string message;
};

/// Why a run failed.
struct finding {
  std::string what;      ///< completes "seed 7 ..."; equal for runs that fail in the same way
  std::string detail{};  ///< may differ between them
};

}  // namespace troupe::durable::explorer
