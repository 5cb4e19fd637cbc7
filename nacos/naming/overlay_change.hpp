// overlay_change: an instance with what operators laid over it, and changes of that. Knows nothing
// of where overlays are kept and of HTTP. nacos/behaviour#instances, #overlays.
#pragma once

#include "nacos/naming/service.hpp"
#include "nacos/state/naming/naming_overlay_messages.hpp"

namespace troupe::naming {

using processors::naming::overlay_change;

/// The instance as users see it.
host laid_over(const host& registered, const processors::naming::instance_overlay& overlay);

}  // namespace troupe::naming
