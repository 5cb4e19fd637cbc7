// clock_service: every node gives its wall clock to the others, also if it runs nothing that needs
// cluster time (docs/internals/actor-host.md). Independent of what they derive from it.
#pragma once

#include <string>

#include "actors/system_clock.hpp"
#include "groups/requests/neighbours.hpp"

namespace troupe::groups {

inline constexpr const char* clock_part = "#clock";

inline void serve_clock(neighbours& nodes) {
  nodes.serve(clock_part, [](const raft::bytes&, const completion& done) {
    done(response{raft::bytes(std::to_string(system_now_ms())), {}, {}});
  });
}

}  // namespace troupe::groups
