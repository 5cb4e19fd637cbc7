// supervisor: reports the node's state to systemd, as a unit of Type=notify must (sd_notify(3)).
// Independent of what the states mean.
#pragma once

#include <string_view>

namespace troupe::apps {

/// "READY=1" or "STOPPING=1". Does nothing if NOTIFY_SOCKET is not set.
void tell_supervisor(std::string_view state);

}  // namespace troupe::apps
