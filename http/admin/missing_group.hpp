// missing_group: the error for a group of which this node has no replica. `unknown_group` is final,
// so the name of a shard or of a kind's group gets it only after a linearizable read of the
// directory. Independent of the route.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "cluster/directory/cluster_directory.hpp"
#include "http/routes.hpp"

namespace troupe::http {

/// Responds with `elsewhere` if the directory has the group, with a retriable error if this node
/// cannot tell, and otherwise with unknown_group. `directory` may be null.
void respond_for_missing_group(const exchange_ptr& call,
                               const std::shared_ptr<groups::cluster_directory>& directory,
                               const std::string& name,
                               std::function<response(const groups::group_route&)> elsewhere);

}  // namespace troupe::http
