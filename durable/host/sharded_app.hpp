// sharded_app: the hosted_app of an app whose actors are hashed to a number of shards. It finds an
// actor's shard and its schema, also while that number changes. Independent of what a shard does.
//
// A node replaces it when the directory's count changes. Workers then get not_registered, and
// register again. A request for the old `shop:1` may wait out the pause and reach the new one,
// which rejects an actor that it does not own. Polls are still served by a frozen shard, whose
// events are a prefix of its successors'.
#pragma once

#include <memory>

#include "cluster/directory/app_table.hpp"
#include "durable/app_definition.hpp"
#include "durable/host/host_services.hpp"
#include "troupe/node.hpp"

namespace troupe::durable {

/// Its `host` is a hosted_app. `parts` must outlive the calls of its functions.
groups::app_spec spec_of_sharded_app(std::shared_ptr<const app_definition> app,
                                     const host_services& services, node::internals& parts);

}  // namespace troupe::durable
