// chaos: applies random faults to a local cluster, and then checks it. Independent of the load.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "apps/ctl/commands.hpp"

namespace troupe::apps::local {

/// The seed decides the faults, their nodes and their lengths. One node is disturbed at a time, so
/// every group with three voters or more must keep working. Ctrl-C ends the faults early.
outcome run_chaos(session& s, const std::string& launcher, std::chrono::seconds duration,
                  std::uint32_t seed);

}  // namespace troupe::apps::local
