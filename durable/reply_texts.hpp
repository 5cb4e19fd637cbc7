// reply_texts: the parts of a shard's error messages that other code matches, because replies have
// no code for these cases. Replicas compare their replies, and a retry can get a stored one, so
// none may change. Independent of the code that produces and matches them.
#pragma once

#include <string_view>

namespace troupe::durable {

// How the `overloaded` errors start that are about a shard's stored state.
inline constexpr std::string_view paused_start = "an operator has paused ";
inline constexpr std::string_view actor_start = "actor ";
inline constexpr std::string_view shard_start = "shard ";
inline constexpr std::string_view queue_limit_start = "the app has more than ";
inline constexpr std::string_view key_limit_start = "idempotency keys ";
inline constexpr std::string_view lane_limit_start = "the group has its limit ";
/// Follows the number in the error that starts with lane_limit_start.
inline constexpr std::string_view lane_limit_mark = " recent callers;";

// For a run, which must not take these responses for a rejection.
inline constexpr std::string_view purged_request = "an operator purged the request";
inline constexpr std::string_view deleted_receiver = "an operator deleted the receiver";

// For troupectl, which exports runs.
inline constexpr std::string_view journal_replaced_mark = "has been replaced";
inline constexpr std::string_view missing_run_end = "does not exist";

}  // namespace troupe::durable
