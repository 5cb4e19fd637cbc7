// condemned_state: marks a state store as corrupt, so that the next start moves it away and
// rebuilds it from the log and other nodes. Independent of detection and of the rebuild.
#pragma once

#include <string>

#include "persistence/status.hpp"

namespace troupe::persistence {

/// May be called while the store at `state_path` is open. Durable when it returns.
status condemn_state(const std::string& state_path);
[[nodiscard]] bool is_state_condemned(const std::string& state_path);
/// Moves the store to `state_path`.damaged, replacing an earlier one. It must be closed.
status put_state_aside(const std::string& state_path);

}  // namespace troupe::persistence
