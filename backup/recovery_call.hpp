// recovery_call: what the functions of troupe/recovery.hpp share. Only for this folder.
#pragma once

#include <functional>
#include <memory>

#include "backup/backup_services.hpp"
#include "backup/repetition.hpp"

namespace troupe::groups {

/// Calls `work` unless this thread must not block, or the node is stopping.
error with_services(node& on, const std::function<error(const backup_services&)>& work);

/// Fails unless every connected node has called enable_recovery().
error check_recovery_nodes(const backup_services& services);

}  // namespace troupe::groups
