// control_entry: what a committed `control` entry does to a group's own records. Deterministic.
// Independent of which node proposed the entry and why.
#pragma once

#include <optional>

#include "actors/applying/fault_log.hpp"
#include "raft/entry.hpp"
#include "troupe/processor.hpp"

namespace troupe::actors {

/// The entry that `e` orders every replica to skip, or to apply with actors set aside.
std::optional<entry_id> skipped_by(const raft::entry& e);

/// Whether the replicas are compared at `e`.
bool is_comparison(const raft::entry& e);

/// Records that the command at `index` was not applied. Digests from before no longer compare.
void record_skip(persistence::state_batch& own, raft::log_index index);

/// A pin below the active version is rejected; an activation above the pin has no effect. A skip
/// has normally been recorded by now, at the entry that it names.
reply apply_control(persistence::state_batch& own, const raft::entry& e);

}  // namespace troupe::actors
