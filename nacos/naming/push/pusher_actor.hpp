// pusher_actor: the actor behind nacos/naming/push/push.hpp, which says what it does. For code that
// works with CAF's headers.
#pragma once

#include <memory>

#include "nacos/naming/changed_services.hpp"
#include "nacos/naming/messages.hpp"
#include "nacos/naming/push/push.hpp"

namespace troupe::naming {

pusher_actor spawn_pusher(caf::actor_system& system, const push_options& options,
                          std::shared_ptr<subscriber_table> table,
                          std::shared_ptr<changed_services> changed);

}  // namespace troupe::naming
