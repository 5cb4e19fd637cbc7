// declaration_warnings: what an app declares but would lose or never use. A node and the
// simulation log the warnings at their start. Independent of the app's stored state.
#pragma once

#include <string>
#include <vector>

#include "durable/app_definition.hpp"

namespace troupe::durable {

/// Throws std::invalid_argument for a member that would not be stored, and that the compiler could
/// not find. The value types of all this program's tables count, since no app declares them.
void require_listed_members(const app_definition& app);

/// Each names the struct or actor type, the mistake and the fix.
std::vector<std::string> warnings_of(const app_definition& app);
/// The same for the value types of this program's tables, whichever app uses them.
std::vector<std::string> warnings_of_row_types();

/// Logs both, but each text only once in a process: a test may start thousands of simulations.
void log_warnings(const app_definition& app);

}  // namespace troupe::durable
