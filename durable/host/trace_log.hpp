// trace_log: logs the handlers and effect attempts that follow from a traced call
// (docs/how-to/trace-a-write.md). Never logs keys or values. Independent of how links are passed
// on. Thread-safe.
//
//   bound   trace_lines_per_second_max per process; further spans are not logged
#pragma once

#include <string>

#include "durable/effects/effect_attempt.hpp"
#include "durable/shard/commit_summary.hpp"

namespace troupe::durable {

inline constexpr unsigned trace_lines_per_second_max = 100;

/// Does nothing unless the handler's trace is sampled. Only the leader calls it.
void log_traced_handler(const std::string& app, const handler_report& handled);

/// Like run_attempt(). Passes the effect's trace on; if that is sampled, with a span that it logs.
attempt_result run_traced_attempt(const app_definition& app, const effect_attempt& effect,
                                  attempt current);

}  // namespace troupe::durable
