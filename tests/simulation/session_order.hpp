// session_order: one pipelined session, with the real client window and session table, over a
// network that loses, delays and rejects attempts. Independent of Raft: the log is the order in
// which attempts arrive.
#pragma once

#include <cstdint>
#include <cstdio>

namespace troupe::simulation {

/// Throws a violation. Prints each log entry to `out`, unless that is null.
void check_session_order(std::uint64_t seed, std::FILE* out);

}  // namespace troupe::simulation
