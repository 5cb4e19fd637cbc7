// control_groups: finds the cgroup directories (v1 and v2) that hold this process's resource
// limits. Independent of the resource.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace troupe::persistence {

/// The directories of this process's cgroups and their visible ancestors; for v1, those of
/// `controller`, such as "cpu". A limit in any of them applies. `root` is prefixed to the paths of
/// system files.
std::vector<std::string> control_groups(std::string_view controller, const std::string& root = "");

}  // namespace troupe::persistence
