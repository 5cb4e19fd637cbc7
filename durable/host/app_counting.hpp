// app_counting: adds commits and effect attempts to a node's counters for one app. Independent of
// how they are reported.
#pragma once

#include "durable/effects/effect_attempt.hpp"
#include "durable/host/hosted_app.hpp"
#include "durable/shard/commit_summary.hpp"

namespace troupe::durable {

void count_commit(app_counters& counters, const commit_summary& summary);
void count_attempt(app_counters& counters, const effect_attempt& effect,
                   const attempt_result& outcome);
void add_counters(app_counters& total, const app_counters& more);

}  // namespace troupe::durable
