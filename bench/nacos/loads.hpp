// loads: the closed loops of troupe-bench-nacos. Each connects, prepares its data, runs the
// measurement and checks every response. They throw std::runtime_error if they cannot go on.
#pragma once

#include "bench/nacos/measurement.hpp"

namespace troupe::bench::nacos {

/// query, read: each client owns a service or configuration, and reads those of all clients in
/// turn. A response is stale if a write or read that ended before the request had a newer version.
void run_reads(const settings& s, measurement& measured);

/// ephemeral, persistent, publish: each write changes an instance's metadata or a configuration.
/// Afterwards, each client's last write must become visible to a client at the next endpoint.
void run_writes(const settings& s, measurement& measured);

/// push: all clients subscribe to one service, which changes again as soon as all have received it.
/// An operation lasts from sending the change until one subscriber has the new list.
void run_pushes(const settings& s, measurement& measured);

}  // namespace troupe::bench::nacos
