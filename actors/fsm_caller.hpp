// fsm_caller: delivers committed entries to the processor, in order and in batches, and answers the
// proposals and queries that waited for them. Knows nothing of terms beyond "is this the entry that
// was proposed", and nothing of what commands mean.
//
//   accepts  expect_applied   proposals that this node appended
//            committed        entries to apply, consecutive
//            serve_queries    queries to pass on once an index is applied; an empty one says
//                             that one of them was abandoned
//            apply_now        the entries that were left for later are applied
//            leadership       passed on to the processor; an election only once an entry of its
//                             term is applied
//            woken            from the ticker
//            resume           from itself after a pause; from the member after a handler was
//                             abandoned, or a held entry halted
//   sends    apply_batch (one at a time), query_job, leadership to the processor
//            applied to the member, with the news of the channels
//   blocks   no; a processor that is slow or whose store stalls delays only this member
//   bound    committed: the core's unapplied_bytes_max; proposals and queries: the group's
//            admission limit, or the node's wait_table; each has a deadline
//   fails    a store that fails stops the node through fatal_handler. Where only memory,
//            descriptors or room on the disk are short, the entries come again, one at a time and
//            with pauses, until they are applied or skipped; see held_entry.hpp. A replica that
//            its apply_gate halts passes over the entries instead
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "actors/applying/own_entries.hpp"
#include "actors/fatal.hpp"
#include "actors/messages.hpp"

namespace troupe::actors {

struct fsm_caller_options {
  member_actor member;
  processor_actor processor;
  ticker_actor ticker;
  std::shared_ptr<persistence::group_state> data;
  fatal_handler fatal;
  std::size_t batch_entries_max = 256;  ///< so few that a batch stays in the CPU's cache
  std::uint64_t batch_bytes_max = 1U << 20U;
  std::string group = {};  ///< its name, for the log
  /// If set, the processor gets what this returns in place of a skipped command, to clean up after
  /// it. See groups::request_gate::mark_skipped.
  std::function<raft::bytes(const raft::bytes&, const std::set<std::string>&)> mark_skipped = {};
  /// Whether nothing but queries needs these entries on this replica now. A follower then
  /// collects entries (applying/late_apply.hpp) until a query comes.
  std::function<bool(const raft::entries&)> may_apply_late = {};
  /// Called after a `compare` entry is applied, and before the next entry is. Must not block.
  std::function<void()> at_comparison = [] {};
  /// Gets each query that `is_for_channels`, once it may be served. Must not block; see
  /// groups::query_pool::answer_channels().
  std::function<void(waiting_query)> answer_channels = {};
};

fsm_caller_actor spawn_fsm_caller(caf::actor_system& system, fsm_caller_options options);

}  // namespace troupe::actors
