// remedy: advice for operators after a storage failure. Kept in one place, because wrong advice
// costs more than the corruption: none of it deletes or replaces the only copy. Independent of
// where it is shown.
#pragma once

#include <string>

#include "persistence/status.hpp"

namespace troupe::persistence {

/// The message of a failure that stops the node or prevents its start, followed by the advice.
std::string with_remedy(const status& failure);

}  // namespace troupe::persistence
