// directory_gate: keeps native clients out of the directory's group, and puts the leader's time
// into each entry. Only this program and other nodes may propose to the group or query it.
#pragma once

#include <memory>

#include "cluster/directory/cluster_directory.hpp"
#include "groups/request_gate.hpp"

namespace troupe::groups {

/// For group_spec::gate of the directory.
std::shared_ptr<request_gate> make_directory_gate(std::shared_ptr<const cluster_directory> cluster);

}  // namespace troupe::groups
