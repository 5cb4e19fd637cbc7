// small_shard: simulation options with limits so low that short tests reach them. Independent of
// the app.
#pragma once

#include <memory>
#include <utility>

#include "durable/shard/shard.hpp"
#include "troupe/simulation.hpp"

namespace troupe::durable::scenarios {

/// Most messages then wait in the outbox for a deliver entry, where a failover can hit them.
inline shard_limits small_limits() {
  return {.entry_handlers_max = 2};
}

/// `Shard` is shard or a subclass with its constructor.
template <class Shard = shard>
troupe::testing::simulation_options with_limits(std::uint64_t seed, const shard_limits& limits) {
  return {.seed = seed, .make_shard = [limits](auto app, auto on_commit, auto index) {
            return std::make_shared<Shard>(std::move(app), std::move(on_commit), limits, index);
          }};
}

}  // namespace troupe::durable::scenarios
