// logging: where the server's log lines go and how they look.
#pragma once

#include <string>

#include "server/options.hpp"

namespace troupe::apps {

/// Sets spdlog's default logger. Empty on success, else the file's name, what is wrong and the fix.
std::string start_logging(const trouped_options& options);
/// Goes on in a new file where the old one was: log rotation has moved that away. When it cannot be
/// opened the old one is kept, and says so. Only where there is a log file.
void reopen_log();

}  // namespace troupe::apps
