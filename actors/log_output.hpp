// log_output: enables logging for this process and reports suppressed lines. Independent of the
// content of lines; see actors/logging.hpp.
#pragma once

namespace troupe::actors {

/// Declares that a node runs in this process, so lines go to spdlog's default logger. Before that,
/// and in client-only programs, lines are logged only if the program has installed its own logger:
/// a library should not write to a program's output uninvited.
void log_as_node();

/// Logs how many lines the rate limit suppressed. Call it about once a second.
void tell_of_left_out_lines();

}  // namespace troupe::actors
