// memory_share: the memory available to this process, from the machine's size and any container
// limit, and the share for client requests and responses. Independent of actual usage.
#pragma once

#include <cstdint>
#include <string>

namespace troupe::persistence {

/// In bytes: the machine's memory or the lowest limit of this process's cgroups (v1 or v2),
/// whichever is smaller; 0 if unknown. `root` is prefixed to the paths of system files.
std::uint64_t memory_limit(const std::string& root = "");

/// 25% of the limit, because a request in progress needs more than its own size; 256 MiB if the
/// limit is unknown.
std::uint64_t client_memory_share(const std::string& root = "");

}  // namespace troupe::persistence
