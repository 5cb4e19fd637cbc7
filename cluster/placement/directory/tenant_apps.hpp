// tenant_apps: tells the kinds that are apps with a group for each tenant from other kinds. Their
// records are the same, but a node that runs such an app also declares a mark. Independent of what
// an app is.
#pragma once

#include <algorithm>
#include <string>

#include "cluster/placement/directory/records.hpp"

namespace troupe::placement {

/// In node_description::supported. No app or processor has such a name.
inline std::string tenant_app_mark(const std::string& app) {
  return app + ':';
}

/// Whether any node, even one that is down, runs an app of this name with a group for each tenant.
inline bool has_tenants(const directory& state, const std::string& app) {
  return std::ranges::any_of(state.nodes, [mark = tenant_app_mark(app)](const auto& node) {
    return node.second.description.supported.contains(mark);
  });
}

}  // namespace troupe::placement
