#include "actors/callback.hpp"

#include "actors/logging.hpp"

namespace troupe::actors {

void log_thrown(const char* what) noexcept {
  try {
    log_error("a completion callback threw an exception, which is ignored: {}", what);
  } catch (...) {  // NOLINT(bugprone-empty-catch): logging itself failed
  }
}

}  // namespace troupe::actors
