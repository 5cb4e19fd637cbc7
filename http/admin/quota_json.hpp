// quota_json: quotas in the bodies of requests and responses; see docs/reference/http.md.
// Independent of routes.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "raft/expected.hpp"
#include "troupe/quota.hpp"

namespace troupe::http {

/// `limits` in force, with null for none.
nlohmann::ordered_json describe_quota(const quota& limits);
/// The same for a group, with its overrides in "own".
nlohmann::ordered_json describe_quota(const quota& limits, const quota& own);
/// Also with the use that the replica knows.
nlohmann::ordered_json describe_quota(const quota_status& status, bool is_leader);

/// A change, or the message of an invalid_argument.
raft::expected<quota, std::string> read_quota(const nlohmann::json& body);

}  // namespace troupe::http
