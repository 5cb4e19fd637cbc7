// supervisor: tells systemd how far the node is, as a unit of Type=notify must
// (sd_notify(3)). Knows nothing of what the states mean.
#pragma once

#include <string_view>

namespace troupe::apps {

/// "READY=1", "STOPPING=1". Does nothing where NOTIFY_SOCKET is not set.
void tell_supervisor(std::string_view state);

}  // namespace troupe::apps
