// allowed_cores: how much CPU time this process may use, in cores. In a container that is often
// less than the machine has. Independent of threads.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

namespace troupe::actors {

/// The cgroup CPU quota in cores, such as 1.5; empty if there is no limit. `root` is prefixed to
/// the paths of system files.
std::optional<double> core_quota(const std::string& root = "");

/// The cores in the CPU affinity mask, or as many as the quota can keep busy; at least 1.
std::size_t allowed_cores(const std::string& root = "");

}  // namespace troupe::actors
