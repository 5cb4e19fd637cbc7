// app_counting: adds commits and effect attempts to a node's counters for one app. Independent of
// how they are reported.
#pragma once

#include "durable/effects/effect_attempt.hpp"
#include "durable/host/hosted_app.hpp"
#include "durable/shard/storage/commit_summary.hpp"

namespace troupe::durable {

/// For the leader only. Every replica applies an entry, and does so again when it replays its log
/// after a restart or a move, but a replica has finished replaying before it starts to lead.
/// `before` is the status of the previous commit.
void count_commit(app_counters& counters, const shard_status& before,
                  const commit_summary& summary);
void count_attempt(app_counters& counters, const effect_attempt& effect,
                   const attempt_result& outcome);
void add_counters(app_counters& total, const app_counters& more);

}  // namespace troupe::durable
