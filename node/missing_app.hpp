// missing_app: the error for a request to an app that this node does not run. Independent of the
// request. Never blocks.
#pragma once

#include <functional>
#include <string>

#include "troupe/error.hpp"

namespace troupe {
class node;
}

namespace troupe::groups {

/// unknown_group only if the cluster has no such app, which may take a linearizable read of the
/// directory. Otherwise no_leader, so that the caller tries another node. `done` is called once, on
/// any thread.
void explain_missing_app(node& on, const std::string& name, std::function<void(error)> done);

/// For a caller that cannot wait. It trusts this node's replica of the directory, once the node has
/// started.
error explain_missing_app_locally(node& on, const std::string& name);

/// By the node's program, or by its view of the directory.
bool is_kind_on(node& on, const std::string& name);
/// Likewise, whether the kind is an app with a group for each tenant.
bool has_tenants_on(node& on, const std::string& name);

}  // namespace troupe::groups
