// nacos_requests: how Nacos's interface is asked: parameters, forms, pages, and answers that say in
// their body whether it was done. Knows nothing of commands.
#pragma once

#include <functional>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "apps/ctl/commands.hpp"

namespace troupe::apps {

using parameters = std::vector<std::pair<std::string, std::string>>;

/// "?a=b&c=d"; nothing for no parameters.
std::string query_of(const parameters& all);
/// With the parameters as a form: a body has room for what no query has.
http_request form(std::string method, std::string path, const parameters& all);

/// Whether the body of an answer with status 200 agrees: Results say 0, RestResults 200.
bool tells_success(const nlohmann::json& body);

/// The body, or the text that is no JSON as a string. A body whose "code" tells of a refusal, and a
/// bare `false`, are failures.
raft::expected<nlohmann::json, failure> send_to_nacos(session& s, const http_request& request);

/// Each item of all pages, in order, until `take` says that it wants no more. `path` has no query.
outcome each_item(session& s, const std::string& path, const parameters& wanted,
                  const std::function<bool(const nlohmann::json&)>& take);

}  // namespace troupe::apps
