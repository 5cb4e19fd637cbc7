// reply_texts: the parts of a shard's error messages that other code matches. They arrive from
// other nodes and earlier releases, whose replies have no code for these cases. Replicas also
// compare their replies, so none may change. Independent of the code that produces and matches
// them.
#pragma once

#include <string_view>

namespace troupe::durable {

// How a shard of an earlier release rejects a query that it does not know.
inline constexpr std::string_view no_workers_text = "the app has no workers";
inline constexpr std::string_view unknown_query_text = "header: is not that of an actor query";

// How the `overloaded` errors start that are about a shard's stored state.
inline constexpr std::string_view paused_start = "an operator has paused ";
inline constexpr std::string_view actor_start = "actor ";
inline constexpr std::string_view shard_start = "shard ";
inline constexpr std::string_view queue_limit_start = "the app has more than ";
inline constexpr std::string_view key_limit_start = "idempotency keys ";
inline constexpr std::string_view lane_limit_start = "the group has its limit ";
/// Follows the number in the error that starts with lane_limit_start.
inline constexpr std::string_view lane_limit_mark = " recent callers;";

// For troupectl, which exports runs through nodes of any release.
inline constexpr std::string_view journal_replaced_mark = "has been replaced";
inline constexpr std::string_view missing_run_end = "does not exist";

}  // namespace troupe::durable
