#include "backup/recovery_call.hpp"

#include "actors/own_thread.hpp"
#include "node/node_internals.hpp"
#include "troupe/recovery.hpp"

namespace troupe::groups {

error with_services(node& on, const std::function<error(const backup_services&)>& work) {
  if (actors::is_thread_of(on.inside().io)) {
    return {error_code::invalid_argument,
            "backup, restore and rescue block, so they cannot run on the node's own threads",
            {}};
  }
  // The pointer does not own the node, which stops the services before it ends.
  const auto services = backup_services::of({std::shared_ptr<node>(), &on});
  return services ? work(*services) : error{error_code::shutting_down, "the node is stopping", {}};
}

error check_recovery_nodes(const backup_services& services) {
  for (const auto id : services.rescuer->reached()) {
    auto why = services.rescuer->ping(id);
    if (why.code == error_code::ok) continue;
    if (why.code != error_code::unknown_group) return why;
    return {error_code::refused, "node " + to_string(id) + " has not called enable_recovery()", {}};
  }
  return {};
}

}  // namespace troupe::groups

namespace troupe {

error enable_recovery(node& on) {
  return groups::with_services(on, [](const auto& /*started*/) { return error{}; });
}

}  // namespace troupe
