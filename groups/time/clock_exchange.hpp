// clock_exchange: how nodes ask each other for their wall clocks
// (docs/internals/durable.md#clocks).
// Independent of what is derived from them.
//
// The request to `#clock` is empty. The response is the node's wall clock, in decimal milliseconds
// since 1970. If the node has cluster time, a space and that time follow, with which a restarted
// node decides between two clocks that disagree. The sender adds half of the round trip, and
// advances the sample by its own monotonic clock. Until a leader has a time, its node samples every
// 50 ms, and commands wait as they do during an election.
#pragma once

#include <memory>

#include "groups/tables/neighbours.hpp"
#include "groups/time/voter_clocks.hpp"

namespace troupe::groups {

local_time read_local_time();

/// From now on, the node's responses also give its cluster time, if it has one.
void share_cluster_time(neighbours& nodes, std::shared_ptr<clock_samples> samples);

/// Asks each of the other nodes once. The responses are added to `samples`.
void sample_clocks(const neighbours& nodes, const std::shared_ptr<clock_samples>& samples);

}  // namespace troupe::groups
