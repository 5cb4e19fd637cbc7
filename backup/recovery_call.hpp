// recovery_call: what the functions of troupe/recovery.hpp share. Only for this folder.
#pragma once

#include <chrono>
#include <functional>
#include <memory>

#include "backup/backup_services.hpp"

namespace troupe::groups {

/// Calls `work` unless this thread must not block, or the node is stopping.
error with_services(node& on, const std::function<error(const backup_services&)>& work);

bool may_pass(const error& why);
/// Repeats `attempt` while its error may pass, for at most `timeout`.
error repeat_for(std::chrono::milliseconds timeout, const std::function<error()>& attempt);

/// Fails unless every connected node has called enable_recovery().
error check_recovery_nodes(const backup_services& services);

}  // namespace troupe::groups
