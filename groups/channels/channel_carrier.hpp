// channel_carrier: what a node's replicas share to carry messages between groups. Independent of
// Raft, and of what the messages mean. Thread-safe.
#pragma once

#include <memory>
#include <set>

#include "actors/published.hpp"
#include "groups/channels/channel_pause.hpp"

namespace troupe::groups {

class local_backend;
class query_pool;

struct channel_carrier {
  std::weak_ptr<local_backend> backend;  ///< takes the senders' requests
  std::shared_ptr<query_pool> queries;   ///< reads the queues, which may be on disk
  channel_pause pause{};
  /// The fixed groups whose names have been removed before. The cluster keeper sets it.
  actors::published<std::set<raft::group_id>> reused_ids{};
};

}  // namespace troupe::groups
