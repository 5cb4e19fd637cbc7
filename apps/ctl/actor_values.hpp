// actor_values: requests and prints the JSON values of durable actors, which nest deeper than the
// server's own responses. Independent of the commands.
#pragma once

#include <string>

#include "apps/ctl/commands.hpp"

namespace troupe::apps {

/// Like send_for_json().
raft::expected<nlohmann::json, failure> send_for_values(session& s, const http_request& request);

/// Polls `target`, which ends with '?' or '&', and calls `each` for up to `limit` events after
/// `cursor`. An empty cursor means now. Once a poll has succeeded, waits for unreachable nodes.
outcome follow_events(session& s, const std::string& target, std::string cursor,
                      std::uint64_t limit, const std::function<void(const nlohmann::json&)>& each);

/// "type/key", or "-" for null.
std::string actor_cell(const nlohmann::json& address);
/// Milliseconds since 1970 as UTC, such as "2025-01-31T12:00:00Z".
std::string utc_cell(const nlohmann::json& time_ms);

}  // namespace troupe::apps
