// frozen_shards: freezes and thaws an app's shards, and reads the frozen ones on whichever nodes
// hold them. Independent of what is built from them. All functions block.
//
// A frozen state never changes, so every replica that has the mark has the same rows, and a reader
// needs no session.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "backup/node_calls.hpp"
#include "cluster/placement/directory/records.hpp"
#include "durable/protocol.hpp"
#include "troupe/processor.hpp"

namespace troupe::groups {

/// By shard. The error is that of the first shard that has failed, and names it.
using shard_statuses = raft::expected<std::vector<durable::shard_status>, error>;

shard_statuses read_statuses(node& on, const placement::app_record& app);
/// Both are safe to repeat. Error refused: a shard will never be frozen with this number.
error freeze_shards(node& on, const placement::app_record& app, std::uint64_t number);
error thaw_shards(node& on, const placement::app_record& app, std::uint64_t number);

/// Reads throw std::runtime_error if they fail.
struct frozen_shard {
  std::shared_ptr<const state_view> data;
  std::shared_ptr<const state_view> own;  ///< the group's own records
};

/// After freeze_shards(). Uses this node's replica if it can. `on_read` gets the size of each row
/// that is read, and may throw. `calls` must outlive the result.
frozen_shard open_frozen_shard(node& on, const node_calls& calls,
                               const placement::group_record& shard, std::uint64_t number,
                               const std::function<void(std::size_t bytes)>& on_read);
/// Responds to the request `rows` of another node's frozen_shard.
call_result read_frozen_rows(node& on, const call_message& request);

}  // namespace troupe::groups
