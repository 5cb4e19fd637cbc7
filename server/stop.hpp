// stop: stops the server's node even if a processor never returns. Independent of why the
// server stops.
#pragma once

namespace troupe {
class node;
}

namespace troupe::apps {

/// Like node::stop(), which waits for every processor. If one does not return within two seconds,
/// or another actor within four, this logs it, flushes the state and ends the process with
/// `exit_code`. Nothing is lost: the entry that was being applied is in the log.
void stop_or_exit(node& running, int exit_code);

}  // namespace troupe::apps
