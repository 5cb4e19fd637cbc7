// processor_host: the actor around a processor object that outlives restarts of its replica.
// actor_replica.hpp has its handlers and messages. Independent of Raft, except for a command's
// index and term.
//
//   blocks   if the processor does. It runs on the threads for processors; detached if the
//            processor says may_block(), and on the I/O threads if it is never_blocks
//   bound    that of actor_replica. Messages wait in order while the processor loads aside
#pragma once

#include <memory>

#include "groups/messages.hpp"
#include "groups/processing/query_pool.hpp"
#include "troupe/kinds.hpp"

namespace troupe::groups {

/// Makes the host of `p`, again after each restart; the processor object itself stays.
processor_maker host_maker(std::shared_ptr<processor> p, std::shared_ptr<query_pool> pool);

/// Calls the definition's factory for one group. If that returns nothing, the result has no
/// `make_processor`.
group_spec spec_of(const kind_definition& defined, const group_context& group,
                   const std::shared_ptr<query_pool>& pool);

}  // namespace troupe::groups
